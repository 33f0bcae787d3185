package rsm

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/internal/session"
	"althing/internal/wire"
	"althing/process"
	"althing/quorum"
)

// Reasons why a command was not applied.
var (
	ErrTermEnded = errors.New("the leadership term has ended")
	ErrKeyReused = errors.New("the idempotency key was used for another command")
	ErrKeysFull  = errors.New("the table of idempotency keys is full")
)

// A Result is the outcome of one entry. It is valid only during the callback that receives it.
type Result struct {
	// Output is what the application returned, now or for an earlier command with the same key.
	Output []byte
	// Executed says that the application has applied this entry.
	Executed bool
	Err      error
	skipped  bool
}

// Skipped implements process.Skipped.
func (r *Result) Skipped() bool { return r.skipped }

// A Summary is the part of the metadata that a member acts on.
type Summary struct {
	Index, Epoch uint64 // of the last entry; Index is 0 until a joining or damaged member has received a snapshot
	Commands     uint64 // that the application has applied
	Membership

	// Term is the leadership term, and Holder the replica that has claimed it. The protocol's own epochs would not do,
	// because in some protocols the replicas commit the same entry with different ones.
	Term   uint64
	Holder process.ID

	Clock    time.Duration // the log's clock; see Tick
	Keys     int
	KeyBytes uint64
}

// lostTerms is added to the term when a cluster continues from an earlier state. It exceeds the number of terms that
// the old cluster may have had since, so that fencing tokens keep growing.
const lostTerms = 1 << 32

// metadata is the replicated state without the application's.
type metadata struct {
	index, epoch, commands uint64
	membership             Membership
	term                   uint64
	holder                 process.ID
	sessions               session.Table
	keys                   keyTable
}

func (m *metadata) summary() Summary {
	return Summary{Index: m.index, Epoch: m.epoch, Commands: m.commands, Membership: m.membership, Term: m.term,
		Holder: m.holder, Clock: m.keys.clock, Keys: len(m.keys.records), KeyBytes: m.keys.bytes}
}

func (m *metadata) state() process.State {
	return process.State{Index: m.index, Epoch: m.epoch, Group: m.membership.Group}
}

// apply applies an entry to the metadata and the application. It leaves the entry's command in c, unless the entry has
// none or is a duplicate.
func (m *metadata) apply(e *process.Entry, app Machine, c *command) Result {
	if e.Index != m.index+1 {
		panic(fmt.Sprintf("rsm: entry %d follows entry %d", e.Index, m.index))
	}
	m.index, m.epoch, c.kind = e.Index, e.Epoch, 0
	switch e.Req.Kind {
	case process.Command:
		if verdict, _ := m.sessions.Check(&e.Req); verdict != session.New {
			return Result{skipped: true}
		}
		// The result is not stored, because the proposing replica applies the entry itself.
		m.sessions.Done(&e.Req, nil)
		if !c.decode(e.Req.Cmd) {
			panic(errNewer)
		}
		return m.execute(c, e.By, app)
	case process.Members: // The protocol has committed the new group, so a session cannot void it.
		g, change, ok := decodeChange(e.Req.Cmd)
		if !ok {
			panic(errNewer)
		}
		m.sessions.Done(&e.Req, nil)
		// Only a forced new cluster has an entry of the protocol's own that does not end a joint group.
		if len(e.Req.Cmd) == len(process.AppendGroup(nil, g)) && !m.membership.Group.Joint() {
			m.term, m.holder = m.term+lostTerms, 0
		}
		if m.membership.apply(g, &change) {
			m.keys.votes = nil // They were counted against the old group's f.
		}
	case process.Session:
		m.sessions.Open(e.Index)
	case process.NoOp:
	default:
		panic(errNewer)
	}
	return Result{}
}

// execute carries out a command. by is its proposer in a Byzantine fault-tolerant group, and otherwise 0.
func (m *metadata) execute(c *command, by process.ID, app Machine) Result {
	switch c.kind {
	case kindPlain:
		m.commands++
		return Result{Output: app.Apply(c.payload), Executed: true}
	case kindGuarded:
		return m.executeGuarded(c, app)
	case kindTick:
		needed := 1
		if c.vote.by = by; by != 0 {
			needed += 2 * quorum.MostFaults(len(m.membership.Group.Voters), quorum.Byzantine)
		}
		m.keys.tick(c.from, c.vote, needed)
	case kindClaim:
		id := c.report.Replica
		if c.guard.Term != m.term || by != 0 && by != id {
			return Result{Err: ErrTermEnded}
		}
		m.term, m.holder = m.term+1, id
	case kindReport:
		if by != 0 {
			c.report.Replica = by
		}
	}
	return Result{}
}

// executeGuarded looks at the key first, so that a retry learns the first result even after its term has ended.
func (m *metadata) executeGuarded(c *command, app Machine) Result {
	g := &c.guard
	var sum [sha256.Size]byte
	if g.Key != "" {
		sum = sha256.Sum256(c.payload)
	}
	switch first := m.keys.byKey[g.Key]; {
	case first != nil && first.command != sum:
		return Result{Err: ErrKeyReused}
	case first != nil:
		return Result{Output: first.result}
	case g.Term != 0 && g.Term != m.term:
		return Result{Err: ErrTermEnded}
	case g.Key != "" && m.keys.bytes >= g.Capacity:
		return Result{Err: ErrKeysFull}
	}
	m.commands++
	output := app.Apply(c.payload)
	if g.Key != "" {
		m.keys.add(&keyRecord{g.Key, sum, slices.Clone(output)})
	}
	return Result{Output: output, Executed: true}
}

// snapshot returns a copy that can be encoded while entries are applied.
func (m *metadata) snapshot() *metadata {
	c := *m
	c.sessions, c.keys = m.sessions.Clone(), m.keys.snapshot()
	return &c
}

// appendAgreed appends what is the same on all replicas, without the key records.
func (m *metadata) appendAgreed(b []byte) []byte {
	b = m.membership.append(wire.AppendUints(b, m.index, m.commands, m.term, uint64(m.holder)))
	return m.keys.appendHeader(wire.AppendBytes(b, m.sessions.AppendState(nil)))
}

func (m *metadata) encode() []byte {
	return wire.AppendUints(m.keys.appendRecords(m.appendAgreed(nil)), m.epoch)
}

// digest returns the digest of the whole replicated state, given that of the application.
func (m *metadata) digest(app []byte) []byte {
	sum := sha256.Sum256(wire.AppendBytes(m.appendAgreed(nil), app))
	return sum[:]
}

func decodeMetadata(b []byte) (*metadata, error) {
	d := wire.Decoder{B: b}
	m := &metadata{index: d.Uint(), commands: d.Uint(), term: d.Uint(), holder: decodeID(&d)}
	m.membership = decodeMembership(&d)
	rest, err := m.sessions.LoadState(d.Bytes())
	d.Require(err == nil && len(rest) == 0 && (m.index == 0 || m.membership.Group.Valid()))
	m.keys, m.epoch = decodeKeyTable(&d), d.Uint()
	if !d.Done() {
		return nil, fmt.Errorf("%w: its metadata are malformed", ErrDamaged)
	}
	return m, nil
}
