// Package tally has a process.Keeper that is small enough to read in a minute, and broken
// variants of it, to test hosts with.
//
// Each replica counts for itself. "inc KEY" adds one to a record and answers with its value,
// "sum" reads all records and answers with their sum, and "clear" erases them. The messages
// in its log count, too: their number must always be the sum of the records.
package tally

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"althing/process"
)

// A Bug is a rule that a variant breaks.
type Bug uint8

const (
	NoBug        Bug = iota // the protocol as it should be
	WritesOther             // it writes a record that it did not need
	NeedsByState            // what it needs depends on what it did before
	NeedsTwice              // it needs a record twice
	WritesApart             // the record is written by another save than the message
)

// Protocol returns the protocol with one bug.
func Protocol(bug Bug) process.Protocol {
	return process.Protocol{
		Name:   "tally",
		New:    func(c process.Config) process.Process { return &Tally{self: c.Self, bug: bug} },
		Decode: decode,
		Facts:  process.Facts{Faults: process.Crash, Order: process.Eventual},
	}
}

// A Tally is one replica.
type Tally struct {
	self  process.ID
	bug   Bug
	Total uint64 // as the log has it
	saved uint64
	sum   uint64 // of the scan under way
	asked []process.Request
	waits []answer
}

// An answer waits until its save is durable.
type answer struct {
	req   process.Request
	after uint64
	data  string
}

// A Note is the only message and record: so many were counted.
type Note struct{ Total, Saved uint64 }

func (*Note) Kind() string { return "Note" }

func (n *Note) AppendBinary(b []byte) ([]byte, error) {
	return binary.AppendUvarint(binary.AppendUvarint(b, n.Total), n.Saved), nil
}

func decode(b []byte) (process.Msg, error) {
	n := &Note{}
	for _, x := range []*uint64{&n.Total, &n.Saved} {
		v, w := binary.Uvarint(b)
		if w <= 0 {
			return nil, errors.New("not a note")
		}
		*x, b = v, b[w:]
	}
	if len(b) > 0 {
		return nil, errors.New("not a note")
	}
	return n, nil
}

func (t *Tally) Needs(in *process.Input, keys []string) []string {
	seen := map[string]bool{}
	for _, q := range in.Reqs {
		if verb, key, _ := strings.Cut(string(q.Cmd), " "); verb == "inc" && !seen[key] {
			seen[key] = true
			keys = append(keys, key)
			if t.bug == NeedsTwice {
				keys = append(keys, key)
			}
		}
	}
	if t.bug == NeedsByState && in.Kind == process.Submit {
		keys = append(keys, "?"+strconv.FormatUint(t.Total, 10))
	}
	return keys
}

func (t *Tally) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Recover:
		n := in.Msg.(*Note)
		t.Total, t.saved = n.Total, n.Saved
	case process.Submit:
		t.submit(&in, out)
	case process.Receive:
		n := in.Msg.(*Note)
		for len(t.waits) > 0 && t.waits[0].after <= n.Saved {
			out.Reply(t.waits[0].req, []byte(t.waits[0].data))
			t.waits = t.waits[1:]
		}
	case process.Scanned:
		for _, r := range in.Records {
			t.sum += binary.LittleEndian.Uint64(r.Value)
		}
		if in.Range.From < in.Range.To {
			out.Scan(*in.Range)
			return
		}
		out.Reply(t.asked[0], strconv.AppendUint(nil, t.sum, 10))
		if t.sum, t.asked = 0, t.asked[1:]; len(t.asked) > 0 {
			out.Scan(all)
		}
	}
}

// all has room for two records.
var all = process.Range{From: "", To: "~", Bytes: 20}

func (t *Tally) submit(in *process.Input, out *process.Output) {
	values := map[string][]byte{}
	for _, r := range in.Records {
		values[r.Key] = r.Value
	}
	for _, q := range in.Reqs {
		verb, key, _ := strings.Cut(string(q.Cmd), " ")
		switch verb {
		case "sum":
			if t.asked = append(t.asked[:len(t.asked):len(t.asked)], q); len(t.asked) == 1 {
				out.Scan(all)
			}
		case "clear":
			t.Total, t.saved = 0, t.saved+1
			out.Erase(&Note{0, t.saved}, all)
			clear(values)
		case "inc":
			n := uint64(1)
			if v := values[key]; len(v) > 0 {
				n += binary.LittleEndian.Uint64(v)
			}
			values[key] = binary.LittleEndian.AppendUint64(nil, n)
			t.Total, t.saved = t.Total+1, t.saved+1
			if t.bug == WritesOther {
				key += "?"
			}
			m := &Note{t.Total, t.saved}
			if t.bug == WritesApart {
				out.Save(m)
			}
			out.Write(m, []process.Record{{Key: key, Value: values[key]}})
			t.waits = append(t.waits[:len(t.waits):len(t.waits)], answer{q, t.saved, strconv.FormatUint(n, 10)})
			out.Send(t.self, m)
		default:
			out.Refuse([]process.Request{q}, process.Invalid, 0)
		}
	}
}

func (t *Tally) Status() process.Status { return process.Status{Role: "tally", Last: t.saved} }

func (t *Tally) Progress(b []process.Progress) []process.Progress { return b }

func (t *Tally) Clone() process.Process {
	c := *t
	return &c
}

func (t *Tally) AppendState(b []byte) []byte {
	for _, n := range []uint64{t.Total, t.saved, t.sum, uint64(len(t.asked)), uint64(len(t.waits))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, a := range t.waits {
		b = append(append(b, a.req.Cmd...), a.data...)
	}
	return b
}
