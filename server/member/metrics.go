package member

import (
	"context"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/telemetry"
)

// An observer feeds the events and the state of a member into its metrics and its journal.
type observer struct {
	host   *deploy.Host
	mode   deploy.Operations
	peers  *core.Peers
	space  *spaceMonitor
	stalls *core.StallMonitor
	front  *frontend

	recorder  *telemetry.Recorder   // nil before open
	sawLeader atomic.Bool           // the member has known a leader since it started
	names     map[process.ID]string // of the members at the last poll; nil before the first
}

// open creates the recorder, and returns the hooks that connect a node to it.
func (o *observer) open(journal *telemetry.Journal) node.Hooks {
	h := o.host
	start := h.Clock.Now()
	o.recorder = telemetry.NewRecorder(h.Self.Replica(), journal, h.Metrics, func() time.Duration {
		return h.Since(start)
	})
	o.recorder.Name(h.Self.Replica(), h.Name)
	for id, name := range h.Names() {
		o.recorder.Name(id, name)
	}
	return node.Hooks{
		Status: func(group uint32, was, is process.Status) {
			if is.Leader != 0 {
				o.sawLeader.Store(true)
			}
			o.peers.SetReconfiguring(is.Role == process.Regrouping)
			o.recorder.Status(group, was, is)
		},
		Applied: o.recorder.Applied,
		Written: h.Metrics.Written,
		Late:    func(uint32, time.Duration) { h.Metrics.Late() },
		Synced: func(took time.Duration, bytes int) {
			o.space.written.Add(int64(bytes))
			h.Metrics.Synced(took, bytes)
		},
		Peer: func(id process.ID, up bool) {
			o.recorder.Peer(id, up)
			if other := h.MemberID(id); !up && other != "" {
				h.Metrics.Disconnected(other)
			}
		},
		State: func(group uint32, to process.ID, bytes int64, err error) {
			o.recorder.State(group, to, bytes, err)
			if other := h.MemberID(to); other != "" {
				h.Metrics.StateSent(other, err)
			}
		},
		Undone: h.Metrics.Undone, UndoneUnlisted: h.Metrics.UndoneUnlisted,
		Done: func(_ uint32, kind process.Kind, took time.Duration, err error) { h.CountRequest(kind, took, err) },
	}
}

// sample returns the current values of the member's metrics; each scrape calls it.
func (o *observer) sample() (s telemetry.Sample) {
	h := o.host
	st, _ := h.Group.Status()
	s.HasLeader, s.Leader, s.Term = st.Leader != 0, st.Leader == h.Self.Replica(), st.Epoch
	s.Committed, s.Applied, s.Pending = st.Commit, h.Group.Applied(), h.Group.Pending()
	state := h.Store.State()
	s.Learner = !state.Group.Votes(h.Self.Replica()) && !h.Self.Unregistered()
	s.SizeBytes, s.InUseBytes = h.Server.Size()
	_, s.Compacted = h.Store.Revisions()
	s.Revision = h.Server.Revision()
	s.Leases, s.QuotaBytes = len(h.Store.Leases()), h.Server.QuotaBytes
	s.AuthRevision, s.OpenReads = h.Store.Auth().Revision, h.Store.OpenReads()
	for _, a := range h.Store.Alarms() {
		s.Alarms = append(s.Alarms, telemetry.Alarm{Member: core.Hex(a.Member), Kind: pb.AlarmType(a.Kind).String()})
	}
	s.SlowWatchers, s.PendingEvents = h.Server.Behind()
	s.DiskFree, s.DiskReserve = o.space.usage()
	disk := o.stalls.Verdict()
	s.DiskPending, s.DiskStalled, s.DiskDegraded = disk.Pending, disk.Stalled, disk.Degraded
	s.ReceivedBytes, s.SentBytes = o.front.grpc.Traffic()
	o.mode.Sample(&s)
	s.ClusterVersion = h.Store.ClusterVersion()
	for _, r := range h.Store.MissingVotes() {
		s.MissingVotes = append(s.MissingVotes, core.Hex(r.ID))
	}
	s.Peers = o.peerMetrics()
	return s
}

// peerMetrics returns the other members, as this one sees them.
func (o *observer) peerMetrics() (ps []telemetry.Peer) {
	h := o.host
	ids := make(map[process.ID]string)
	for _, r := range h.Store.Members() {
		ids[process.ID(r.Replica)] = core.Hex(r.ID)
	}
	for _, p := range h.Node.Peers() {
		if id := ids[p.ID]; id != "" && p.ID != h.Self.Replica() {
			ps = append(ps, telemetry.Peer{ID: id, Connected: p.Connected, RTT: p.RTT,
				SentBytes: p.SentBytes, ReceivedBytes: p.ReceivedBytes, Dropped: p.Dropped})
		}
	}
	return ps
}

// pollMembers records changes of the member list, the followers' progress and the round-trip times.
func (o *observer) pollMembers() {
	h := o.host
	left, first := o.names, o.names == nil
	o.names = make(map[process.ID]string)
	for _, r := range h.Store.Members() {
		id, name := process.ID(r.Replica), h.NameOf(&r)
		if !first && r.Name != "" && left[id] != name { // A new member has a name once it runs.
			h.Metrics.Past.Note("joined", "%s is a member now", name)
		}
		delete(left, id)
		o.names[id] = name
		o.recorder.Name(id, name)
	}
	for id, name := range left {
		h.Metrics.Past.Note("left", "%s is no longer a member", name)
		o.recorder.Left(id)
	}
	o.recorder.Voters(len(h.Store.State().Group.Voters))
	if h.Leads() {
		o.recorder.Progress(kv.MetaGroup, h.Group.Progress())
	}
	h.Metrics.RoundTrips(o.peerMetrics())
}

// recordHistory adds points to the dashboard's charts.
func (o *observer) recordHistory(ctx context.Context) {
	h := o.host
	for now := range h.Ticks(ctx, telemetry.PointEvery) {
		h.Metrics.Past.Add(now)
	}
}
