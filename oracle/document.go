package oracle

import (
	"errors"
	"fmt"
	"time"
)

// Format is the version of a Document and of a Conflict.
const Format = 1

// A Document is a report for readers: all of its values, or some of them with their paths to the signed root.
type Document struct {
	Format     int         `json:"format"`
	Network    Hash        `json:"network"`
	Round      uint64      `json:"round"`
	Time       time.Time   `json:"time"`  // the round, for people
	Count      uint64      `json:"count"` // of values in the whole report
	Values     []Included  `json:"values"`
	Signatures []Signature `json:"signatures"`
}

// An Included is an entry with its place in the report. Index and Path are left out if all entries are there.
type Included struct {
	Entry
	Index uint64 `json:"index,omitempty"`
	Path  []Hash `json:"path,omitempty"`
}

// Document returns a whole report as a document.
func (n *Network) Document(r *Report) *Document {
	d := &Document{Format: Format, Network: n.id, Round: r.Round, Time: Time(r.Round), Count: uint64(len(r.Entries)),
		Values: make([]Included, len(r.Entries)), Signatures: r.Signatures}
	for i, e := range r.Entries {
		d.Values[i].Entry = e
	}
	return d
}

func (d *Document) whole() bool { return uint64(len(d.Values)) == d.Count }

// tree returns that of a whole document.
func (d *Document) tree() tree {
	entries := make([]Entry, len(d.Values))
	for i, v := range d.Values {
		entries[i] = v.Entry
	}
	return grow(entries)
}

// placed returns the values that are kept, with their paths.
func (d *Document) placed(keep func(feed string) bool) (values []Included) {
	var t tree
	if d.whole() {
		t = d.tree()
	}
	for i, v := range d.Values {
		if !keep(v.Feed) {
			continue
		}
		if t != nil {
			v.Index, v.Path = uint64(i), t.path(i)
		}
		values = append(values, v)
	}
	return values
}

// Only returns a document with some of the values, which can be verified without the others.
func (d *Document) Only(keep func(feed string) bool) *Document {
	part := *d
	if values := d.placed(keep); len(values) < len(d.Values) {
		part.Values = values
	}
	return &part
}

// Split returns a document for each value, by the name of its feed.
func (d *Document) Split() map[string]*Document {
	parts := make(map[string]*Document, len(d.Values))
	for _, v := range d.placed(func(string) bool { return true }) {
		part := *d
		part.Values = []Included{v}
		parts[v.Feed] = &part
	}
	return parts
}

// Verify returns nil if a quorum of the operators has signed all values of the document for its round. Signatures do
// not expire: the caller decides whether Time is recent enough.
func (n *Network) Verify(d *Document) error {
	if err := n.owns(d.Format, d.Network); err != nil {
		return err
	}
	if _, offset := d.Time.Zone(); offset != 0 || !d.Time.Equal(Time(d.Round)) { // JSON cannot write every zone back
		return fmt.Errorf("its time is not that of its round in UTC, %s", Time(d.Round).Format(time.RFC3339Nano))
	}
	root, err := d.root()
	if err != nil {
		return err
	}
	return n.certified(Head{d.Round, d.Count, root}, d.Signatures)
}

func (n *Network) owns(format int, network Hash) error {
	switch {
	case format != Format:
		return fmt.Errorf("it has format %d, and this release reads format %d", format, Format)
	case network != n.id:
		return ErrOtherNetwork
	}
	return nil
}

// root returns the one root to which all values lead.
func (d *Document) root() (root Hash, err error) {
	if len(d.Values) == 0 {
		return root, errors.New("it has no values")
	}
	for i, v := range d.Values {
		if !v.valid() {
			return root, fmt.Errorf("value %d is too long, or has control characters", i+1)
		}
	}
	if d.whole() {
		return d.tree().root(), nil
	}
	for i, v := range d.Values {
		top, ok := climb(leaf(v.Entry), v.Index, d.Count, v.Path)
		if !ok || i > 0 && top != root {
			return root, fmt.Errorf("the path of %s does not fit the report", v.Feed)
		}
		root = top
	}
	return root, nil
}

// A Conflict proves that an operator lied: it signed two different reports for one round.
type Conflict struct {
	Format     int       `json:"format"`
	Network    Hash      `json:"network"`
	Operator   int       `json:"operator"`
	Heads      [2]Head   `json:"heads"`
	Signatures [2][]byte `json:"signatures"`
}

// VerifyConflict returns nil if c proves that its operator lied.
func (n *Network) VerifyConflict(c *Conflict) error {
	if err := n.owns(c.Format, c.Network); err != nil {
		return err
	}
	if c.Heads[0].Round != c.Heads[1].Round || c.Heads[0] == c.Heads[1] {
		return errors.New("its reports are not two different ones of one round")
	}
	for i, h := range c.Heads {
		if !n.Signed(h.Digest(), Signature{c.Operator, c.Signatures[i]}) {
			return fmt.Errorf("operator %d has not signed report %d", c.Operator, i+1)
		}
	}
	return nil
}
