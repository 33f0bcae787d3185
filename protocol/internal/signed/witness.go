package signed

import (
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// A Witness remembers what honest replicas said, for the monitor of a protocol: each of them says one
// thing only about a view and slot, and about some things all say the same.
type Witness struct {
	seen  map[statement]Digest
	liars []process.ID
}

// statement is what has one digest only.
type statement struct {
	phase   Phase
	by      process.ID // 0: it is the same for all replicas
	view, n uint64
}

// NewWitness returns a Witness that has seen nothing.
func NewWitness() Witness { return Witness{seen: map[statement]Digest{}} }

// Alone returns an error that begins with rule if v.By said something else in the place of v before.
func (w *Witness) Alone(rule string, v *Vote) error { return w.check(rule, v, v.By) }

// Alike returns an error that begins with rule if any replica said something else in the place of v.
func (w *Witness) Alike(rule string, v *Vote) error { return w.check(rule, v, 0) }

func (w *Witness) check(rule string, v *Vote, by process.ID) error {
	if slices.Contains(w.liars, v.By) {
		return nil
	}
	s := statement{v.Phase, by, v.View, v.N}
	if d, ok := w.seen[s]; ok && d != v.Digest {
		return fmt.Errorf("%s: slot %d, view %d: %v of replica %d, and before %v", rule, v.N, v.View, v.Digest, v.By, d)
	}
	w.seen[s] = v.Digest
	return nil
}

// Lies is told of a replica whose votes mean nothing.
func (w *Witness) Lies(id process.ID) { w.liars = append(w.liars, id) }

// Crashed implements process.Monitor: a crash changes nothing of what was said.
func (w *Witness) Crashed(process.ID) {}

// Copy returns an independent copy.
func (w *Witness) Copy() Witness { return Witness{maps.Clone(w.seen), slices.Clone(w.liars)} }

// AppendState appends all that w remembers in one canonical form.
func (w *Witness) AppendState(b []byte) []byte {
	var all [][]byte
	for s, d := range w.seen {
		one := wire.AppendUints([]byte{byte(s.phase)}, uint64(s.by), s.view, s.n)
		all = append(all, append(one, d[:]...))
	}
	slices.SortFunc(all, slices.Compare)
	return append(b, slices.Concat(all...)...)
}
