package ranges

import (
	"encoding/binary"
	"slices"
	"time"

	"althing/partition"
	"althing/process"
	"althing/quorum"
	"althing/server/kv"
)

// maintenance is the state of a leader's background work: it resolves abandoned transactions, follows the directory and
// reports.
type maintenance struct {
	prepared       map[kv.TxnID]time.Duration // when each is to be ended from here
	following      bool                       // a step that the directory asks for is in progress
	splitting      bool                       // no transaction may prepare
	nextTransferAt time.Duration              // no transfer of the leadership before then

	epoch    uint64 // of the fields below
	meter    *partition.Meter
	rate     float64 // at which the meter splits
	requests int64   // since countedAt
	counted  time.Duration
	searchAt time.Duration // no search for the middle before then
	report   Report
}

// sampleEvery is how many requests a leader's meter is told one of.
const sampleEvery = 8

func (l *leader) measure(j *job) {
	if l.requests++; l.meter == nil {
		return
	}
	switch {
	case j.sample != nil:
		l.meter.Record(l.n.now, string(j.sample))
	case j.kind == askQuery && j.query.Kind == kv.QueryKeys && j.id%sampleEvery == 0:
		l.meter.RecordScan(l.n.now, string(j.query.Span.First), string(j.query.Span.End))
	}
}

func (l *leader) maintain(r *Range, rep Replica) {
	l.resolveAbandoned(rep)
	l.refuseExpired()
	if l.splitting = r.SplitTo != 0 && rep.Epoch == r.Epoch; !l.following {
		l.follow(r, rep)
	}
	l.updateReport(r, rep)
}

// refuseExpired removes the parked prepares that no gateway waits for any more. Each would otherwise take its locks in
// turn, and keep them until resolveAbandoned ends it.
func (l *leader) refuseExpired() {
	l.parked = slices.DeleteFunc(l.parked, func(j job) bool {
		if j.kind != askPrepare || l.n.now < j.until {
			return false
		}
		l.waiting--
		l.n.refuse(&j)
		return true
	})
}

// resolveAbandoned finishes the transactions whose gateway is too slow or has failed.
func (l *leader) resolveAbandoned(rep Replica) {
	n := l.n
	if len(rep.Prepared)+len(l.prepared) == 0 {
		return
	}
	was := l.prepared
	l.prepared = make(map[kv.TxnID]time.Duration)
	for _, t := range rep.Prepared {
		at, seen := was[t.ID]
		if !seen {
			at = n.now + 2*n.ElectionTimeout
		}
		if !seen && !n.reaches(t.ID.Node) || at <= n.now {
			at = n.now + n.Timeout
			n.log("resolving a transaction whose coordinator is slow or has failed", "range", l.group,
				"coordinator", t.ID.Node)
			n.step(t.Primary, &kv.Finish{ID: t.ID}, at, func(r *kv.Result) {
				if f, ok := r.Reply.(*kv.Finished); ok && t.Primary != l.group {
					n.step(l.group, &kv.Finish{ID: t.ID, Decision: f.Decision}, n.now+n.Timeout, func(*kv.Result) {})
				}
			})
		}
		l.prepared[t.ID] = at
	}
}

// follow makes the next step towards what the directory and the meta group say.
func (l *leader) follow(r *Range, rep Replica) {
	d, compacted := l.n.meta.Directory, l.n.meta.Compacted
	done := func(*kv.Result) { l.following, l.n.refreshAt = false, l.n.now }
	l.following = true
	switch {
	case r.Epoch > rep.Epoch:
		l.queueOwnStep(&kv.Assign{Epoch: r.Epoch, Wanted: r.Replicas}, done)
	case l.splitting && len(rep.Prepared) == 0:
		left, right := r.halves()
		l.submit(process.Command, kv.Encode(&kv.Split{Epoch: r.Epoch + 1, Keep: left,
			Children: []kv.Child{{Group: r.SplitTo, Span: right, Voters: r.Replicas}}}))
	case l.group != SequencerGroup && (compacted > rep.Compacted || d.Compacted > rep.Forgotten):
		l.queueOwnStep(&kv.Trim{Revision: compacted, Forget: d.Compacted}, done)
	default:
		l.following = false
		l.reconfigure(r, rep)
	}
}

// submit proposes a request beside the steps. If it is refused, the next look decides anew.
func (l *leader) submit(kind process.Kind, cmd []byte) {
	l.following = true
	l.n.host.Propose(l.group, kind, cmd, func(r *kv.Result, err error) {
		if l.following = false; err == nil && r.Err == nil {
			l.n.refreshAt = l.n.now
		}
	})
}

// reconfigure makes one membership change towards the wanted replicas, or transfers the leadership.
func (l *leader) reconfigure(r *Range, rep Replica) {
	g, caughtUp := rep.Members.Clone(), l.n.healthyReplicas(l.group, rep)
	wanted := func(id process.ID) bool { return slices.Contains(rep.Wanted, id) }
	missing := slices.IndexFunc(rep.Wanted, func(id process.ID) bool { return !g.Has(id) })
	successors := l.n.transferTargets(rep, caughtUp, unavailable)
	promoted, replaced := nextPromotion(l.n.meta.Zones, rep, caughtUp, len(successors) > 0)
	switch extra := voterToRemove(&g, rep, caughtUp); {
	case g.Joint():
		return
	case slices.ContainsFunc(g.Learners, func(id process.ID) bool { return !wanted(id) }):
		g.Learners = slices.DeleteFunc(g.Learners, func(id process.ID) bool { return !wanted(id) })
	case missing >= 0:
		g.Learners = slices.Sorted(slices.Values(append(g.Learners, rep.Wanted[missing])))
	case replaced == rep.ID:
		l.transfer(successors[0]) // The successor replaces this replica.
		return
	case promoted != 0:
		g.Voters = slices.DeleteFunc(g.Voters, func(id process.ID) bool { return id == replaced })
		g.Voters = slices.Sorted(slices.Values(append(g.Voters, promoted)))
		g.Learners = slices.DeleteFunc(g.Learners, func(id process.ID) bool { return id == promoted })
	case extra != 0:
		g.Voters = slices.DeleteFunc(g.Voters, func(id process.ID) bool { return id == extra })
	default:
		l.transferIfNeeded(r, rep, caughtUp)
		return
	}
	l.submit(process.Members, kv.EncodeMembers(g, kv.MemberChange{}))
}

// voterToRemove returns an unwanted voter other than the leader whose removal leaves a healthy quorum, or 0. New
// replicas must be promoted first.
func voterToRemove(g *process.Group, rep Replica, caughtUp []process.ID) (id process.ID) {
	healthyVoters := 0
	for _, v := range g.Voters {
		isHealthy := slices.Contains(caughtUp, v)
		if isHealthy {
			healthyVoters++
		}
		if v != rep.ID && !slices.Contains(rep.Wanted, v) && (id == 0 || !isHealthy) {
			id = v
		}
	}
	if slices.Contains(caughtUp, id) {
		healthyVoters--
	}
	if len(g.Learners) > 0 || healthyVoters < quorum.Majority(len(g.Voters)-1) {
		return 0
	}
	return id
}

// transferIfNeeded transfers the leadership to the preferred member, or to any member if this replica is being removed.
func (l *leader) transferIfNeeded(r *Range, rep Replica, caughtUp []process.ID) {
	targets := l.n.transferTargets(rep, caughtUp, unavailable)
	to := l.n.preferredLeader(r, targets)
	if to == 0 && len(targets) > 0 && len(rep.Members.Learners) == 0 && !slices.Contains(rep.Wanted, rep.ID) {
		to = targets[0]
	}
	if to != 0 {
		l.transfer(to)
	}
}

func (l *leader) transfer(to process.ID) {
	if !l.splitting && l.n.now >= l.nextTransferAt {
		l.nextTransferAt = l.n.now + 5*l.n.ElectionTimeout // a transfer that fails stops the writes for a while
		l.submit(process.Transfer, binary.AppendUvarint(nil, uint64(to)))
	}
}

// maxHealthyLag is how many entries a healthy replica may be behind.
const maxHealthyLag = 64

// healthyReplicas returns the leader, and the replicas that answer it and have nearly all of its log.
func (n *Node) healthyReplicas(group uint32, rep Replica) []process.ID {
	all := n.host.Progress(group)
	var best process.Progress
	for _, p := range all {
		best.Heard, best.Match = max(best.Heard, p.Heard), max(best.Match, p.Match)
	}
	caughtUp := []process.ID{rep.ID}
	for _, p := range all {
		if p.Match > 0 && p.Match+maxHealthyLag >= best.Match && best.Heard-p.Heard < n.ElectionTimeout/4 &&
			n.reaches(NodeOf(p.ID)) {
			caughtUp = append(caughtUp, p.ID)
		}
	}
	return caughtUp
}

// updateReport refreshes the report, and sends it early if the directory depends on the change.
func (l *leader) updateReport(r *Range, rep Replica) {
	n, d, was := l.n, l.n.meta.Directory, l.report
	if l.epoch != rep.Epoch || l.rate != d.SplitRate {
		p := partition.DefaultPolicy()
		p.SplitRate, p.MergeRate = d.SplitRate/sampleEvery, 0
		l.meter, _ = partition.NewMeter(p, n.Incarnation, n.now) // the settings were checked
		l.epoch, l.rate, l.searchAt, l.report = rep.Epoch, d.SplitRate, 0, Report{}
	}
	now := &l.report
	now.Group, now.Leader, now.LeaderEpoch, now.Epoch = l.group, n.Self, l.leaderEpoch, rep.Epoch
	now.Settled = !l.following && rep.Members.Equal(&process.Group{Voters: rep.Wanted})
	now.Compacted, now.Bytes = rep.Compacted, rep.Bytes
	if passed := n.now - l.counted; passed >= time.Second {
		now.Rate, l.requests, l.counted = l.requests*int64(time.Second)/int64(passed), 0, n.now
		if key, v := l.meter.Split(n.now); v == partition.Found {
			now.Busy = []byte(key)
		} else if v == partition.Calm {
			now.Busy = nil
		}
	}
	if !d.halves(r, rep.Bytes) {
		now.Middle, now.Indivisible = nil, false
	} else if now.Middle == nil && rep.Bytes > 0 && n.now >= l.searchAt {
		l.findSplitKey(rep)
	}
	if was.Epoch != now.Epoch || !was.Settled && now.Settled || was.Compacted != now.Compacted || was.Bytes < 0 &&
		now.Bytes >= 0 {
		n.placement.reportAt = n.now
	}
}

// findSplitKey searches for the middle of the range, which reads all of it.
func (l *leader) findSplitKey(rep Replica) {
	l.searchAt = never
	l.n.host.Query(l.group, &kv.Query{Kind: kv.QueryMiddle, Span: rep.Span}, func(a *kv.Answer, err error) {
		if l.epoch != rep.Epoch {
			return
		}
		if l.searchAt = l.n.now + 10*l.n.ElectionTimeout; err == nil {
			l.report.Middle, l.report.Indivisible, l.n.placement.reportAt = a.Rest, len(a.Rest) == 0, l.n.now
		}
	})
}
