package raft

import (
	"slices"

	"althing/oplog"
	"althing/process"
)

// Copies returns the entries of the log that the records describe, if a readable record has their content. A simulation
// uses it to tell which storage faults a group must survive.
func (*monitor) Copies(records []process.Msg, readable func(i int) bool) []process.Entry {
	var outline oplog.Outline
	var copies []process.Entry
	for i, m := range records {
		var es []process.Entry
		switch m := m.(type) {
		case *Entries:
			es, outline = m.Entries, outline.Merge(m.Entries)
		case *Checkpoint:
			empty := oplog.Outline{Base: m.Base, BaseEpoch: m.BaseTerm}
			es, outline = m.Entries, empty.Merge(m.Entries)
		case *Salvaged:
			outline = m.Outline
			for _, p := range m.Pieces {
				es = append(es, p.Entries...)
			}
		}
		if readable(i) {
			copies = append(copies, es...)
		}
	}
	return slices.DeleteFunc(copies, func(e process.Entry) bool {
		return e.Index <= outline.Base || !outline.Has(e.Index, e.Epoch)
	})
}
