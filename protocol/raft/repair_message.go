package raft

import (
	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
)

// Summary identifies everything that a server has saved. The host stores it apart from the records.
type Summary struct {
	Term      uint64
	Vote      process.ID
	Outline   oplog.Outline // of the log, including the entries that are unreadable
	Loss      uint64        // the process.Loss that is being repaired, or 0
	Unbounded bool          // the log may have had entries that Outline lacks
}

// Salvaged is saved, never sent: it is the Checkpoint of a damaged server.
type Salvaged struct {
	Summary
	Pieces []Entries // the entries that it has, ascending, with gaps between the pieces
}

// RepairQuery asks a peer for the entries after Prev.
type RepairQuery struct {
	Term      uint64
	Loss      uint64
	Prev      uint64        // the end of the sender's intact log
	Outline   oplog.Outline // of the log that it is restoring
	Blank     bool          // its application has no state, so entries are of no use
	WantState bool          // it accepts the offer of a RepairReply
}

// RepairReply answers RepairQuery.
type RepairReply struct {
	Term      uint64
	Loss      uint64 // as in the query
	Prev      uint64 // as in the query
	Epoch     uint64 // of entry Prev+1 in the query's Outline
	Committed uint64 // the sender knows that its entries up to here are committed
	End       uint64 // the end of the sender's log if it is the leader of Term, else 0
	Entries   []process.Entry
	Blank     bool // as in the query
	Offer     bool // instead of entries, it can send an application state that includes them
	Lacks     bool // its log does not have entry Prev+1, not even an unreadable one
}

// RepairSnapshot comes with an application state. Unlike InstallSnapshot, any server may send it.
type RepairSnapshot struct {
	Term uint64
}

func (m *RepairQuery) term() uint64    { return m.Term }
func (m *RepairReply) term() uint64    { return m.Term }
func (m *RepairSnapshot) term() uint64 { return m.Term }

func (*Summary) Kind() string        { return "Summary" }
func (*Salvaged) Kind() string       { return "Salvaged" }
func (*RepairQuery) Kind() string    { return process.RepairQuery }
func (*RepairReply) Kind() string    { return "RepairReply" }
func (*RepairSnapshot) Kind() string { return "RepairSnapshot" }

func (m *Summary) AppendBinary(b []byte) ([]byte, error) {
	return m.appendFields(append(b, tagSummary)), nil
}

func (m *Summary) appendFields(b []byte) []byte {
	b = oplog.AppendOutline(wire.AppendUints(b, m.Term, uint64(m.Vote)), &m.Outline)
	return flags(wire.AppendUints(b, m.Loss), m.Unbounded, false)
}

func (m *Salvaged) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(m.appendFields(append(b, tagSalvaged)), uint64(len(m.Pieces)))
	for _, p := range m.Pieces {
		b = oplog.AppendEntries(wire.AppendUints(b, p.Prev), p.Entries)
	}
	return b, nil
}

func (m *RepairQuery) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagRepairQuery), m.Term, m.Loss, m.Prev)
	return flags(oplog.AppendOutline(b, &m.Outline), m.Blank, m.WantState), nil
}

func (m *RepairReply) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagRepairReply), m.Term, m.Loss, m.Prev, m.Epoch, m.Committed, m.End)
	return flags(flags(oplog.AppendEntries(b, m.Entries), m.Offer, m.Lacks), m.Blank, false), nil
}

func (m *RepairSnapshot) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagRepairSnapshot), m.Term), nil
}

func (d *decoder) repairMessage(tag byte) process.Msg {
	switch tag {
	case tagSummary:
		return new(d.summary())
	case tagSalvaged:
		m := &Salvaged{Summary: d.summary()}
		for range d.Count(2) {
			prev := d.Uint()
			m.Pieces = append(m.Pieces, Entries{Prev: prev, Entries: d.Entries(prev)})
		}
		return m
	case tagRepairQuery:
		m := &RepairQuery{Term: d.Uint(), Loss: d.Uint(), Prev: d.Uint(), Outline: d.Outline()}
		m.Blank, m.WantState = d.flags()
		return m
	case tagRepairReply:
		m := &RepairReply{Term: d.Uint(), Loss: d.Uint(), Prev: d.Uint(), Epoch: d.Uint(), Committed: d.Uint(),
			End: d.Uint()}
		m.Entries = d.Entries(m.Prev)
		m.Offer, m.Lacks = d.flags()
		m.Blank = d.Flags(1) != 0
		return m
	case tagRepairSnapshot:
		return &RepairSnapshot{Term: d.Uint()}
	}
	return nil
}

func (d *decoder) summary() Summary {
	m := Summary{Term: d.Uint(), Vote: d.ID(), Outline: d.Outline(), Loss: d.Uint()}
	m.Unbounded = d.Flags(1) != 0
	return m
}
