package pnyx

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// MaxDocument bounds the Document of a Configuration, in bytes. A host with small frames gets a lower bound.
const MaxDocument = 256 << 10

// MaxEras bounds the number of configurations, and MaxChainBytes their bytes together.
const MaxEras, MaxChainBytes = maxEra, maxChain

// A Configuration says who the members are during one era, and under which rules they endorse. It is never changed.
type Configuration struct {
	Era    uint64       // from 1
	Voters []process.ID // ascending
	// Document is opaque to the protocol, which derives the era's Rules from it. It is empty in era 1.
	Document []byte
}

// Equal reports whether both are the same in all fields. Nil equals only nil.
func (c *Configuration) Equal(o *Configuration) bool {
	if c == nil || o == nil {
		return c == o
	}
	return c.Era == o.Era && slices.Equal(c.Voters, o.Voters) && bytes.Equal(c.Document, o.Document)
}

// String returns the era, the voters, and the beginning of the Document's digest.
func (c *Configuration) String() string {
	if len(c.Document) == 0 {
		return fmt.Sprintf("era %d of %v", c.Era, c.Voters)
	}
	return fmt.Sprintf("era %d of %v with document %v", c.Era, c.Voters, signed.Digest(sha256.Sum256(c.Document)))
}

// Append appends the form on the wire, which is canonical.
func (c *Configuration) Append(b []byte) []byte {
	return wire.AppendBytes(signed.AppendGroup(wire.AppendUints(b, c.Era), c.Voters), c.Document)
}

// size returns an upper bound on the encoding, or 0 for nil.
func (c *Configuration) size() int {
	if c == nil {
		return 0
	}
	return 3*binary.MaxVarintLen32 + binary.MaxVarintLen16*len(c.Voters) + len(c.Document)
}

func (d *decoder) configuration() *Configuration {
	return &Configuration{Era: d.Uint(), Voters: d.Group(), Document: d.Bytes()}
}

// Reconfigurable returns the protocol with the founding rules in era 1, and the result of rulesOf for its Document in
// each later era. Nil rules are none. rulesOf must be a pure function, the same at all replicas; an error means that no
// replica can approve the Document. If rulesOf is nil, the founding rules stay. The result may be passed to Founded.
//
// Founders start from a State with the voters of era 1. A replica that joins later starts from the zero State, and
// needs process.Config.Known: the voters of the era that adds it, without any member that was removed.
func Reconfigurable(founding Rules, rulesOf func(document []byte) (Rules, error)) process.Protocol {
	p := Under(founding)
	p.New = func(c process.Config) process.Process {
		r := newReplica(c, founding)
		r.rulesOf = rulesOf
		return r
	}
	return p
}

// Approve returns the request by which the operator of a replica approves next as the successor of the current era. It
// replaces that replica's earlier approval, and is void when the era ends.
//
// The reply is empty and comes once the approval is durable; the change follows when a quorum has approved the same. A
// refusal has the reason in its Data. It is process.Changing if next.Era does not follow the replica's era,
// process.Invalid if the voters or the Document are not acceptable, process.Behind at a replica without a state, and
// process.NotLeader at one that was removed.
func Approve(next Configuration) process.Request {
	return process.Approval(next.Era, next.Voters, next.Document)
}

// Withdraw returns the request that withdraws the approval of a Configuration whose Era is next. It is answered like
// Approve, also if there is no approval. It does not undo the endorsement of a change that is already in flight.
func Withdraw(next uint64) process.Request { return Approve(Configuration{Era: next}) }

// An Approver is a member that has approved a Configuration for the next era.
type Approver struct {
	By   process.ID
	Next Configuration
}

// Approvals returns the approvals of the current era that this replica knows, with its own, ascending by member. Those
// of others may be invalid: a Byzantine member can send any.
func (r *Replica) Approvals() (all []Approver) {
	for _, a := range r.approvals {
		if a.Next != nil {
			all = append(all, Approver{a.By, *a.Next})
		}
	}
	return all
}

// Configuration returns the latest that this replica knows to be decided. A replica that is catching up knows it before
// it takes part in it (see Era), and needs its host to reach these voters and verify their signatures. The result is
// zero at a joiner without a state, and before the first Start.
func (r *Replica) Configuration() Configuration {
	if len(r.chain) == 0 {
		return Configuration{}
	}
	return *r.chain[len(r.chain)-1]
}

// Configurations returns those of all eras, from era 1 up to Configuration.
func (r *Replica) Configurations() []Configuration {
	all := make([]Configuration, len(r.chain))
	for i, c := range r.chain {
		all[i] = *c
	}
	return all
}

// Changes returns the Decisions that ended eras 1, 2 and so on, without a gap; see Configuration.Follow. They must not
// be changed.
//
// There is one fewer than Configurations, except for a while after a state transfer: an image has the configurations,
// and the replica then fetches each Decision as a message that its host verifies. For that, the host needs the keys of
// all former members, founders included. Without them the replica still works, but this list stays short.
func (r *Replica) Changes() []*Decision {
	if gap := slices.Index(r.changes, nil); gap >= 0 {
		return slices.Clone(r.changes[:gap])
	}
	return slices.Clone(r.changes)
}

// Era implements process.Successor. Number is the era of this replica's data, and 0 if it has none.
func (r *Replica) Era() process.Era {
	e := process.Era{Number: r.era}
	if c := r.Configuration(); c.Era > 1 {
		e.Voters = c.Voters
	}
	return e
}

// A Standing is a replica's relation to the latest Configuration that it knows.
type Standing byte

const (
	// Joining means that it has no state yet, and refuses clients.
	Joining Standing = iota + 1
	// Late means that it is a member, but its data are still those of an earlier era. Its clients' writes wait.
	Late
	// Serving means that it takes part.
	Serving
	// Leaving means that it was removed and refuses clients, but the members may still need its help.
	Leaving
	// Retired means that it was removed, a quorum of the members has gone on without it, and no client waits: its host
	// may stop. It learns that from the members, so their hosts must still exchange messages with it.
	Retired
)

// String returns the word for it.
func (s Standing) String() string {
	return [...]string{"unknown", "joining", "late", "serving", "leaving", "retired"}[s]
}

// Standing returns that of this replica. Status has it as the Role: "joining", "member" if it is serving,
// process.Regrouping if it is late or leaving, and process.Removed if it is retired.
func (r *Replica) Standing() Standing {
	switch latest := r.latestGroup(); {
	case r.era == 0:
		return Joining
	case latest.Has(r.cfg.Self) && r.late():
		return Late
	case latest.Has(r.cfg.Self):
		return Serving
	case latest.Count(r.begun) < latest.Quorum() || len(r.clients)+len(r.answers) > 0:
		return Leaving
	}
	return Retired
}

// Next returns the Configuration that a change transaction has put in force; nil if d is of another transaction, or
// drops it. The era of the Decision itself is d.ID.Era().
func (d *Decision) Next() *Configuration {
	if d.Case == nil {
		return nil
	}
	return d.Case.Transaction.Next
}

// Verify returns an error unless d belongs to the era of c, and a quorum of its voters signed it. v needs their keys.
func (c *Configuration) Verify(d *Decision, v process.Verifier) error {
	if d.ID.Era() != c.Era {
		return fmt.Errorf("transaction %v belongs to era %d, not to era %d", d.ID, d.ID.Era(), c.Era)
	}
	return d.Proves(c.Voters, v)
}

// Follow verifies the Decision that ended the era of c, and returns the next Configuration. So whoever trusts the
// founders can verify a Decision of any era.
func (c *Configuration) Follow(change *Decision, v process.Verifier) (Configuration, error) {
	if err := c.Verify(change, v); err != nil {
		return Configuration{}, err
	}
	if next := change.Next(); next != nil && next.Era == c.Era+1 {
		return *next, nil
	}
	return Configuration{}, errors.New("it is no change of the configuration")
}

// A Result is a transaction that has been finished at a replica. Its era is Decision.ID.Era().
type Result struct {
	Decision *Decision // its Case is nil if the transaction was dropped; it must not be changed
	Void     bool      // it was decided, but what it requires did not hold, so it changed nothing
	// Restored says that it comes from a snapshot, which does not record Void. An earlier incarnation reported it.
	Restored bool
}

// Finished returns the transactions, barriers included, that the last Step has finished, in that order. It allocates
// nothing, and the result is valid until the next Step. A Recover step reports those of its record again. A Result is
// final even before its record is durable. Transactions whose effects came in a state transfer are never reported.
func (r *Replica) Finished() []Result { return r.finished }

var _ process.Successor = (*Replica)(nil)
