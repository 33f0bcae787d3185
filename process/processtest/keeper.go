package processtest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"althing/process"
	"althing/process/memrecords"
)

// keeps is the disk of a Keeper but for its log, and the inputs that wait for records.
type keeps struct {
	now, durable memrecords.Records
	waits        []waiting // in the order in which they came
}

type waiting struct {
	in   process.Input
	keys []string
}

func newKeeps() keeps { return keeps{now: memrecords.Records{}, durable: memrecords.Records{}} }

// settle makes the changes of saves durable.
func (k *keeps) settle(all []saved) {
	for i := range all {
		k.durable.Write(all[i].records)
		k.durable.Erase(all[i].erase)
	}
}

// crash leaves what is durable, and these saves.
func (k *keeps) crash(more []saved) {
	k.settle(more)
	k.now, k.waits = maps.Clone(k.durable), nil
}

// needs puts the input aside if it needs records, and reports whether it did.
func (r *replica) needs(in *process.Input) (wait bool, err error) {
	k, ok := r.proc.(process.Keeper)
	if !ok {
		return false, nil
	}
	keys := k.Needs(in, nil)
	if len(keys) == 0 {
		return false, nil
	}
	if in.Kind != process.Submit && in.Kind != process.Receive {
		return false, fmt.Errorf("%v needs the records %q", in.Kind, keys)
	}
	if once := slices.Compact(slices.Sorted(slices.Values(keys))); len(once) < len(keys) {
		return false, fmt.Errorf("%v needs a record twice: %q", in.Kind, keys)
	}
	r.keeps.waits = append(r.keeps.waits, waiting{*in, keys})
	return true, nil
}

// fetch steps r with any input that may be next.
func (g *group) fetch(r *replica) error {
	n := memrecords.Turn(g.rng.IntN(len(r.keeps.waits)), func(i int) []string { return r.keeps.waits[i].keys })
	x := r.keeps.waits[n]
	r.keeps.waits = slices.Delete(r.keeps.waits, n, n+1)
	if x.in.Kind == process.Scanned {
		return g.take(r, x.in)
	}
	if now := r.proc.(process.Keeper).Needs(&x.in, nil); !slices.Equal(now, x.keys) {
		return fmt.Errorf("%v needs %q, and needed %q when it arrived", x.in.Kind, now, x.keys)
	}
	x.in.Records = r.keeps.now.Read(x.keys)
	was := make([][]byte, len(x.keys))
	for i := range was {
		was[i] = slices.Clone(x.in.Records[i].Value)
	}
	err := g.take(r, x.in)
	for i := range was {
		if !bytes.Equal(was[i], x.in.Records[i].Value) {
			return fmt.Errorf("%v changed the bytes of record %q", x.in.Kind, x.keys[i])
		}
	}
	return err
}

// keep carries out the effects that only Keepers have.
func (g *group) keep(r *replica, in *process.Input, e *process.Effect) error {
	if _, ok := r.proc.(process.Keeper); !ok {
		return fmt.Errorf("%v from a process that is no Keeper", e.Kind)
	}
	if e.Kind == process.Scan {
		found, rest := r.keeps.now.Scan(*e.Range)
		next := process.Input{Kind: process.Scanned, Records: found, Range: &rest}
		r.keeps.waits = append(r.keeps.waits, waiting{in: next})
		return nil
	}
	if key, found := memrecords.Unneeded(in, e.Records); found {
		return fmt.Errorf("record %q is written, but the input did not need it", key)
	}
	was, err := g.codec(e.Msg)
	if err != nil {
		return err
	}
	r.saved = append(r.saved, saved{msg: e.Msg, was: was, records: e.Records, erase: e.Range})
	r.keeps.now.Write(e.Records)
	r.keeps.now.Erase(e.Range)
	return nil
}
