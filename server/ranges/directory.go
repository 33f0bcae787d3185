package ranges

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"

	"althing/partition"
	"althing/process"
	"althing/server/kv"
)

const (
	// directoryFormat is the version of a directory's bytes.
	directoryFormat = 1
	// offsetFormat is that of a directory with a ClockOffset. Release 0.2 must refuse it: such a member would read at
	// revisions of the past, and drop the offset from the next directory that it writes.
	offsetFormat = 2
	// SequencerGroup is the number of the sequencer's group. Ranges have the numbers after it.
	SequencerGroup = kv.MetaGroup + 1
	// MaxRanges bounds the ranges: each has a database with files and buffers of its own at each of its members.
	MaxRanges = 256
	// MaxCopies bounds the replicas of a range.
	MaxCopies = 9
)

// Settings are what an operator chooses for a sharded cluster.
type Settings struct {
	Ranges     int     `json:"ranges"`     // ranges are split until there are so many, if they have keys
	Copies     int     `json:"copies"`     // replicas of each range, if there are so many members
	SplitBytes int64   `json:"splitBytes"` // a range of more is split
	SplitRate  float64 `json:"splitRate"`  // and one with more requests per second
	// Clock takes revisions from the members' clocks. It cannot be changed later.
	Clock bool `json:"clock,omitempty"`
	// ClockOffset is how many microseconds all members add to their clocks. It is set once, when a store whose
	// revision is ahead of the clock is divided.
	ClockOffset int64 `json:"clockOffset,omitempty"`
}

// DefaultSettings returns the settings for so many ranges.
func DefaultSettings(ranges int) Settings {
	p := partition.DefaultPolicy()
	return Settings{Ranges: ranges, Copies: 3, SplitBytes: int64(p.SplitBytes), SplitRate: p.SplitRate}
}

// minSplitBytes keeps a mistyped unit from making all the ranges there can be.
const minSplitBytes = 64 << 10

// Check returns what is wrong with the settings.
func (s *Settings) Check() error {
	switch {
	case s.Ranges < 1 || s.Ranges > MaxRanges:
		return fmt.Errorf("%d ranges: expected from 1 to %d", s.Ranges, MaxRanges)
	case s.Copies < 1 || s.Copies > MaxCopies:
		return fmt.Errorf("%d copies of a range: expected from 1 to %d", s.Copies, MaxCopies)
	case s.SplitBytes < minSplitBytes:
		return fmt.Errorf("ranges of %d bytes: expected at least 64KiB", s.SplitBytes)
	case !(s.SplitRate >= 1 && s.SplitRate <= 1e12):
		return fmt.Errorf("a split at %v requests per second: expected from 1 to 1e12", s.SplitRate)
	}
	return nil
}

// A Directory maps keys to groups and groups to members, and records the pending changes. It is immutable: changes are
// made to a Clone.
type Directory struct {
	Format  int    `json:"format"`
	Version uint64 `json:"version"`
	Settings
	// Groups are the sequencer, and then the ranges in the order of their keys.
	Groups []Range `json:"groups"`
	// Compacted is a revision at which all ranges are compacted.
	Compacted int64 `json:"compacted,omitempty"`

	Cuts     [][]byte     `json:"cuts,omitempty"`     // keys at which an operator wants a range to begin
	Pins     [][]byte     `json:"pins,omitempty"`     // prefixes that stay one range of their own
	Draining []process.ID `json:"draining,omitempty"` // members that are to have no replica
}

// A Range is one group in the directory.
type Range struct {
	Group uint32  `json:"group"`
	Span  kv.Span `json:"span"`
	Epoch uint64  `json:"epoch"` // see kv.RangeDescriptor

	Replicas []process.ID `json:"replicas"`          // that are to vote, ascending; see NodeOf
	Leaving  []process.ID `json:"leaving,omitempty"` // that may be in the group until the move is done
	Used     []process.ID `json:"used"`              // the last replica of each member that ever had one
	Leader   process.ID   `json:"leader"`            // the member that is to lead while it is healthy
	Moving   bool         `json:"moving,omitempty"`  // the group does not have Replicas yet
	Placed   bool         `json:"placed,omitempty"`  // an operator chose the members

	// SplitAt is the key at which the range is being split; the keys from there on go to the group SplitTo.
	SplitAt []byte `json:"splitAt,omitempty"`
	SplitTo uint32 `json:"splitTo,omitempty"`
}

// Encode returns the bytes of d.
func (d *Directory) Encode() []byte {
	b, err := json.Marshal(d)
	if err != nil {
		panic(err) // Check has refused what has no form
	}
	return b
}

// DecodeDirectory reads what Encode wrote.
func DecodeDirectory(b []byte) (*Directory, error) {
	d := new(Directory)
	err := json.Unmarshal(b, d)
	switch {
	case err != nil:
	case d.Format != directoryFormat && d.Format != offsetFormat:
		err = fmt.Errorf("it has format %d, and this release reads only up to %d", d.Format, offsetFormat)
	case len(d.Groups) < 2:
		err = errors.New("it has no range")
	default:
		return d, nil
	}
	return nil, fmt.Errorf("read the directory of the ranges: %w", err)
}

// Clone returns the next version of d, to be changed. Lists within a Range are replaced, not changed in place.
func (d *Directory) Clone() *Directory {
	c := *d
	c.Version++
	c.Groups, c.Cuts, c.Pins = slices.Clone(d.Groups), slices.Clone(d.Cuts), slices.Clone(d.Pins)
	c.Draining = slices.Clone(d.Draining)
	return &c
}

// WithKeys returns the ranges, in order.
func (d *Directory) WithKeys() []Range { return d.Groups[1:] }

func (d *Directory) index(key []byte) int {
	rs := d.WithKeys()
	return sort.Search(len(rs), func(i int) bool { return bytes.Compare(rs[i].Span.First, key) > 0 }) - 1
}

// Find returns the range of a key.
func (d *Directory) Find(key []byte) *Range { return &d.WithKeys()[d.index(key)] }

// Overlapping returns the ranges that have keys of a span, in order.
func (d *Directory) Overlapping(s kv.Span) []Range {
	rs := d.WithKeys()[d.index(s.First):]
	n := 0
	for n < len(rs) && rs[n].Span.Overlaps(s) {
		n++
	}
	return rs[:n]
}

// Hull returns the keys of all ranges that have keys of a span that is not empty.
func (d *Directory) Hull(s kv.Span) kv.Span { return hull(d.Overlapping(s)) }

func hull(rs []Range) kv.Span {
	s := rs[len(rs)-1].Span
	s.First = rs[0].Span.First
	return s
}

// Group returns a group by its number; nil if there is none.
func (d *Directory) Group(number uint32) *Range {
	if i := slices.IndexFunc(d.Groups, func(r Range) bool { return r.Group == number }); i >= 0 {
		return &d.Groups[i]
	}
	return nil
}

// Pinned reports whether a range has keys of a pinned prefix only.
func (d *Directory) Pinned(r *Range) bool {
	return !r.Span.Empty() && slices.ContainsFunc(d.Pins, func(p []byte) bool { return PrefixSpan(p).Covers(r.Span) })
}

// PrefixSpan returns the keys that begin with a prefix.
func PrefixSpan(prefix []byte) kv.Span {
	end := bytes.Clone(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) == 0 {
		return kv.Span{First: prefix, Open: true}
	}
	end[len(end)-1]++
	return kv.Span{First: prefix, End: end}
}

// Nodes returns the members that are to have the range, ascending.
func (r *Range) Nodes() []process.ID {
	nodes := make([]process.ID, len(r.Replicas))
	for i, id := range r.Replicas {
		nodes[i] = NodeOf(id)
	}
	slices.Sort(nodes)
	return nodes
}

// On returns the replica that a member has to run; 0: none.
func (r *Range) On(node process.ID) process.ID {
	return max(replicaOn(r.Replicas, node), replicaOn(r.Leaving, node))
}

// Retired reports whether a replica was in the group, and never will be again.
func (r *Range) Retired(id process.ID) bool {
	return id <= replicaOn(r.Used, NodeOf(id)) && r.On(NodeOf(id)) != id
}

func replicaOn(ids []process.ID, node process.ID) process.ID {
	if i := slices.IndexFunc(ids, func(id process.ID) bool { return NodeOf(id) == node }); i >= 0 {
		return ids[i]
	}
	return 0
}

// Shard returns the command that shards a store over some members. An empty store gets all its ranges immediately, with
// equal shares of the keys that start with a lowercase letter. Any other store becomes one range, which is then split
// according to its keys.
//
// Every group starts on all members, and Balance then shrinks it to Settings.Copies. A member that lags receives a
// snapshot of the meta group instead of this command, and makes no stores. A group that started only on such members
// would never get its keys, which the meta group has dropped.
func Shard(s Settings, members []process.ID, empty bool) (*kv.Split, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	members = usable(members)
	if len(members) == 0 {
		return nil, fmt.Errorf("only the first %d members that a cluster ever had can have ranges", MaxNode)
	}
	spans := []kv.Span{{}, kv.AllKeys}
	for i := 1; empty && i < s.Ranges; i++ {
		const letters = 26
		at := i * letters * letters / s.Ranges
		key := []byte{'a' + byte(at/letters), 'a' + byte(at%letters)}
		if s.Ranges <= letters {
			key = key[:1]
		}
		spans[i].End, spans[i].Open = key, false
		spans = append(spans, kv.Span{First: key, Open: true})
	}
	d := &Directory{Format: directoryFormat, Version: 1, Settings: s}
	if s.ClockOffset != 0 {
		d.Format = offsetFormat
	}
	c := &kv.Split{Epoch: 1}
	for i, span := range spans {
		r := Range{Group: SequencerGroup + uint32(i), Span: span, Epoch: 1, Leader: members[i%len(members)]}
		r.Replicas = slices.Sorted(slices.Values(members))
		r.Used = r.Replicas
		d.Groups = append(d.Groups, r)
		c.Children = append(c.Children, kv.Child{Group: r.Group, Span: span, Voters: r.Replicas})
	}
	if len(spans) == 2 { // see spreadLeaders
		d.Groups[0].Leader = d.Groups[1].Leader
	}
	c.Directory = d.Encode()
	return c, nil
}

// usable returns the members whose number fits into that of a replica.
func usable(members []process.ID) []process.ID {
	return slices.DeleteFunc(slices.Clone(members), func(id process.ID) bool { return id > MaxNode })
}
