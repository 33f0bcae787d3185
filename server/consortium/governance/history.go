package governance

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
)

var (
	// ErrUnknownKeys says that the trusted keys are not those of the members of any era in a history.
	ErrUnknownKeys = errors.New("the trusted keys are not those of any era")
	// ErrSuperseded says that a proof is of an era before that of the trusted keys. The members of that time
	// may have left, and cannot vouch for the present.
	ErrSuperseded = errors.New("the proof is signed by members of an era before that of the trusted keys")
)

// A Context is what all signatures of a consortium's store are bound to.
type Context struct {
	Cluster uint64
	Group   uint32
}

// Verify returns an error unless a quorum of the members of an era has signed a decision of that era.
func (c Context) Verify(d *pnyx.Decision, era uint64, g Members) error {
	keys := make(map[process.ID]signing.Public)
	for _, m := range g {
		keys[m.Replica] = m.Key
	}
	ring, err := signing.NewKeyring(nil, keys, c.Cluster, pnyx.Protocol.Name, c.Group)
	if err != nil {
		return err
	}
	return (&pnyx.Configuration{Era: era, Voters: g.Voters()}).Verify(d, ring)
}

// DecodeDecision reads an encoded pnyx.Decision.
func DecodeDecision(b []byte) (*pnyx.Decision, error) {
	m, err := pnyx.Decode(b)
	if d, ok := m.(*pnyx.Decision); ok && err == nil {
		return d, nil
	}
	return nil, errors.New("it is no decision")
}

// A History is the hash chain of a consortium's changes. Nothing in it is trusted until Trust has verified it.
type History struct {
	Context
	decisions []*pnyx.Decision // that ended eras 1, 2 and so on
	documents []*Document      // of eras 2, 3 and so on
}

// ParseHistory reads the decisions that ended eras 1, 2 and so on, and checks that they form a chain.
func ParseHistory(c Context, changes [][]byte) (*History, error) {
	h := &History{Context: c}
	for i, b := range changes {
		if err := h.extend(b); err != nil {
			return nil, fmt.Errorf("change %d of the history is invalid: %w", i+1, err)
		}
	}
	return h, nil
}

func (h *History) extend(change []byte) error {
	decision, err := DecodeDecision(change)
	if err != nil {
		return err
	}
	if decision.Next() == nil {
		return errors.New("it changes no configuration")
	}
	d, err := Open(decision.Next())
	if err != nil {
		return err
	}
	if d.Cluster != h.Cluster {
		return errors.New("it belongs to another cluster")
	}
	n := len(h.documents)
	if d.Era != uint64(n)+2 || n > 0 && (!bytes.Equal(d.Parent, h.documents[n-1].Digest()) ||
		!bytes.Equal(d.Previous.append(nil), h.documents[n-1].Members.append(nil))) {
		return errors.New("it does not follow the one before")
	}
	h.decisions, h.documents = append(h.decisions, decision), append(h.documents, d)
	return nil
}

// Members returns those of an era; nil if the history does not have it.
func (h *History) Members(era uint64) Members {
	switch {
	case era == 0 || len(h.documents) == 0 || era > uint64(len(h.documents))+1:
		return nil
	case era == 1:
		return h.documents[0].Previous
	}
	return h.documents[era-2].Members
}

// Are reports whether the members have exactly these names and keys.
func (g Members) Are(keys map[string]signing.Public) bool {
	return len(g) == len(keys) && !slices.ContainsFunc(g, func(m Member) bool {
		k, ok := keys[m.Name]
		return !ok || k != m.Key
	})
}

// Trust returns the members of an era, if the history links them to the trusted keys of all members of any era. If
// current is set, that must not be a later one. Later keys show only who the members were: a quorum of those can still
// sign anything for their era, even after they have left.
func (h *History) Trust(era uint64, keys map[string]signing.Public, current bool) (Members, error) {
	if h.Members(era) == nil {
		return nil, fmt.Errorf("the history ends before era %d", era)
	}
	for known := era; known > 0; known-- {
		if h.Members(known).Are(keys) {
			return h.Members(era), h.forward(known, era)
		}
	}
	for known := era + 1; h.Members(known) != nil; known++ {
		if !h.Members(known).Are(keys) {
			continue
		}
		if current {
			return nil, ErrSuperseded
		}
		return h.Members(era), h.backward(known)
	}
	return nil, ErrUnknownKeys
}

// forward verifies that a quorum of each era from one on has decided the next, up to another.
func (h *History) forward(from, to uint64) error {
	for era := from; era < to; era++ {
		if err := h.Verify(h.decisions[era-1], era, h.Members(era)); err != nil {
			return fmt.Errorf("the change that ended era %d is not proved: %w", era, err)
		}
	}
	return nil
}

// backward verifies that f+1 members of an era have signed its document. One of them is honest, so the document names
// the true members before it, and the hash chain vouches for all earlier ones.
func (h *History) backward(era uint64) error {
	if err := h.forward(era-1, era); err != nil {
		return err
	}
	trusted, witnesses := h.Members(era), 0
	_, signers := h.decisions[era-2].Signers()
	for _, m := range h.Members(era - 1) {
		if slices.Contains(signers, m.Replica) && trusted.HasKey(m.Key) {
			witnesses++
		}
	}
	if witnesses <= trusted.Faults() {
		return fmt.Errorf("%d of the trusted members have signed the change to era %d, and %d must", witnesses, era,
			trusted.Faults()+1)
	}
	return nil
}
