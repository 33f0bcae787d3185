package overlay

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

const (
	// maxEntries bounds the address book. maxPerSubnet of them may be in one subnet, and as many unverified ones may
	// come from the peers of one subnet.
	maxEntries   = 1024
	maxPerSubnet = 64
	// An address that has never answered is dropped after maxFailures attempts. One that has answered must also have
	// been silent for maxSilence while others answered, so that neither a partition nor an outage empties the book.
	maxFailures = 4
	maxSilence  = 7 * 24 * time.Hour
	// gossipAge is how long after its last answer an address is passed on.
	gossipAge = time.Hour
	// The pause after a failed attempt doubles from minRetry to maxRetry, or to maxLonelyRetry without any peer.
	minRetry       = time.Second
	maxRetry       = 30 * time.Second
	maxLonelyRetry = 4 * time.Second
	// toldNames is the one subnet of all host names that peers tell, since any number of domains can lead to one host.
	toldNames = "(names)"
	// bookFormat is the version of the saved book.
	bookFormat = 1
)

// An entry is an address in the book. Its JSON form is a disk format.
type entry struct {
	Address  string    `json:"address"`
	Source   string    `json:"source,omitempty"`  // the host of the peer that told it; "": the operator did
	Answered time.Time `json:"answered,omitzero"` // when it last did; zero: it is unverified

	subnet, sourceSubnet string
	failures             int // in a row
	tried                time.Time
}

func (e *entry) verified() bool { return !e.Answered.IsZero() }

// due reports whether the pause after the last attempt is over.
func (e *entry) due(now time.Time, longest time.Duration) bool {
	pause := min(minRetry<<min(e.failures, 16), longest)
	return now.Sub(e.tried) >= pause || now.Before(e.tried)
}

// A book has the addresses of other nodes. What one subnet says, or what is said about one, fills only a small part of
// it, and never displaces an address that answers.
type book struct {
	entries  []*entry
	answered time.Time // the latest of all entries
	changed  bool      // an entry was added, verified or dropped since the last encode
}

func (b *book) find(address string) *entry {
	if i := slices.IndexFunc(b.entries, func(e *entry) bool { return e.Address == address }); i >= 0 {
		return b.entries[i]
	}
	return nil
}

func (b *book) remove(e *entry) {
	b.entries, b.changed = slices.DeleteFunc(b.entries, func(o *entry) bool { return o == e }), true
}

// add records an address that the peer at a host has told, or the operator if source is "". It returns the entry, or
// nil if the address is unacceptable or there is no room.
func (b *book) add(address, source string) *entry {
	address, err := ParseAddress(address)
	if err != nil || source != "" && !mayTell(source, reachOf(hostOf(address))) {
		return nil
	}
	if e := b.find(address); e != nil {
		return e
	}
	e := &entry{Address: address, Source: source, subnet: subnetOf(hostOf(address)), sourceSubnet: subnetOf(source)}
	if host := hostOf(address); source != "" && !ipOf(host).IsValid() && reachOf(host) == anywhere {
		e.subnet = toldNames
	}
	sameSource := func(o *entry) bool { return o.sourceSubnet == e.sourceSubnet && !o.verified() }
	sameSubnet := func(o *entry) bool { return o.subnet == e.subnet }
	if !b.makeRoom(maxPerSubnet, sameSource) || !b.makeRoom(maxPerSubnet, sameSubnet) ||
		!b.makeRoom(maxEntries, func(*entry) bool { return true }) {
		return nil
	}
	b.entries, b.changed = append(b.entries, e), true
	return e
}

// makeRoom reports whether fewer than limit entries are in a class, if necessary after dropping the one that has failed
// most often. A verified one must have failed maxFailures times.
func (b *book) makeRoom(limit int, in func(*entry) bool) bool {
	var worst *entry
	for _, e := range b.entries {
		if !in(e) {
			continue
		}
		limit--
		if e.Source != "" && (!e.verified() || e.failures >= maxFailures) &&
			(worst == nil || e.failures > worst.failures) {
			worst = e
		}
	}
	if limit <= 0 && worst != nil {
		b.remove(worst)
	}
	return limit > 0 || worst != nil
}

// succeeded records that a node of this network answers at an address.
func (b *book) succeeded(address string, now time.Time) {
	if e := b.find(address); e != nil {
		b.changed = b.changed || !e.verified()
		e.Answered, e.failures, b.answered = now, 0, now
	}
}

// failed records that none does, and drops the address if it is dead. The operator's addresses stay.
func (b *book) failed(address string) {
	e := b.find(address)
	if e == nil {
		return
	}
	if e.failures++; e.failures >= maxFailures && e.Source != "" && b.answered.Sub(e.Answered) > maxSilence {
		b.remove(e)
	}
}

// pick returns a copy of the entry to dial next, and records the attempt. load returns how many outbound peers are in a
// subnet, and skip excludes addresses. Half of the picks prefer verified addresses, so that a flood of dead ones only
// halves the rate of success.
func (b *book) pick(
	now time.Time, longest time.Duration, load func(subnet string) int, skip func(string) bool, random func(int) int,
) (entry, bool) {
	candidates := slices.DeleteFunc(slices.Clone(b.entries), func(e *entry) bool {
		return !e.due(now, longest) || skip(e.Address)
	})
	if random(2) == 0 && slices.ContainsFunc(candidates, (*entry).verified) {
		candidates = slices.DeleteFunc(candidates, func(e *entry) bool { return !e.verified() })
	}
	if len(candidates) == 0 {
		return entry{}, false
	}
	least := Slots
	for _, e := range candidates {
		least = min(least, load(e.subnet))
	}
	candidates = slices.DeleteFunc(candidates, func(e *entry) bool { return load(e.subnet) > least })
	e := candidates[random(len(candidates))]
	e.tried = now
	return *e, true
}

// live returns the addresses that are worth passing on. Dead ones are not, or gossip would keep them in all books.
func (b *book) live(now time.Time) (all []string) {
	for _, e := range b.entries {
		if e.verified() && e.failures == 0 && now.Sub(e.Answered) < gossipAge {
			all = append(all, e.Address)
		}
	}
	return all
}

// A savedBook is the content of BookFile.
type savedBook struct {
	Format  int      `json:"format"`
	Entries []*entry `json:"addresses"`
}

func (b *book) encode() ([]byte, error) {
	b.changed = false
	return json.MarshalIndent(savedBook{bookFormat, b.entries}, "", "  ")
}

// load adds the entries of a saved book, within the usual limits.
func (b *book) load(content []byte) error {
	var saved savedBook
	if err := json.Unmarshal(content, &saved); err != nil {
		return err
	}
	if saved.Format != bookFormat {
		return fmt.Errorf("the file has format %d, but this release reads only format %d", saved.Format, bookFormat)
	}
	for _, s := range saved.Entries {
		if s == nil {
			continue
		}
		if e := b.add(s.Address, s.Source); e != nil {
			e.Answered = s.Answered
		}
	}
	return nil
}
