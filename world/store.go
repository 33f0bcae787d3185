package world

import (
	"bytes"
	"slices"

	"althing/process"
)

// Store returns the process as a store; nil while it is down, or if it is not a store.
func (w *World) Store(id process.ID) process.Store {
	s, _ := w.replica(id).proc.(process.Store)
	return s
}

// storeGroup is the group as stores know it; the first, if none runs.
func (w *World) storeGroup() process.Group {
	g, epoch := w.first.Clone(), uint64(0)
	for i := range w.replicas {
		id := process.ID(i + 1)
		if s := w.Store(id); s != nil && w.Status(id).Epoch > epoch {
			g, epoch = s.Group(), w.Status(id).Epoch
		}
	}
	return g
}

// sameRecords reports whether each record of a process.Sharer is alike at all its owners, and
// nowhere else. While an owner is not among ids, others may keep its records for it, also those that no
// other owner has.
func (w *World) sameRecords(ids []process.ID) bool {
	contents := make([]map[string][]byte, len(ids))
	owners := map[string][]process.ID{}
	for i, id := range ids {
		s, ok := w.Store(id).(process.Sharer)
		if !ok {
			return false
		}
		contents[i] = map[string][]byte{}
		for key, value := range w.replica(id).data {
			if who, what := s.Shares(process.Record{Key: key, Value: value}); what != nil {
				owners[key], contents[i][key] = who, what
			}
		}
	}
	for key, who := range owners {
		var first []byte
		compared := false
		absent := slices.ContainsFunc(who, func(id process.ID) bool { return !slices.Contains(ids, id) })
		for i, id := range ids {
			what := contents[i][key]
			switch {
			case !slices.Contains(who, id):
				if what != nil && !absent {
					return false
				}
			case what == nil && !absent || compared && !bytes.Equal(what, first):
				return false
			default:
				first, compared = what, true
			}
		}
	}
	return true
}

func (w *World) sameContents(ids []process.ID) bool {
	if process.Keeps(w.protocol) {
		return w.sameRecords(ids)
	}
	var first []byte
	for i, id := range ids {
		s := w.Store(id)
		if s == nil {
			return false
		}
		b := s.AppendContents(nil)
		if i == 0 {
			first = b
		} else if !bytes.Equal(b, first) {
			return false
		}
	}
	return true
}
