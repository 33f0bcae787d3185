package group

import (
	"encoding/binary"
	"maps"

	"althing/process"
	"althing/process/memrecords"
)

// keep carries out the effects that only a process.Keeper has. Its reads take no time.
func (x *stage) keep(in *process.Input, e *process.Effect) {
	if _, ok := x.r.proc.(process.Keeper); !ok {
		x.o.err = violation("Contract", "replica %d asks for %v, and is no Keeper", x.r.id, e.Kind)
		return
	}
	if e.Kind == process.Scan {
		found, rest := x.r.data.Scan(*e.Range)
		x.read = append(x.read, process.Input{Kind: process.Scanned, Records: found, Range: &rest})
		return
	}
	if key, found := memrecords.Unneeded(in, e.Records); found || e.Msg == nil {
		x.o.err = violation("Contract", "replica %d writes record %q, which its input did not need", x.r.id, key)
		return
	}
	x.r.data = changed(x.r.data, e.Records, e.Range)
	x.record(record{msg: e.Msg, records: e.Records, erase: e.Range})
}

// changed returns a copy of s with changes.
func changed(s memrecords.Records, records []process.Record, erase *process.Range) memrecords.Records {
	if s = maps.Clone(s); s == nil {
		s = memrecords.Records{}
	}
	s.Write(records)
	s.Erase(erase)
	return s
}

// appendShelf appends nothing if there are no records: other protocols have none.
func appendShelf(b []byte, s memrecords.Records) []byte {
	for _, r := range s.Records() {
		b = binary.AppendUvarint(b, uint64(len(r.Key)))
		b = append(b, r.Key...)
		b = binary.AppendUvarint(b, uint64(len(r.Value)))
		b = append(b, r.Value...)
	}
	return append(b, 0)
}
