// Package process defines the interface that every protocol implements, and the rules
// between a protocol and its host.
//
// A Process is one replica. It is a pure function: it receives an Input and returns
// Effects, and does nothing else. A host runs it: the live node, the simulator, the model
// checker, or a test script. All hosts follow the same rules.
//
//  1. Calls of Step do not overlap. Step never blocks, and depends only on its receiver
//     and its Input: no clock, no random numbers, no I/O, no map order.
//  2. A Msg, a Request and an Entry are immutable once they have been recorded or
//     received.
//  3. Saves become durable in the order in which they were recorded: they form one log. A
//     LoadState has its place in that order: the application's new state is durable before
//     any Save recorded after it.
//  4. A Send leaves only when every Save recorded before it, in this Step or an earlier
//     one, is durable. No other effect waits.
//  5. After a crash, the host creates a new Process and calls Step with Recover, once for
//     each durable Save in order, and then with Start. A Save that was not yet durable may
//     be lost, but only together with all later ones.
//  6. The application also loses whatever it had not made durable: Start and Compact name
//     the state that it really has. It may be ahead of the log.
//  7. The host reads Now after it has collected the rest of the Input: a request that
//     arrived after Now was read belongs to a later Input.
//
// By rules 3, 4 and 5, other replicas cannot distinguish a crash from lost messages, as
// long as no SendNow reveals something that is not durable yet. So each SendNow has a
// comment that says why it may overtake the disk. A process that must know when its own
// disk has stored something sends a message to itself.
package process

import (
	"encoding"
	"time"
)

// ID identifies a replica of a group, from 1; 0 means none. An ID is never reused, even
// after its replica has left the group.
type ID uint16

// A Msg is what a process tells another process, or its own future self.
// Its concrete type is a pointer to a plain struct of exported fields, and
// equal messages have equal bytes.
type Msg interface {
	Kind() string           // the paper's name, as traces show it: "AppendEntries"
	encoding.BinaryAppender // the form on the wire and in the log; never fails
}

// Signed is a Msg with signatures that other replicas may pass on. Hosts sign it after the
// save and before it is sent, and verify it before Step, both outside the process's
// goroutine; a process receives only verified messages. The signer must be the sender: what
// another replica signed is quoted in a message of one's own.
//
// Sign returns a copy with the signatures of this replica filled in: that of the message,
// and those of its own messages that it quotes. Messages to itself are signed too.
//
// Verify checks all signatures in the message: the sender's first, then the quoted ones.
type Signed interface {
	Msg
	Sign(s Signer) Msg
	Verify(v Verifier) bool
}

// A Bulk is a message with requests of clients, and of no use but to bring them. To verify it may take long. So a
// host may deliver others of the same sender first, but not another Bulk.
type Bulk interface {
	Signed
	Bulk()
}

// Signer signs a digest as this replica. A message stores the signature and does not read it: a host may
// fill in its bytes later, before the message leaves.
type Signer interface{ Sign(digest []byte) []byte }

// A Verifier checks signatures; it has the keys of all replicas.
type Verifier interface {
	Verify(by ID, digest, signature []byte) bool
}

// Authentic reports whether a host may deliver m as a message of from: all signatures in it are
// real, and the first is that of from. A Quoting message has only those of others, and the rest have none.
//
// If v is a Checker, a message with requests that make no sense is not authentic either.
func Authentic(m Msg, from ID, v Verifier) bool {
	s, ok := m.(Signed)
	if !ok {
		q, quotes := m.(Quoting)
		return !quotes || q.VerifyQuoted(v)
	}
	f := firstSigner{v: v}
	return s.Verify(&f) && f.id == from
}

// firstSigner remembers whose signature was verified first.
type firstSigner struct {
	v  Verifier
	id ID
}

// Sensible implements Checker.
func (f *firstSigner) Sensible(reqs []Request) bool {
	c, ok := f.v.(Checker)
	return !ok || c.Sensible(reqs)
}

func (f *firstSigner) Verify(by ID, digest, signature []byte) bool {
	if f.id == 0 {
		f.id = by
	}
	return f.v.Verify(by, digest, signature)
}

// A Timer is a number that the protocol defines, from 1 to MaxTimer. Setting a timer that
// is already set replaces it.
type Timer uint8

// MaxTimer is the highest Timer.
const MaxTimer Timer = 15

// A Span is a range of durations, both ends included; the host draws from it.
type Span struct{ Min, Max time.Duration }

// Kind says what a Request asks for, and so what an Entry is for.
type Kind uint8

const (
	// Command is for the application, through the log.
	Command Kind = iota
	// Read asks the application and changes nothing: it is never in a log.
	Read
	// Members changes the group: Cmd begins with AppendGroup of the group that
	// is wanted; what follows is for the application. In a log it holds the
	// group that is in force from this entry on.
	Members
	// Session opens a client session; the Index of its entry is the client's
	// number from then on. Raft thesis §6.3
	Session
	// Transfer asks the leader to hand over to the replica whose ID is Cmd, as
	// an unsigned varint. It is never in a log.
	Transfer
	// NoOp fills a position. Only protocols make it.
	NoOp
)

// A Request is one client operation. Cmd is opaque to a replicated log.
type Request struct {
	Kind   Kind
	Client uint64 // a session, or 0 for none: then a retry is a new request
	Seq    uint64 // number within the session, from 1; a retry repeats it
	Cmd    []byte
}

// An Entry is one position of a replicated log.
type Entry struct {
	Epoch uint64 // term, ballot, view or height that it was proposed in
	Index uint64 // position, from 1
	Req   Request

	// By is the replica that signed for the request, where the protocol proves it; else 0.
	By ID
	// Own says that this replica has submitted the request, where By is Anonymous. It differs between replicas.
	Own bool
}

// A State identifies a state of the application: it contains all entries up to Index, and
// no others. Replicas that found a group start from equal States with its Group; one that
// joins later starts from the zero State and receives the rest.
type State struct {
	Index uint64 // of the last entry applied
	Epoch uint64 // of that entry
	Group Group  // in force after that entry

	// Digest is that of the application's content, where somebody has computed it; see Digested.
	Digest []byte
}

// InputKind says which fields of an Input are set.
type InputKind uint8

const (
	Start     InputKind = iota + 1 // State: what the application holds; after the last Recover
	Recover                        // Msg: one saved record, replayed; effects are ignored
	Receive                        // From, Msg; State if an application state came with it and is staged
	Timeout                        // Timer
	Submit                         // Reqs: one or more, as many as were waiting
	Compact                        // State: the application has made this durable
	Certified                      // State: as a Certify asked for it, with its Digest if the application has one
	Scanned                        // Records, and Range: the rest of what a Scan asked for; see Keeper
	Suspect                        // From: a replica that seems to be down; see Facts.Suspects
)

// String returns the name as traces show it.
func (k InputKind) String() string {
	return name(inputNames[:], int(k))
}

var inputNames = [...]string{"none", "Start", "Recover", "Receive", "Timeout", "Submit", "Compact", "Certified",
	"Scanned", "Suspect"}

// An Input is one event for a process.
type Input struct {
	Kind  InputKind
	Timer Timer
	From  ID
	Now   time.Duration // this replica's clock, from an origin of its own; never runs back
	Msg   Msg
	Reqs  []Request
	State *State

	// Date is the time of day by this replica's clock, in seconds since 1970: other replicas have about the same. It
	// may run back. 0: the host has none.
	Date int64

	// Decided, of Start, is the index of an entry that was committed in an earlier life,
	// and whose Save is durable, as all before it; 0 if the host does not remember. A
	// process may commit up to there without having heard from anybody.
	Decided uint64

	// Records are those that a Keeper needs for this input.
	Records []Record
	// Range, of Scanned, is the part of the range that was not read. It is empty, with From
	// equal to To, if all was.
	Range *Range
}

// EffectKind says which fields of an Effect are set.
type EffectKind uint8

const (
	Save       EffectKind = iota + 1 // Msg
	Checkpoint                       // Msg: a Save that stands for all saves so far; they may go once it is durable
	Send                             // To, Msg
	SendNow                          // To, Msg
	SendState                        // To, Msg, Index: a Send with the application's state; see Output.SendState
	LoadState                        // the application takes the state that came with this Input
	SetTimer                         // Timer, Span
	StopTimer                        // Timer
	Commit                           // Entries: decided, in order of Index, without gaps, each once
	Serve                            // Reqs, Index: the application may answer these reads once it is at Index
	Reply                            // Reqs (one), Data: the process itself answers
	Refuse                           // Reqs, Why, To: none of them was or will be done through this call
	Undone                           // Entries, Index: what was committed here, and is in the log no more
	Certify                          // Index: a Certified with the state at Index, the last commit, is to follow
	Write                            // Msg, Records: a Save with records; see Keeper
	Erase                            // Msg, Range: a Save that removes all records of the range
	Scan                             // Range: a Scanned with its records is to follow
	Unsure                           // Reqs (one), Data: nobody knows whether it was or will be done, and why
)

// String returns the name as traces show it.
func (k EffectKind) String() string {
	return name(effectNames[:], int(k))
}

var effectNames = [...]string{"none", "Save", "Checkpoint", "Send", "SendNow", "SendState", "LoadState",
	"SetTimer", "StopTimer", "Commit", "Serve", "Reply", "Refuse", "Undone", "Certify", "Write", "Erase",
	"Scan", "Unsure"}

// Reason is why a request was refused.
type Reason uint8

const (
	NotLeader   Reason = iota + 1 // ask To, or anybody later if that is 0
	Busy                          // too much is in flight: later
	Changing                      // another change of the group, or a transfer, is under way: later
	Behind                        // the replica named has not caught up: later
	Invalid                       // the request makes no sense to this group: never
	Unsupported                   // the protocol cannot do this: never
	TooFew                        // fewer replicas can be reached than the request asks for: later, or ask for less
)

// String returns the name as traces show it.
func (r Reason) String() string { return name(reasonNames[:], int(r)) }

var reasonNames = [...]string{"none", "NotLeader", "Busy", "Changing", "Behind", "Invalid", "Unsupported",
	"TooFew"}

func name(names []string, i int) string {
	if i < len(names) {
		return names[i]
	}
	return "unknown"
}

// An Effect is a request of a process to its host.
type Effect struct {
	Kind    EffectKind
	Timer   Timer
	Why     Reason
	To      ID
	Index   uint64
	Span    Span
	Msg     Msg
	Reqs    []Request
	Entries []Entry
	Data    []byte // of a Refuse: an explanation for people, if there is one
	Records []Record
	Range   *Range
}

// A Process is one replica of a protocol.
type Process interface {
	Step(in Input, out *Output)

	// Status is what people look at: lanes of a diagram, metrics, tests. It
	// allocates nothing.
	Status() Status

	// Progress appends, on a leader, what it knows of each other replica.
	Progress(b []Progress) []Progress

	// Clone returns an independent copy; immutable parts may be shared.
	Clone() Process

	// AppendState appends the whole state in one canonical form: two
	// processes that behave alike from here on append the same bytes.
	AppendState(b []byte) []byte
}

// Status is a summary of a process's state, with terms that all protocols share.
type Status struct {
	Role   string // the paper's word: "leader", "acceptor", "primary"
	Epoch  uint64 // term, ballot, view, round
	Leader ID     // 0: none known
	Last   uint64 // highest index in the log, decided or not
	Commit uint64 // highest index handed to the application
	// Electing says that the replica asks the others to let it lead in Epoch.
	Electing bool
}

// Recovering is the Role of a replica that lost its state in a crash, and has not yet
// recovered it from the others: see Facts.Volatile.
const Recovering = "recovering"

// Where replicas may lie, a change of the group takes a while after its entry is committed. Regrouping is
// the Role of a replica until the next group has begun, and Removed that of one that is not needed any more.
const (
	Regrouping = "regrouping"
	Removed    = "removed"
)

// Progress is a leader's view of another replica.
type Progress struct {
	ID      ID
	Match   uint64        // highest index known durable there
	Heard   time.Duration // the leader's clock when it last heard from it; 0 if not in this epoch
	Learner bool          // it does not vote
}

// Config has the settings of a replica. The group is not part of them: it comes with
// Start, as part of the application's state.
type Config struct {
	Self ID

	// Known is the group as the operator of a replica names it that joins one where some may lie: it
	// takes the word of so many of these that one is honest. Nil: it joins none.
	Known *Group

	// Heartbeat is how often a leader lets itself be heard; 0 leaves it to the
	// protocol.
	Heartbeat time.Duration
	// Election is how long a replica waits for a leader before it acts; zero
	// leaves it to the protocol. Min should be ten round trips or more.
	Election Span

	// Lease lets a leader serve reads without a round, as long as no two
	// replicas' clocks differ in rate by more than Drift.
	Lease bool
	// Drift bounds how much faster one clock runs than another: 0.05 is 5 %.
	Drift float64

	// Trailing is how many applied entries a Compact leaves in the log, so
	// that a replica a little behind needs no application state. A protocol
	// may leave fewer if they are large.
	Trailing uint64
	// BatchBytes bounds the commands of one message; 0 leaves it to the protocol.
	BatchBytes int
	// FrameBytes is the size of the largest encoded message that the host can send; 0 means DefaultFrameBytes. All
	// replicas must have the same. A Byzantine fault-tolerant protocol derives its size limits from it.
	FrameBytes int
	// Window bounds the messages on their way to one replica; 0 leaves it to
	// the protocol.
	Window int
	// Acks is how many replicas beside the primary must hold an entry before it
	// is committed, where the protocol lets that be chosen; 0 leaves it to the
	// protocol.
	Acks int

	// Interval is how far apart blocks are to be where work is proved, and Effort how many tries the first ones take
	// on average. All replicas must have the same; 0 leaves it to the protocol.
	Interval time.Duration
	Effort   uint64
	// Depth is how many blocks must confirm an entry, its own among them, before it is committed. Each replica may
	// have its own; 0 leaves it to the protocol.
	Depth int
}

// A Protocol is an entry of the catalog.
type Protocol struct {
	Name   string // as on the command line
	Paper  string // author, title, year
	New    func(Config) Process
	Decode func([]byte) (Msg, error) // of AppendBinary; the Msg may share the bytes
	// Monitor returns a new check of the protocol's own safety properties over
	// a whole group; nil if it has none beyond those of its Order.
	Monitor func() Monitor
	Facts   Facts

	// Flexible returns the protocol with quorums of first and second replicas in its
	// two phases, in a group of n voters, or why that is not safe. It is nil where
	// there is no such choice.
	Flexible func(n, first, second int) (Protocol, error)
	// Variant says what was chosen so: all replicas of a group must have the same,
	// for good. "" is the protocol as the catalog has it.
	Variant string
}

// A Monitor checks a whole group for violations of the protocol's properties. The hosts of
// whole groups call it: simulator, model checker, scripts. It sees no Step of a replica that
// lies; if it has a method Lies(ID), it is told of each.
type Monitor interface {
	// Stepped is told of each Step after it, with the effects it recorded, and
	// returns an error that names the property that no longer holds.
	Stepped(id ID, p Process, in *Input, effects []Effect) error
	// Crashed is told that id lost all but what is durable. The next that is
	// heard of id are its Recover steps.
	Crashed(id ID)
}

// Facts are the properties of a protocol that the planner compares.
type Facts struct {
	Faults   FaultModel                   // kind of failures that it survives
	Order    Order                        // order of commits that it promises
	Loses    bool                         // a failure may undo the last commits, although they were answered
	Replicas func(f int) int              // group size to survive f permanent failures; 0: impossible
	Shrinks  bool                         // failed replicas are removed; of the rest, less than half may fail together
	Volatile bool                         // a crash loses the log: at most f may be down or Recovering together
	Rounds   int                          // one-way message delays from submit to commit, leader known
	Messages func(n int) (perCommand int) // messages per command among n replicas

	// StableLeader: a correct leader stays in office while the network is timely, whatever Byzantine replicas do.
	StableLeader bool

	// WaitsForAll: a commit waits for more than a majority, so one slow follower delays it, unless that is silent.
	WaitsForAll bool

	// Suspects: its processes accept Suspect inputs, which others never get. A suspicion is a hint from the host's
	// failure detector. It may be false or missing, so it may affect only how soon a process acts.
	Suspects bool

	// Seals: its processes send Sealed messages to themselves.
	Seals bool
	// Open: replicas take part without belonging to the group, and its processes are Replayers. See Anonymous.
	Open bool

	// Stores: its processes are Stores. They commit nothing, and every replica answers.
	Stores bool
	// Quorums, of Stores: each request may say how many replicas it needs, and what is promised
	// holds for each key by itself, for clients that hand on their tokens. See Store.
	Quorums bool

	// Decrees is the number of entries that a group can commit; 0: unlimited. After
	// the last one, requests are refused as Invalid. Such groups have no sessions.
	Decrees uint64
}

// Serves reports whether a service can be built on the protocol: it needs one total order
// of commits, if only almost surely, without a limit on their number.
func (f *Facts) Serves() bool { return (f.Order.One() || f.Order == Probabilistic) && f.Decrees == 0 }

// FaultModel is the kind of failures that a protocol survives, from weak to strong.
type FaultModel uint8

const (
	Crash     FaultModel = iota + 1 // a replica stops, and keeps its disk
	Byzantine                       // a replica does anything
)

// Order is the order of commits that a protocol promises, from weak to strong.
type Order uint8

const (
	Eventual      Order = iota + 1 // replicas converge
	Probabilistic                  // a deep entry stays, almost surely
	Partial                        // entries that conflict have one order
	Total                          // all entries have one order
)

// One reports whether all replicas commit the same entries at the same indexes. This is
// checked for every protocol that does not declare otherwise.
func (o Order) One() bool { return o == 0 || o == Total }
