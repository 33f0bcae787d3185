package world

import (
	"slices"

	"althing/process"
	"althing/process/memrecords"
	"althing/trace"
)

// A fetch is an input that waits until its records have been read.
type fetch struct {
	in    process.Input
	image *Machine
	keys  []string
}

// needs puts the input aside if it needs records, and reports whether it did.
func (w *World) needs(r *replica, image *Machine) bool {
	k, ok := r.proc.(process.Keeper)
	if !ok || w.in.Kind == process.Start {
		return false
	}
	keys := k.Needs(&w.in, nil)
	if len(keys) == 0 {
		return false
	}
	r.fetches = append(r.fetches, fetch{w.in, image, keys})
	return true
}

// Fetching returns how many inputs of the replica wait until their records have been read.
func (w *World) Fetching(id process.ID) int { return len(w.replica(id).fetches) }

// Fetch ends the reads for the n-th input that waits for records, from 0, and steps the
// process with it; or with the oldest one that needs a common record and waits, too.
func (w *World) Fetch(id process.ID, n int) error {
	r, err := w.running(id)
	switch {
	case err != nil:
		return err
	case n < 0 || n >= len(r.fetches):
		return errNone
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "fetch", Node: id, N: n})
	}
	return w.end(w.fetched(r, n))
}

func (w *World) fetched(r *replica, n int) error {
	n = memrecords.Turn(n, func(i int) []string { return r.fetches[i].keys })
	f := r.fetches[n]
	r.fetches = slices.Delete(r.fetches, n, n+1)
	w.in = f.in
	if len(f.keys) > 0 {
		w.in.Records = r.data.Read(f.keys)
	}
	return w.take(r, f.image)
}

// write carries out a Write or an Erase.
func (w *World) write(r *replica, e *process.Effect) error {
	if _, ok := r.proc.(process.Keeper); !ok || e.Msg == nil || e.Kind == process.Erase && e.Range == nil {
		return violation("Contract", "replica %d writes records without a message, or is no Keeper", r.id)
	}
	if key, found := memrecords.Unneeded(&w.in, e.Records); found {
		return violation("Contract", "replica %d writes record %q, which its input did not need", r.id, key)
	}
	r.disk.append(record{msg: e.Msg, records: e.Records, erase: e.Range})
	r.data.Write(e.Records)
	r.data.Erase(e.Range)
	return nil
}

// scan reads the records immediately, which is the earliest moment allowed. The process gets
// them when the Scanned has its turn.
func (w *World) scan(r *replica, e *process.Effect) error {
	if _, ok := r.proc.(process.Keeper); !ok || e.Range == nil {
		return violation("Contract", "replica %d scans no range, or is no Keeper", r.id)
	}
	found, rest := r.data.Scan(*e.Range)
	r.fetches = append(r.fetches, fetch{in: process.Input{Kind: process.Scanned, Records: found, Range: &rest}})
	return nil
}

// Records returns the records of a Keeper, ascending by key, as its last Step left them.
func (w *World) Records(id process.ID) []process.Record { return w.replica(id).data.Records() }
