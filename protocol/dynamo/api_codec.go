package dynamo

import (
	"errors"
	"slices"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
)

// tagCommand is the first byte of a Command; a text begins with a letter.
const tagCommand = 0

// The flags of a Command and of an Answer. One without flagExtended has the encoding of earlier releases.
const (
	flagBack        = 1 // of a Command
	flagFound       = 1 // of an Answer
	flagExtended    = 2
	flagUnconfirmed = 4 // of a Command
)

var (
	errCommand = errors.New("dynamo: not a command")
	errAnswer  = errors.New("dynamo: not an answer")
)

// AppendBinary implements encoding.BinaryAppender.
func (c *Command) AppendBinary(b []byte) ([]byte, error) {
	extended := c.Deadline != 0 || c.Now != 0 || c.View.Partial || len(c.Batch) > 0 || c.Recheck != ""
	b = append(b, tagCommand,
		wire.Flag(c.Back, flagBack)|wire.Flag(extended, flagExtended)|wire.Flag(c.Unconfirmed, flagUnconfirmed))
	b = wire.AppendStrings(b, []string{c.Verb, c.Quorums, c.Key, c.Token})
	if b = appendChanges(wire.AppendBytes(b, c.Value), c.Changes); !extended {
		return b, nil
	}
	b = wire.AppendString(c.View.append(b), c.Recheck)
	b = wire.AppendUints(b, uint64(c.Deadline), uint64(c.Now), uint64(len(c.Batch)))
	for i := range c.Batch {
		s := &c.Batch[i]
		b = s.View.append(append(appendChanges(b, s.Changes), wire.Flag(s.Back, flagBack)))
	}
	return b, nil
}

// UnmarshalBinary reads what AppendBinary wrote. The command shares b.
func (c *Command) UnmarshalBinary(b []byte) error {
	d := &wire.Decoder{B: b}
	d.Require(d.Byte() == tagCommand)
	flags := d.Flags(flagBack | flagExtended | flagUnconfirmed)
	*c = Command{Back: flags&flagBack != 0, Unconfirmed: flags&flagUnconfirmed != 0}
	if d.Require(d.Count(1) == 4); d.Bad {
		return errCommand
	}
	verb, quorums, key, token := d.Bytes(), d.Bytes(), d.Bytes(), d.Bytes()
	words := string(verb) + string(quorums) + string(key) + string(token) // one allocation
	c.Verb, words = words[:len(verb)], words[len(verb):]
	c.Quorums, words = words[:len(quorums)], words[len(quorums):]
	c.Key, c.Token = words[:len(key)], words[len(key):]
	c.Value, c.Changes = d.Bytes(), decodeChanges(d)
	if flags&flagExtended != 0 {
		c.View, c.Recheck, c.Deadline, c.Now = decodeView(d), string(d.Bytes()), Instant(d.Uint()), Instant(d.Uint())
		for range d.Count(3) {
			c.Batch = append(c.Batch, Step{decodeChanges(d), d.Flags(flagBack) != 0, decodeView(d)})
		}
	}
	if !d.Done() {
		return errCommand
	}
	return nil
}

func appendChanges(b []byte, changes []Change) []byte {
	b = wire.AppendUints(b, uint64(len(changes)))
	for i := range changes {
		x := &changes[i]
		b = wire.AppendBytes(append(wire.AppendStrings(b, x.Path), byte(x.Do)), x.Value)
	}
	return b
}

func decodeChanges(d *wire.Decoder) (changes []Change) {
	for range d.Count(3) {
		changes = append(changes, Change{d.Strings(), Action(d.Byte()), d.Bytes()})
	}
	return changes
}

func (v *View) append(b []byte) []byte {
	if !v.Partial {
		return append(b, 0)
	}
	return wire.AppendStrings(append(b, 1), v.Names)
}

func decodeView(d *wire.Decoder) View {
	if d.Flags(1) == 0 {
		return View{}
	}
	return View{true, d.Strings()}
}

// AppendBinary implements encoding.BinaryAppender.
func (a *Answer) AppendBinary(b []byte) ([]byte, error) {
	extended := a.Deadline != 0 || len(a.Results) > 0 ||
		slices.ContainsFunc(a.Values, func(v Shown) bool { return v.Deadline != 0 })
	b = append(wire.AppendString(b, a.Token), wire.Flag(a.Found, flagFound)|wire.Flag(extended, flagExtended))
	b = wire.AppendUints(b, uint64(len(a.Values)))
	for i := range a.Values {
		v := &a.Values[i]
		b = wire.AppendUints(wire.AppendBytes(b, v.Value), v.Dot.Actor, v.Dot.Seq, uint64(v.At))
	}
	if b = wire.AppendUints(appendFields(b, a.Fields), uint64(a.Changed)); !extended {
		return b, nil
	}
	for i := range a.Values {
		b = wire.AppendUints(b, uint64(a.Values[i].Deadline))
	}
	b = wire.AppendUints(b, uint64(a.Deadline), uint64(len(a.Results)))
	for i := range a.Results {
		r := &a.Results[i]
		b = wire.AppendUints(appendFields(b, r.Fields), uint64(r.Changed), uint64(r.Deadline))
		b = wire.AppendString(b, r.Refusal)
	}
	return b, nil
}

// UnmarshalBinary reads what AppendBinary wrote. The answer shares b.
func (a *Answer) UnmarshalBinary(b []byte) error {
	d := &wire.Decoder{B: b}
	token, flags := string(d.Bytes()), d.Flags(flagFound|flagExtended)
	*a = Answer{Token: token, Found: flags&flagFound != 0}
	for range d.Count(4) {
		a.Values = append(a.Values,
			Shown{Value: d.Bytes(), Dot: clock.Dot{Actor: d.Uint(), Seq: d.Uint()}, At: clock.Hybrid(d.Uint())})
	}
	a.Fields, a.Changed = decodeFields(d), int(d.Uint())
	if flags&flagExtended != 0 {
		for i := range a.Values {
			a.Values[i].Deadline = Instant(d.Uint())
		}
		a.Deadline = Instant(d.Uint())
		for range d.Count(4) {
			r := Answer{Fields: decodeFields(d), Changed: int(d.Uint()), Deadline: Instant(d.Uint())}
			a.Results = append(a.Results, Result{r, string(d.Bytes())})
		}
	}
	if !d.Done() {
		return errAnswer
	}
	return nil
}

func appendFields(b []byte, fields []Field) []byte {
	b = wire.AppendUints(b, uint64(len(fields)))
	for i := range fields {
		f := &fields[i]
		b = wire.AppendUints(append(wire.AppendStrings(b, f.Path), byte(f.Kind)), uint64(len(f.Values)))
		for _, v := range f.Values {
			b = wire.AppendBytes(b, v)
		}
	}
	return b
}

func decodeFields(d *wire.Decoder) (fields []Field) {
	for range d.Count(3) {
		f := Field{Path: d.Strings(), Kind: crdt.Kind(d.Byte())}
		for range d.Count(1) {
			f.Values = append(f.Values, d.Bytes())
		}
		fields = append(fields, f)
	}
	return fields
}
