package consortium

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
)

// A view is the store's configuration, for other goroutines than its event loop. It is never changed.
type view struct {
	era      uint64 // the latest that is known to be decided; 0: none yet
	passed   uint64 // that of this member's data
	standing pnyx.Standing
	voters   []process.ID
	chain    []*governance.Document // of the eras from 2 on
	// outdated is closed when there is a newer view.
	outdated chan struct{}
}

// admittedAs returns the name under which a change has admitted a replica; "" if none has.
func (v *view) admittedAs(id process.ID) string {
	for _, d := range v.chain {
		if joined, _ := d.Difference(); joined != nil && joined.Replica == id {
			return joined.Name
		}
	}
	return ""
}

// stepped follows the store on its event loop.
func (m *Mode) stepped(p process.Process, effects []process.Effect) {
	r := pnyx.ReplicaOf(p)
	m.recorder.stepped(r, effects)
	old, c := m.view.Load(), r.Configuration()
	if c.Era == old.era && r.Era().Number == old.passed && r.Standing() == old.standing {
		return
	}
	v := &view{era: c.Era, passed: r.Era().Number, standing: r.Standing(), voters: c.Voters,
		chain: slices.Clip(old.chain), outdated: make(chan struct{})}
	for _, c := range r.Configurations() {
		if c.Era < uint64(len(v.chain))+2 {
			continue
		}
		d, err := governance.Open(&c)
		if err != nil { // A quorum has approved it, so only a later release can have written it.
			panic(fmt.Errorf("read the configuration of era %d: %w; upgrade this member", c.Era, err))
		}
		for _, member := range slices.Concat(d.Previous, d.Members) {
			m.storeKeys.learn(member.Replica, member.Key, true)
		}
		v.chain = append(v.chain, d)
	}
	m.view.Store(v)
	close(old.outdated)
}

// documents returns those of all eras after the first, or that of the first alone. The member must have a state.
func (m *Mode) documents(v *view) []*governance.Document {
	if v.era > 1 {
		return v.chain
	}
	return []*governance.Document{m.foundingDocument(v.voters)}
}

// foundingDocument describes era 1. A founder without a trusted name has the one from the member list, which is good
// enough only for a receipt: see requireDocument.
func (m *Mode) foundingDocument(voters []process.ID) *governance.Document {
	h := m.Host
	keys, listed := h.Self.Identity().Keys, h.Names()
	ids := make(map[process.ID]uint64)
	for _, r := range h.Store.Members() {
		ids[process.ID(r.Replica)] = r.ID
	}
	var founders governance.Members
	for _, id := range voters {
		founders = append(founders, governance.Member{Name: cmp.Or(m.names[id], listed[id]),
			Number: m.founding.numbers[id], Replica: id, ID: ids[id], Key: keys[id]})
	}
	d := governance.Founding(h.Self.Cluster(), founders, m.founding.policies)
	d.LastNumber = max(d.LastNumber, m.founding.lastNumber)
	return d
}

// membersOf returns the members of an era; nil if this member does not know them.
func (m *Mode) membersOf(era uint64) governance.Members {
	switch v := m.view.Load(); {
	case era > v.era:
		return nil
	case v.era == 1:
		return m.foundingDocument(v.voters).Members
	case era == 1:
		return v.chain[0].Previous
	default:
		return v.chain[era-2].Members
	}
}

// storeKeys keeps the store's keyring up to date.
type storeKeys struct {
	mu      sync.Mutex
	ring    *signing.Keyring
	known   map[process.ID]signing.Public
	decided map[process.ID]bool // The key is from a configuration, and final.
}

func newStoreKeys(ring *signing.Keyring, known map[process.ID]signing.Public) *storeKeys {
	return &storeKeys{ring: ring, known: maps.Clone(known), decided: make(map[process.ID]bool)}
}

// of returns the key of a present or former member.
func (s *storeKeys) of(id process.ID) (signing.Public, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k, ok := s.known[id]
	return k, ok
}

func (s *storeKeys) learn(id process.ID, k signing.Public, decided bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.decided[id] {
		return
	}
	// Both the log and the approving members have checked that the key is valid.
	if s.decided[id] = decided; s.known[id] != k && s.ring.Learn(id, k) == nil {
		s.known[id] = k
	}
}

// RefreshMembers also gives the store the keys that the log has learned. A member that has missed changes needs them to
// verify the messages that bring it up to date.
func (m *Mode) RefreshMembers() {
	m.Mode.RefreshMembers()
	if m.storeKeys == nil {
		return
	}
	for id, k := range m.Host.Self.Identity().Keys {
		m.storeKeys.learn(id, k, false)
	}
}
