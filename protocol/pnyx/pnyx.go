package pnyx

import (
	"cmp"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/settings"
	"althing/protocol/internal/signed"
)

// Protocol is the row of the catalog: at first any quorum may endorse any transaction. The Document of a later
// Configuration is a policy file, or empty for none.
var Protocol = Reconfigurable(nil, policyFile)

// Rules are conditions that a transaction has to meet beside the endorsements of a quorum. All replicas of a group
// have the same during an era.
type Rules interface {
	// Refuses says why no replica may endorse a transaction of a submitter; "" if it may.
	Refuses(t *Transaction) string
	// Enough reports whether these replicas, ascending, are enough to endorse it. More are never too many.
	Enough(t *Transaction, by []process.ID) bool
}

// Under returns the protocol with rules, or with none if they are nil. They stay in all eras.
func Under(rules Rules) process.Protocol {
	return process.Protocol{
		Name: "pnyx",
		Paper: "Loïck Bonniot, Christoph Neumann, François Taïani, PnyxDB: a Lightweight Leaderless Democratic " +
			"Byzantine Fault Tolerant Replicated Datastore, 2019",
		New:     func(c process.Config) process.Process { return newReplica(c, rules) },
		Decode:  Decode,
		Monitor: newMonitor,
		Facts: process.Facts{
			Faults:   process.Byzantine,
			Order:    process.Partial,
			Stores:   true,
			Replicas: func(f int) int { return 3*f + 1 },
			Rounds:   3,                                              // Transaction, Endorsement, Lock
			Messages: func(n int) int { return (n - 1) * (2*n + 1) }, // from the submitter, and all to all twice
		},
	}
}

// tick: time to look what waits for too long, and to tell the others what this replica lacks.
const tick process.Timer = 1

const (
	// window bounds the unfinished transactions of one submitter.
	window = 64
	// patience is how many ticks a transaction has before it expires.
	patience = 8
	// haste is how many it has if it is in the way of a senior one.
	haste = 2
	// maxTries is how often a transaction is submitted again that was dropped because of others.
	maxTries = 8
	// barrierEvery is how many transactions are done between two barriers: each names those that it comes after,
	// and who is behind is sent as many. Config.Trailing takes its place.
	barrierEvery = 256
	// maxDeps bounds the transactions that an endorsement names.
	maxDeps = 4 * barrierEvery
	// maxSize bounds the bytes of all keys and values that one may add to: an image has them all.
	maxSize = 1 << 28
	// maxClients bounds the requests that wait for an answer.
	maxClients = 1 << 12
)

// A Replica is one member of the consortium.
type Replica struct {
	cfg     process.Config
	rules   Rules // of the era
	rulesOf func(document []byte) (Rules, error)

	// Saved.
	era      uint64           // of the data; 0: there are none
	chain    []*Configuration // from era 1 to the latest that is known; replaced, never changed
	changes  []*Decision      // that ended eras 1, 2 and so on, nil where one is lacking; likewise
	group    signed.Group
	number   uint64 // of the last transaction of this replica
	lines    []line // ascending by submitter
	data     contents
	barrier  ID     // the last
	barriers uint64 // how many there were
	since    []ID   // done after the last, in that order
	decided  map[ID]*Decision
	history  []ID   // the keys of decided, in the order in which they were finished
	stable   *State // after the last barrier whose image a quorum signed; nil: none
	mark     *Image // after the last barrier, until it is stable

	// Derived from what is saved.
	markDigest signed.Digest // of mark
	size       int           // of data
	sinceSize  int           // of the transactions in since

	// Volatile, but for what the records of open say.
	open     []*pendingTxn // ascending by ID
	records  int           // since the last snapshot
	marks    []*signed.Vote
	drops    uint64 // transactions dropped since the last barrier
	overdue  uint64 // ticks since a barrier is due
	clients  []client
	answers  []answer
	answered uint64 // how many there were
	stored   uint64 // how many may go

	transfers transfers
	approvals []approval    // the latest of each member, ascending; that of this replica is saved
	turn      uint64        // ticks until it submits the change that a quorum has approved; 0: there is none
	attempts  uint64        // how often it has, since the last new approval
	paces     []pace        // of those whose changes it has taken in since then, or barriers since the last
	stalled   uint64        // ticks that it has been late or leaving, since it last got further
	asked     uint64        // ticks until it asks again for the changes that an image did not have
	helped    signed.Images // when the Lacks of each replica was last answered
	told      signed.Images // when each replica of an earlier era was last sent the change
	begun     signed.Group  // who has gone on without this replica
	finished  []Result      // in the last step

	failures []failure // the last ones, for Account alone
	evidence signed.Evidence
	contacts signed.Contacts
}

// A client waits for a transaction of this replica.
type client struct {
	id     ID // 0: it is not submitted yet, because it conflicts with another one
	req    process.Request
	wanted Transaction // without a number
	pause  uint64      // ticks until it may be submitted
	tries  int
}

// An answer waits until what it rests on is durable.
type answer struct {
	number uint64
	req    process.Request
	data   []byte
}

func newReplica(c process.Config, rules Rules) *Replica {
	if c.Trailing == 0 {
		c.Trailing = barrierEvery
	}
	assert(c.Self != 0, "a replica needs an ID")
	return &Replica{cfg: settings.Complete(c), rules: rules, data: contents{}, decided: map[ID]*Decision{}}
}

// Step implements process.Process.
func (r *Replica) Step(in process.Input, out *process.Output) {
	before, era := r.answered, r.era
	clear(r.finished)
	r.finished = r.finished[:0]
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
		return
	case process.Start:
		r.start(in.State, out)
		r.contacts = signed.NewContacts(r.group, in.Now)
	case process.Submit:
		for _, q := range in.Reqs {
			r.submit(q, out)
		}
	case process.Timeout:
		r.onTick(out)
		out.SetTimer(tick, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	case process.Receive:
		r.contacts.Hear(r.group, in.From, in.Now)
		r.onReceive(&in, out)
	}
	if r.advance(out); r.removed() {
		r.dismiss(out)
	} else if !r.late() {
		r.issueWaiting(out)
	}
	if r.era != era {
		r.contacts = signed.NewContacts(r.group, in.Now)
	}
	if r.answered > before {
		out.Send(r.cfg.Self, &Stored{Answer: r.answered})
	}
	if r.records > 4*int(r.cfg.Trailing)+len(r.data) {
		r.records = 0
		out.Checkpoint(r.snapshot())
	}
}

// save saves m, and counts.
func (r *Replica) save(m process.Msg, out *process.Output) {
	r.records++
	out.Save(m)
}

// toAll sends m to all replicas, also this one: so its own signature comes back to it, and counts once it is durable.
func (r *Replica) toAll(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		out.Send(id, m)
	}
}

// toOthers sends m to all others.
func (r *Replica) toOthers(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		if id != r.cfg.Self {
			out.Send(id, m)
		}
	}
}

// start begins to take part. What this replica asked for and said, it says again: so its signatures come back to it.
func (r *Replica) start(s *process.State, out *process.Output) {
	if r.era == 0 && slices.Contains(s.Group.Voters, r.cfg.Self) {
		r.found(s.Group.Voters)
		out.Checkpoint(r.snapshot())
	}
	out.SetTimer(tick, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	if !r.group.Has(r.cfg.Self) {
		return
	}
	for _, m := range r.open {
		r.repeat(m, out)
	}
	if r.mark != nil {
		r.toAll(r.vouch(), out)
	}
}

// recover replays one saved record.
func (r *Replica) recover(msg process.Msg) {
	r.records++
	switch m := msg.(type) {
	case *Transaction:
		r.number = max(r.number, m.ID.Number())
		r.matter(m.ID).own = m
	case *Endorsed:
		x := r.matter(m.Transaction.ID)
		x.transaction, x.endorsed = m.Transaction, m
	case *Report: // the certificate of a lock
		x := r.matter(m.Case.Transaction.ID)
		x.transaction, x.certificate, x.pledge = m.Case.Transaction, m.Case, m.Votes[0]
	case *signed.Vote:
		if x := r.matter(ID(m.N)); m.Phase == signed.Pledge {
			x.pledge = m
		} else {
			x.vote.Take(m)
		}
	case *signed.Certificate:
		r.matter(ID(m.N)).vote.Valid = m
	case *Decision:
		r.conclude(m)
	case *State:
		r.stable, r.mark = m, nil
		r.forget()
	case *Approval:
		r.noteApproval(m)
	case *Link:
		r.link(m.Decision)
	case *Snapshot:
		r.restore(m)
	}
}

// onReceive takes in a message. Former and future members help each other to catch up; all else stays within an era.
func (r *Replica) onReceive(in *process.Input, out *process.Output) {
	member := r.group.Has(in.From)
	if !member && !r.knows(in.From) {
		return
	}
	switch m := in.Msg.(type) {
	case *Decision:
		r.onDecision(m, out)
	case *Status:
		r.onStatus(m, in.Now, out)
	case *Lacks:
		r.onLacks(m, in.Now, out)
	case *State:
		r.onState(m, out)
	case *Fetch:
		r.onFetch(m, out)
	case *Chunk:
		r.onChunk(m, out)
	case *Stored:
		if in.From == r.cfg.Self {
			r.release(m.Answer, out)
		}
	default:
		if v, ok := m.(*signed.Vote); ok && v.Phase == signed.Stable {
			r.onStable(v, out)
		} else if member && r.group.Has(r.cfg.Self) {
			r.onMember(m)
		}
	}
}

// onMember takes in what another member of the era says.
func (r *Replica) onMember(msg process.Msg) {
	switch m := msg.(type) {
	case *Transaction:
		r.hearOf(m)
	case *Endorsement:
		if x := r.accept(m.ID); x != nil {
			x.hear(m)
		}
	case *Report:
		r.onReport(m)
	case *Proposal:
		r.onProposal(m)
	case *signed.Vote:
		r.onVote(m, nil)
	case *Refusal:
		if x := r.accept(m.ID); x != nil && m.ID.By() == r.cfg.Self {
			x.refused(m)
		}
	case *Approval:
		r.onApproval(m)
	}
}

// roles has the Role of each Standing.
var roles = [...]string{Joining: "joining", Late: process.Regrouping, Serving: "member", Leaving: process.Regrouping,
	Retired: process.Removed}

// Status implements process.Process.
func (r *Replica) Status() process.Status {
	s := process.Status{Role: roles[r.Standing()], Epoch: r.barriers}
	if last := r.latest(); last != nil {
		s.Last = last.Past.Finished
	}
	for i := range r.lines {
		s.Last += r.lines[i].upto&maxSerial + uint64(len(r.lines[i].beyond))
	}
	return s
}

// Progress implements process.Process: nobody leads.
func (r *Replica) Progress(b []process.Progress) []process.Progress { return b }

// AppendContents implements process.Store.
func (r *Replica) AppendContents(b []byte) []byte { return r.data.append(b) }

// Group implements process.Store.
func (r *Replica) Group() process.Group { return process.Group{Voters: slices.Clone(r.group)} }

// Lost implements process.Store: nothing that was done is ever dropped.
func (r *Replica) Lost() []string { return nil }

// Accusations implements process.Accuser.
func (r *Replica) Accusations() []process.Proof { return r.evidence }

// Clone implements process.Process. What messages and records consist of is shared.
func (r *Replica) Clone() process.Process {
	c := *r
	c.lines, c.since, c.history = slices.Clone(r.lines), slices.Clone(r.since), slices.Clone(r.history)
	c.data, c.decided = maps.Clone(r.data), maps.Clone(r.decided)
	c.open = make([]*pendingTxn, len(r.open))
	for i, m := range r.open {
		c.open[i] = m.clone()
	}
	c.marks, c.clients, c.answers = slices.Clone(r.marks), slices.Clone(r.clients), slices.Clone(r.answers)
	c.failures, c.finished = slices.Clone(r.failures), slices.Clone(r.finished)
	c.approvals, c.told = slices.Clone(r.approvals), slices.Clone(r.told)
	c.paces, c.helped = slices.Clone(r.paces), slices.Clone(r.helped)
	c.transfers, c.contacts = r.transfers.clone(), slices.Clone(r.contacts)
	return &c
}

// AppendState implements process.Process.
func (r *Replica) AppendState(b []byte) []byte {
	b, _ = r.snapshot().AppendBinary(wire.AppendUints(b, uint64(r.cfg.Self))) // never fails, by its contract
	b = wire.AppendUints(b, uint64(r.records), r.drops, r.overdue, r.answered, r.stored)
	b = signed.AppendList(b, r.open, func(b []byte, m *pendingTxn) []byte { return m.append(b) })
	b = signed.AppendList(b, r.marks, signed.Append)
	b = signed.AppendList(b, r.clients, func(b []byte, c client) []byte {
		return appendRequest(wire.AppendUints(b, uint64(c.id), c.pause, uint64(c.tries)), &c.req)
	})
	b = signed.AppendList(b, r.answers, func(b []byte, a answer) []byte {
		return wire.AppendBytes(appendRequest(wire.AppendUints(b, a.number), &a.req), a.data)
	})
	b = appendPaces(wire.AppendUints(b, r.turn, r.attempts, r.stalled, r.asked), r.paces)
	b = r.helped.AppendState(wire.AppendUints(b, uint64(len(r.helped))))
	b = signed.AppendList(b, r.approvals, func(b []byte, a approval) []byte {
		b, _ = a.AppendBinary(wire.AppendUints(b, a.age)) // never fails, by its contract
		return append(b, wire.Flag(a.matched, 1))
	})
	b = signed.AppendGroup(wire.AppendUints(b, uint64(len(r.told))), r.begun)
	return r.transfers.append(r.told.AppendState(b))
}

func appendRequest(b []byte, q *process.Request) []byte {
	return wire.AppendBytes(wire.AppendUints(b, uint64(q.Kind), q.Client, q.Seq), q.Cmd)
}

// find returns where a matter is, or would be.
func (r *Replica) find(id ID) (int, bool) {
	return slices.BinarySearchFunc(r.open, id, func(m *pendingTxn, id ID) int { return cmp.Compare(m.id, id) })
}

// matter returns what is known of an unfinished transaction.
func (r *Replica) matter(id ID) *pendingTxn {
	i, found := r.find(id)
	if !found {
		m := &pendingTxn{id: id}
		m.vote.N = uint64(id)
		r.open = slices.Insert(r.open, i, m)
	}
	return r.open[i]
}

// accept is matter for what others say: nil if the transaction is finished, or not within the window.
func (r *Replica) accept(id ID) *pendingTxn {
	if id.Era() > r.era {
		return nil
	}
	if !r.group.Has(id.By()) || id.Number() > r.line(id.By()).upto+window || r.outcome(id) != unfinished {
		return nil
	}
	m := r.matter(id)
	m.news = true
	return m
}

func assert(ok bool, why string) {
	if !ok {
		panic("pnyx: " + why)
	}
}
