package dynamo

import (
	"fmt"
	"time"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A Question is the number of a message that wants an answer, and of its answer: the node's life
// in the higher half, and the number within that life. It never recurs.
type Question uint64

// String returns both numbers.
func (q Question) String() string { return fmt.Sprintf("%d.%d", q&^strictBit>>32, uint32(q)) }

// Put brings what its sender knows of a key.
type Put struct {
	ID    Question // of the sender
	Key   string
	Owner process.ID // the receiver is to pass it on to this one; 0: it owns the key itself
	Early bool       // confirm also before it is durable
	Back  bool       // return what you know of the key then
	Brief bool       // return only which writes of the key you know
	Object
}

// Done confirms a Put. It also answers a Get, in place of a Got, while its sender rebuilds the place.
type Done struct {
	ID    Question
	Early bool   // it is not durable yet
	Key   string // with Back and Brief
	Brief bool   // the object says only which writes are known
	Object
}

// Get asks for what the receiver knows of a key.
type Get struct {
	ID  Question
	Key string
	// Known, unless it is 0, is the digest of versions that the sender has merged already. A node that has exactly
	// these answers without their values, which no merge then takes from its answer.
	Known uint64
}

// Got answers a Get.
type Got struct {
	ID Question
	Object
}

// Ping asks whether the receiver can be reached, and says how many changes of the members the
// sender knows, with the digest of its zoning above that number. Pong answers.
// If the highest byte is not 0, it only announces that epoch of the clock; a
// release without epochs takes that for an ordinary Ping. See also bootstrapBit and rebuildBit.
type Ping struct{ Changes uint64 }

// Pong answers a Ping.
type Pong struct{ Changes uint64 }

// Ring has the members and their zones. It is also the record of a change.
type Ring struct {
	Members, Removed []process.ID // ascending; who was removed never comes back
	Zoning           Zoning       // is encoded after all other fields of the message that has the Ring
}

// Held answers the Ping of a node that rebuilds, and is sent to no other.
type Held struct {
	Life   uint64 // of that node
	Ring   Ring
	Places []place // in which the sender has, or has seen, any write
}

// Compare begins the comparison of a place between two owners.
type Compare struct {
	ID     Question
	Place  place
	Groups []uint64 // the upper level of the hash tree
}

// Differ answers a Compare: which leaves may differ, and all writes that the sender has seen.
type Differ struct {
	ID     Question
	Leaves []Leaf // of the groups that differ
	Seen   crdt.Context
}

// A Leaf is part of a hash tree.
type Leaf struct{ Number, Hash uint64 }

// List has the keys of a part of a place.
type List struct {
	ID    Question
	Place place
	From  string // first key of the part
	To    string // the part ends before this record
	Items []Item // in the order of their records
}

// An Item says which versions of a key there are.
type Item struct {
	Key    string
	Digest uint64
}

// Keys answers a List: these keys differ, up to the record To.
type Keys struct {
	ID   Question
	To   string
	Keys []string
}

// Open is what a replica tells itself, to get the record of a key that it is to send.
type Open struct {
	ID    Question
	Key   string
	To    process.ID
	Owner bool // hand the key over to its owner; else exchange it
}

// Resume is what a replica tells itself, to get the record of a key that a request has read and now changes.
type Resume struct {
	Now time.Duration // when the read ended
	Key string
	Req process.Request
	Object
	Informed bool // The read had its quorum, unlike the optional one of a rebuild.
}

// Taken is the record of a change of a key.
type Taken struct {
	Place place
	Dots  []clock.Dot // writes that are now seen
	Leaf  uint64
	Hash  uint64 // change of the leaf's hash, by exclusive or
	Hints int64  // change of the number of keys that owners are to get
	Empty int64  // change of the number of records without a version
	Lost  []string
}

// Seen is the record of a comparison: the place has seen all these writes.
type Seen struct {
	Place place
	Seen  crdt.Context
}

// Left is the record of a place that this node has left: all its records are erased.
type Left struct{ Place place }

// Life is the record of a start, of a new epoch of the clock, of either end of a bootstrap, or of the end of a
// rebuild. The epoch is the highest byte of Number, and bootstrapBit and rebuildBit follow it.
type Life struct{ Number uint64 }

// State stands for all records before it.
type State struct {
	Life   uint64
	Ring   Ring
	Places []Place // ascending
	Lost   []string
}

// A Place is what a replica remembers of a place beside its records.
type Place struct {
	Place place
	Seen  crdt.Context
	Tree  []Leaf // those that are not 0
	Hints int64
	Empty int64
	// Dropped is encoded only in the State of a rebuild, after all other fields but the zoning.
	Dropped crdt.Context
}

func (*Put) Kind() string     { return "Put" }
func (*Done) Kind() string    { return "Done" }
func (*Get) Kind() string     { return "Get" }
func (*Got) Kind() string     { return "Got" }
func (*Ping) Kind() string    { return "Ping" }
func (*Pong) Kind() string    { return "Pong" }
func (*Ring) Kind() string    { return "Ring" }
func (*Held) Kind() string    { return "Held" }
func (*Compare) Kind() string { return "Compare" }
func (*Differ) Kind() string  { return "Differ" }
func (*List) Kind() string    { return "List" }
func (*Keys) Kind() string    { return "Keys" }
func (*Open) Kind() string    { return "Open" }
func (*Resume) Kind() string  { return "Resume" }
func (*Taken) Kind() string   { return "Taken" }
func (*Seen) Kind() string    { return "Seen" }
func (*Left) Kind() string    { return "Left" }
func (*Life) Kind() string    { return "Life" }
func (*State) Kind() string   { return "State" }

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagPut byte = iota + 1
	tagDone
	tagGet
	tagGot
	tagPing
	tagPong
	tagRing
	tagCompare
	tagDiffer
	tagList
	tagKeys
	tagOpen
	tagTaken
	tagSeen
	tagLife
	tagState
	tagLeft
	tagResume
	tagHeld
)

func (m *Put) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagPut), uint64(m.ID))
	b = wire.AppendUints(wire.AppendString(b, m.Key), uint64(m.Owner))
	return appendObject(append(b, wire.Flag(m.Early, 1)|wire.Flag(m.Back, 2)|wire.Flag(m.Brief, 4)), &m.Object), nil
}

func (m *Done) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagDone), uint64(m.ID)), wire.Flag(m.Early, 1)|wire.Flag(m.Brief, 2))
	return appendObject(wire.AppendString(b, m.Key), &m.Object), nil
}

func (m *Get) AppendBinary(b []byte) ([]byte, error) {
	if b = wire.AppendString(wire.AppendUints(append(b, tagGet), uint64(m.ID)), m.Key); m.Known != 0 {
		b = wire.AppendUints(b, m.Known)
	}
	return b, nil
}

func (m *Got) AppendBinary(b []byte) ([]byte, error) {
	return appendObject(wire.AppendUints(append(b, tagGot), uint64(m.ID)), &m.Object), nil
}

func (m *Ping) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagPing), m.Changes), nil
}

func (m *Pong) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagPong), m.Changes), nil
}

func (m *Ring) AppendBinary(b []byte) ([]byte, error) {
	return m.Zoning.append(roster.AppendIDs(roster.AppendIDs(append(b, tagRing), m.Members), m.Removed)), nil
}

func (m *Held) AppendBinary(b []byte) ([]byte, error) {
	b = roster.AppendIDs(roster.AppendIDs(wire.AppendUints(append(b, tagHeld), m.Life), m.Ring.Members), m.Ring.Removed)
	b = wire.AppendUints(b, uint64(len(m.Places)))
	for _, p := range m.Places {
		b = wire.AppendUints(b, uint64(p))
	}
	return m.Ring.Zoning.append(b), nil
}

func (m *Compare) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagCompare), uint64(m.ID), uint64(m.Place), uint64(len(m.Groups)))
	return wire.AppendUints(b, m.Groups...), nil
}

func (m *Differ) AppendBinary(b []byte) ([]byte, error) {
	b = appendLeaves(wire.AppendUints(append(b, tagDiffer), uint64(m.ID)), m.Leaves)
	return appendContext(b, &m.Seen), nil
}

func (m *List) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagList), uint64(m.ID), uint64(m.Place))
	b = wire.AppendString(wire.AppendString(b, m.From), m.To)
	b = wire.AppendUints(b, uint64(len(m.Items)))
	for _, it := range m.Items {
		b = wire.AppendUints(wire.AppendString(b, it.Key), it.Digest)
	}
	return b, nil
}

func (m *Keys) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendString(wire.AppendUints(append(b, tagKeys), uint64(m.ID)), m.To)
	return wire.AppendStrings(b, m.Keys), nil
}

func (m *Open) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendString(wire.AppendUints(append(b, tagOpen), uint64(m.ID)), m.Key)
	return append(wire.AppendUints(b, uint64(m.To)), wire.Flag(m.Owner, 1)), nil
}

func (m *Resume) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagResume), uint64(m.Now), uint64(m.Req.Kind), m.Req.Client, m.Req.Seq)
	b = appendObject(wire.AppendBytes(wire.AppendString(b, m.Key), m.Req.Cmd), &m.Object)
	return append(b, wire.Flag(m.Informed, 1)), nil
}

func (m *Taken) AppendBinary(b []byte) ([]byte, error) {
	b = appendDots(wire.AppendUints(append(b, tagTaken), uint64(m.Place)), m.Dots)
	b = wire.AppendUints(b, m.Leaf, m.Hash, zigzag(m.Hints), zigzag(m.Empty))
	return wire.AppendStrings(b, m.Lost), nil
}

func (m *Seen) AppendBinary(b []byte) ([]byte, error) {
	return appendContext(wire.AppendUints(append(b, tagSeen), uint64(m.Place)), &m.Seen), nil
}

func (m *Left) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagLeft), uint64(m.Place)), nil
}

func (m *Life) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagLife), m.Number), nil
}

func (m *State) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagState), m.Life)
	b = roster.AppendIDs(roster.AppendIDs(b, m.Ring.Members), m.Ring.Removed)
	b = wire.AppendUints(b, uint64(len(m.Places)))
	for i := range m.Places {
		p := &m.Places[i]
		b = appendContext(wire.AppendUints(b, uint64(p.Place)), &p.Seen)
		b = wire.AppendUints(appendLeaves(b, p.Tree), zigzag(p.Hints), zigzag(p.Empty))
	}
	b = wire.AppendStrings(b, m.Lost)
	if m.Life&rebuildBit != 0 {
		for i := range m.Places {
			b = appendContext(b, &m.Places[i].Dropped)
		}
	}
	return m.Ring.Zoning.append(b), nil
}

func zigzag(n int64) uint64 { return uint64(n)<<1 ^ uint64(n>>63) }

func appendObject(b []byte, o *Object) []byte {
	return appendVersions(appendContext(b, &o.Past), o.Versions)
}

func appendContext(b []byte, c *crdt.Context) []byte {
	var room [64]byte
	past, _ := c.AppendBinary(room[:0]) // never fails
	return wire.AppendBytes(b, past)
}

func appendVersions(b []byte, vs []Version) []byte {
	b = wire.AppendUints(b, uint64(len(vs)))
	for i := range vs {
		v := &vs[i]
		if b = wire.AppendUints(b, v.Dot.Actor); v.Deadline != 0 {
			b = wire.AppendUints(b, 0, uint64(v.Deadline)) // No dot has the number 0.
		}
		b = wire.AppendBytes(wire.AppendUints(b, v.Dot.Seq, uint64(v.At)), v.Value)
	}
	return b
}

func appendDots(b []byte, ds []clock.Dot) []byte {
	b = wire.AppendUints(b, uint64(len(ds)))
	for _, d := range ds {
		b = wire.AppendUints(b, d.Actor, d.Seq)
	}
	return b
}

func appendLeaves(b []byte, ls []Leaf) []byte {
	b = wire.AppendUints(b, uint64(len(ls)))
	for _, l := range ls {
		b = wire.AppendUints(b, l.Number, l.Hash)
	}
	return b
}
