package dynamo

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/hlc"
	"althing/protocol/internal/roster"
	"althing/protocol/internal/settings"
)

// Protocol is the row in the catalog.
var Protocol = Row("dynamo", Partitions)

// Row returns the protocol with a ring of so many partitions. All nodes of a cluster must have
// the same number, for good.
func Row(name string, partitions int) process.Protocol {
	return process.Protocol{
		Name: name,
		Paper: "Giuseppe DeCandia, Deniz Hastorun, Madan Jampani and others, Dynamo: Amazon's Highly Available " +
			"Key-value Store, 2007",
		New:     func(c process.Config) process.Process { return newReplica(c, partitions) },
		Decode:  Decode,
		Monitor: func() process.Monitor { return newMonitor(partitions) },
		Facts: process.Facts{
			Faults:   process.Crash,
			Order:    process.Eventual,
			Stores:   true,
			Quorums:  true,
			Replicas: func(f int) int { return f + 1 },
			Rounds:   2,
			Messages: func(n int) int { return 2 * (min(n, Copies) - 1) },
		},
	}
}

// tick is the only timer. It sends again what was lost, finds out who is down, and begins
// comparisons and handovers.
const tick process.Timer = 1

const (
	// defaultLog is how many records the log has before a State takes their place.
	// Config.Trailing replaces it.
	defaultLog = 1 << 14
	// maxCalls bounds the requests under way; beyond it clients are told Busy.
	maxCalls = 1 << 12
	// maxLost bounds the names of lost writes.
	maxLost = 1 << 12
	// The next ones are in ticks, or if Config.Election is set, in spans of its Min: under load answers take their
	// time, and whoever asks again too soon has the load grow.
	//
	// silentTicks is how long a node may take to answer before another one is asked, too.
	silentTicks = 3
	// downTicks is how long a node may be silent, although it is asked, until it counts as down.
	downTicks = 6
	// maxBare bounds the deleted keys that are remembered to be looked at again; a sweep finds the
	// others. maxTidy is how many are looked at with one tick.
	maxBare, maxTidy = 1 << 12, 64
	// callTicks is how long a request may take.
	callTicks = 20
)

// A Replica is a node of the ring.
type Replica struct {
	cfg        process.Config
	partitions int
	salt       uint16 // see Salted
	founding   Zoning // see Zoned

	// What the records of the log say.
	life   uint64 // number of this incarnation
	epoch  uint8  // of the clock
	group  roster.Roster
	zoning Zoning
	ring   topology // of the members and the zoning
	places []holding
	lost   []string  // the latest writes that the last writer's rule lost, as process.Store has them
	since  uint64    // records after the last State
	boot   bootstrap // the log says only whether there is one

	rebuild rebuild // likewise
	audit   audit   // only before the start

	retainUntil time.Duration // see retainsRestored

	// What is forgotten in a crash.
	clock   hlc.Clock
	born    bool   // the disk has the number of this life, so questions may overtake it
	asked   uint64 // number of the last question in this life
	calls   map[Question]*call
	peers   []peer // the other members, by ID
	session session
	lists   []listed
	fills   []fill
	turn    uint64   // whose turn it is to be compared
	hurry   uint64   // so many turns follow each other immediately
	ticks   uint8    // since peers and calls were looked at
	bare    []string // deleted keys that still have a record
	swept   bool     // all places were searched for such records, and for obsolete hints, under this ring

	states stateCache
	counts Counts
	future sighting         // for the Report
	now    time.Duration    // of this Step
	desk   []process.Record // the records for this Step, as it changes them
}

// A peer is another node.
type peer struct {
	id    process.ID
	quiet uint8 // ticks since it answered
	waits bool  // it bootstraps, and this node has not confirmed yet
}

func newReplica(c process.Config, partitions int) *Replica {
	if c.Heartbeat == 0 {
		c.Heartbeat = settings.Heartbeat
	}
	if c.Trailing == 0 {
		c.Trailing = defaultLog
	}
	if c.BatchBytes == 0 {
		c.BatchBytes = 1 << 16
	}
	return &Replica{cfg: c, partitions: partitions, calls: map[Question]*call{}}
}

func (r *Replica) Step(in process.Input, out *process.Output) {
	r.desk, r.now = append(r.desk[:0], in.Records...), in.Now
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
	case process.Start:
		r.start(in.State, out)
	case process.Submit:
		for _, q := range in.Reqs {
			r.onSubmit(q, out)
		}
	case process.Receive:
		r.onReceive(in.From, in.Msg, out)
	case process.Scanned:
		r.onScanned(&in, out)
	case process.Timeout:
		r.onTick(out)
	case process.Compact: // the log is large
		r.since = r.cfg.Trailing
	}
	if r.clock.Epoch() > r.epoch {
		r.saveLife(out)
	}
	if in.Kind != process.Recover && r.since >= r.cfg.Trailing {
		out.Checkpoint(r.state())
		r.since = 0
	}
	clear(r.desk)
	r.desk = r.desk[:0]
}

// recover replays one record of the log.
func (r *Replica) recover(m process.Msg) {
	r.since++
	switch m := m.(type) {
	case *Life:
		r.restoreLife(m.Number)
	case *Ring:
		r.regroup(m)
	case *Taken:
		r.take(m)
	case *Seen:
		if !r.audit.gap { // The keys that the comparison brought may have been in the gap.
			r.holding(m.Place).seen.Join(&m.Seen)
		}
	case *Left:
		*r.holding(m.Place) = holding{place: m.Place}
	case *State:
		r.restoreLife(m.Life)
		r.lost, r.since = slices.Clone(m.Lost), 0
		r.group, r.zoning, r.ring, r.places, r.audit = roster.Roster{}, Zoning{}, topology{}, nil, audit{}
		r.regroup(&m.Ring)
		for i := range m.Places {
			r.places = append(r.places, restored(&m.Places[i]))
		}
	}
}

// start begins to take part. The number of the start is saved, so that no answer to a question
// of an earlier life is taken for one of this life.
func (r *Replica) start(s *process.State, out *process.Output) {
	changed := r.regroup(&Ring{Members: s.Group.Members(), Zoning: r.founding})
	if r.concludeAudit(out); changed {
		r.since++
		out.Save(r.members())
	}
	r.rebuild.began, r.rebuild.beganAll = r.rebuild.active, r.rebuild.all
	if r.boot.active() {
		r.boot = bootstrap{awaited: r.others()}
	}
	r.reincarnate(out)
	r.arm(out)
}

// regroup changes the members and their zones, and with them the ring. It reports whether there was a change.
func (r *Replica) regroup(m *Ring) bool {
	r.zoning = r.zoning.Join(m.Zoning)
	if !r.group.Change(m.Members, m.Removed) && r.zoning.digest() == r.ring.digest {
		return false
	}
	old := r.peers
	r.ring, r.peers = newTopology(r.partitions, r.group.Members, r.zoning), nil
	for _, id := range r.group.Members {
		if id == r.cfg.Self {
			continue
		}
		p := peer{id: id}
		if i, ok := slices.BinarySearchFunc(old, id, comparePeer); ok {
			p.quiet = old[i].quiet
		}
		r.peers = append(r.peers, p)
	}
	r.rebalance()
	return true
}

// version identifies the ring in a Ping or a Pong.
func (r *Replica) version() uint64 { return r.ring.digest | r.group.Changes() }

func comparePeer(p peer, id process.ID) int { return cmp.Compare(p.id, id) }

// up reports whether a node answers, as far as is known.
func (r *Replica) up(id process.ID) bool {
	i, ok := slices.BinarySearchFunc(r.peers, id, comparePeer)
	return id == r.cfg.Self || ok && r.peers[i].quiet < downTicks
}

// hear notes that a node has answered.
func (r *Replica) hear(id process.ID) {
	if i, ok := slices.BinarySearchFunc(r.peers, id, comparePeer); ok {
		r.peers[i].quiet = 0
	}
}

// id returns the number of the next question. It never recurs.
func (r *Replica) id() Question {
	r.asked++
	return Question(r.life<<32 | r.asked)
}

func (r *Replica) arm(out *process.Output) {
	out.SetTimer(tick, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat + r.cfg.Heartbeat/4})
}

func (r *Replica) onTick(out *process.Output) {
	if r.ticks++; time.Duration(r.ticks)*r.cfg.Heartbeat >= r.cfg.Election.Min {
		r.ticks = 0
		r.tendPeers(out)
		r.await(out)
		r.tendCalls(out)
	}
	r.retainsRestored()
	r.tendFills()
	r.tendRebuild(out)
	r.tendSession(out)
	r.tidy(out)
	r.arm(out)
}

// tendPeers asks whether those can be reached that say nothing. In a ring with zones it asks all: a change of a label
// need not start a bootstrap, so nothing else would reach a node that has missed it.
func (r *Replica) tendPeers(out *process.Output) {
	for i := range r.peers {
		p := &r.peers[i]
		r.shareEpoch(p.id, out)
		if p.quiet < downTicks {
			p.quiet++
		}
		if p.quiet > 1 || r.ring.zoned() {
			// Now: it says nothing of what is stored here.
			out.SendNow(p.id, &Ping{r.version()})
		}
	}
}

func (r *Replica) onReceive(from process.ID, msg process.Msg, out *process.Output) {
	switch m := msg.(type) {
	case *Put:
		r.onPut(from, m, out)
	case *Done:
		r.hear(from)
		r.onDone(from, m, out)
	case *Get:
		r.onGet(from, *m, out)
	case *Got:
		r.hear(from)
		r.onGot(from, m, out)
	case *Ping:
		r.onPing(from, m, out)
	case *Pong:
		r.onPong(from, m, out)
	case *Ring:
		r.onRing(m, out)
	case *Held:
		r.hear(from)
		r.onHeld(from, m, out)
	case *Compare:
		r.onCompare(from, m, out)
	case *Differ:
		r.hear(from)
		r.onDiffer(from, m, out)
	case *List:
		r.onList(from, m, out)
	case *Keys:
		r.hear(from)
		r.onKeys(from, m, out)
	case *Open:
		if from == r.cfg.Self {
			r.onOpen(m, out)
		}
	case *Resume:
		if from == r.cfg.Self {
			r.onResume(m, out)
		}
	}
}

func (r *Replica) Status() process.Status {
	s := process.Status{Role: "node", Epoch: r.group.Changes() + r.zoning.changes()}
	switch {
	case len(r.group.Members) == 0:
		s.Role = "blank"
	case !r.group.Has(r.cfg.Self):
		s.Role = "removed"
	}
	for i := range r.places {
		s.Last += r.places[i].count
	}
	return s
}

// Progress implements process.Process: nobody leads.
func (r *Replica) Progress(b []process.Progress) []process.Progress { return b }

// AppendContents implements process.Store. The content is the records: see Shares.
func (r *Replica) AppendContents(b []byte) []byte { return b }

func (r *Replica) Group() process.Group { return process.Group{Voters: slices.Clone(r.group.Members)} }

func (r *Replica) Lost() []string { return slices.Clone(r.lost) }

// Shares implements process.Sharer.
func (r *Replica) Shares(x process.Record) (owners []process.ID, content []byte) {
	e := parseEntry(x.Value)
	k, err := parseKey(recorded(x.Key), r.partitions)
	if err != nil || len(e.Versions) == 0 {
		return nil, nil
	}
	return r.ring.owners(k.place), appendVersions(nil, e.Versions)
}

func (r *Replica) Clone() process.Process {
	c := *r
	c.group, c.desk = r.group.Clone(), nil
	c.places = make([]holding, len(r.places))
	for i := range r.places {
		c.places[i] = r.places[i].clone()
	}
	c.lost, c.peers, c.bare = slices.Clone(r.lost), slices.Clone(r.peers), slices.Clone(r.bare)
	c.calls = make(map[Question]*call, len(r.calls))
	for id := range r.calls {
		c.calls[id] = r.calls[id].clone()
	}
	c.session, c.lists, c.fills = r.session.clone(), slices.Clone(r.lists), slices.Clone(r.fills)
	return &c
}

func (r *Replica) AppendState(b []byte) []byte {
	b, _ = r.state().AppendBinary(b) // never fails
	b = wire.AppendUints(b, uint64(r.cfg.Self), r.since, uint64(r.clock.Last), uint64(r.clock.Entered))
	b = wire.AppendUints(b, r.asked, r.turn, r.hurry, uint64(len(r.calls)))
	for _, id := range slices.Sorted(maps.Keys(r.calls)) {
		b = r.calls[id].append(b)
	}
	for _, p := range r.peers {
		b = append(b, p.quiet, wire.Flag(p.waits, 1))
	}
	b = wire.AppendBytes(roster.AppendIDs(b, r.boot.awaited), r.boot.ranks)
	for _, p := range r.boot.kept {
		b = wire.AppendUints(b, uint64(p))
	}
	for i := range r.places {
		b = roster.AppendIDs(roster.AppendIDs(b, r.places[i].left), r.places[i].synced)
		b = append(b, wire.Flag(r.places[i].damaged, 1))
	}
	b = r.rebuild.append(b)
	b = append(wire.AppendStrings(r.session.append(b), r.bare), wire.Flag(r.swept, 1)|wire.Flag(r.born, 2), r.ticks)
	for _, f := range r.fills {
		b = wire.AppendUints(b, uint64(f.place), uint64(f.by), uint64(f.ticks))
	}
	for i := range r.lists {
		b = r.lists[i].append(b)
	}
	return b
}
