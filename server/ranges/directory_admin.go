package ranges

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"althing/partition"
	"althing/process"
)

// This file has the changes of a directory that an operator asks for. Each is made of a Clone.

// Cut has a range begin at a key.
func (d *Directory) Cut(key []byte) error {
	switch {
	case len(key) == 0 || len(key) > partition.MaxKey:
		return fmt.Errorf("a range begins at a key of 1 to %d bytes, not of %d", partition.MaxKey, len(key))
	case d.Begins(key) || hasKey(d.Cuts, key):
		return nil
	case d.count()+len(d.Cuts) >= MaxRanges:
		return fmt.Errorf("there are %d ranges, and there cannot be more", MaxRanges)
	}
	d.Cuts = append(d.Cuts, key)
	return nil
}

// Begins reports whether a range begins at a key.
func (d *Directory) Begins(key []byte) bool { return bytes.Equal(d.Find(key).Span.First, key) }

// count returns the ranges that there are when the splits in progress are done.
func (d *Directory) count() (n int) {
	for _, r := range d.WithKeys() {
		if n++; r.SplitTo != 0 {
			n++
		}
	}
	return n
}

func hasKey(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// Pin separates the keys of a prefix from all others, and keeps them from being split for size or load.
func (d *Directory) Pin(prefix []byte) error {
	s := PrefixSpan(prefix)
	if err := d.Cut(s.First); err != nil {
		return err
	}
	if !s.Open {
		if err := d.Cut(s.End); err != nil {
			return err
		}
	}
	if !hasKey(d.Pins, prefix) {
		d.Pins = append(d.Pins, prefix)
	}
	return nil
}

// Unpin lets the keys of a prefix be split again.
func (d *Directory) Unpin(prefix []byte) error {
	if !hasKey(d.Pins, prefix) {
		return fmt.Errorf("the prefix %q is not among those that are pinned: %q", prefix, d.Pins)
	}
	d.Pins = slices.DeleteFunc(d.Pins, func(p []byte) bool { return bytes.Equal(p, prefix) })
	return nil
}

// ErrSplitting says that a range cannot move yet.
var ErrSplitting = errors.New("the range is being split: try again when that is done")

// Move puts a group on some members, of which the first is to lead, and keeps it there. Without members it leaves the
// group to Balance again.
func (d *Directory) Move(group uint32, nodes []process.ID) error {
	r := d.Group(group)
	switch {
	case r == nil:
		return fmt.Errorf("there is no range %d", group)
	case len(nodes) == 0:
		r.Placed = false
		return nil
	case len(nodes) > MaxCopies || len(slices.Compact(slices.Sorted(slices.Values(nodes)))) < len(nodes):
		return fmt.Errorf("name each member once, and at most %d", MaxCopies)
	case slices.ContainsFunc(nodes, func(id process.ID) bool { return slices.Contains(d.Draining, id) }):
		return errors.New("one of the members is being drained: end that first")
	case r.SplitTo != 0:
		return ErrSplitting
	}
	if err := r.assign(nodes); err != nil {
		return err
	}
	r.Leader, r.Placed = nodes[0], true
	return nil
}

// canAdd reports whether there is an ID for another replica on a member.
func (r *Range) canAdd(node process.ID) bool {
	return node <= MaxNode && replicaOn(r.Used, node) <= math.MaxUint16-incarnationStep
}

// assign begins a move to some members. It replaces a move that is in progress.
func (r *Range) assign(nodes []process.ID) error {
	var replicas []process.ID
	used := slices.Clone(r.Used)
	for _, node := range nodes {
		id := r.On(node)
		if id == 0 {
			last := replicaOn(used, node)
			if !r.canAdd(node) {
				return fmt.Errorf("range %d has been on this member too often, or %d members were added before it: "+
					"choose another", r.Group, MaxNode)
			}
			if id = node; last != 0 {
				id = last + incarnationStep
			}
			used = append(slices.DeleteFunc(used, func(u process.ID) bool { return u == last }), id)
		}
		replicas = append(replicas, id)
	}
	if slices.Sort(replicas); slices.Equal(replicas, r.Replicas) {
		return nil
	}
	r.Leaving = slices.DeleteFunc(slices.Concat(r.Leaving, r.Replicas), func(id process.ID) bool {
		return slices.Contains(replicas, id)
	})
	if !slices.Contains(nodes, r.Leader) {
		r.Leader = nodes[0]
	}
	r.Replicas, r.Used, r.Moving = replicas, used, true
	r.Epoch++
	return nil
}

// Drain has all replicas leave a member, or ends that.
func (d *Directory) Drain(node process.ID, on bool) {
	d.Draining = slices.DeleteFunc(d.Draining, func(id process.ID) bool { return id == node })
	if on {
		d.Draining = append(d.Draining, node)
	}
}

// Holds returns how many groups may have a replica on a member.
func (d *Directory) Holds(node process.ID) (n int) {
	for i := range d.Groups {
		if d.Groups[i].On(node) != 0 {
			n++
		}
	}
	return n
}
