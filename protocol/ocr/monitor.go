package ocr

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/oracle"
	"althing/process"
	"althing/protocol/internal/signed"
)

// A monitor checks what honest operators do:
//
//	OneVote       an operator signs at most one report for a round
//	OneReport     all reports of a round are equal
//	HonestRange   a reported number lies between two honest readings of its round; a text is an honest reading
//	Due           an honest operator said that the feed is due
//	Blameless     no honest operator is accused of a lie
type monitor struct {
	liars    []process.ID
	heads    map[author]oracle.Head // votes that have arrived; with operator 0, reports
	readings map[author][]Reading   // more than one of a feed if the operator was restarted
}

// An author is an operator in a round.
type author struct {
	round uint64
	by    process.ID
}

func newMonitor() process.Monitor {
	return &monitor{heads: map[author]oracle.Head{}, readings: map[author][]Reading{}}
}

func (m *monitor) Lies(id process.ID) { m.liars = append(slices.Clip(m.liars), id) }

func (m *monitor) Crashed(process.ID) {}

func (m *monitor) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	vote, _ := in.Msg.(*Vote)
	if proposal, ok := in.Msg.(*Proposal); ok {
		vote = proposal.Vote
	}
	if vote != nil && !slices.Contains(m.liars, vote.By) && !m.only(vote.By, vote.Head) {
		return fmt.Errorf("OneVote: operator %d signed two reports for round %d", vote.By, vote.Head.Round)
	}
	for i := range effects {
		if x, ok := effects[i].Msg.(*Observation); ok && in.Kind == process.Submit {
			m.readings[author{x.Round, id}] = slices.Concat(m.readings[author{x.Round, id}], x.Readings)
		}
	}
	news := p.(interface{ News() News }).News()
	for _, d := range news.Deviations {
		if d.Kind.Lie() && !slices.Contains(m.liars, d.By) {
			return fmt.Errorf("Blameless: operator %d says that the honest operator %d %v", id, d.By, &d)
		}
	}
	for _, r := range news.Reports {
		if !m.only(0, r.Head()) {
			return fmt.Errorf("OneReport: operator %d has a second report of round %d", id, r.Round)
		}
		for _, e := range r.Entries {
			if err := m.observed(r.Round, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// only notes a head, and reports whether its author has no other in the round.
func (m *monitor) only(by process.ID, h oracle.Head) bool {
	before, known := m.heads[author{h.Round, by}]
	m.heads[author{h.Round, by}] = h
	return !known || before == h
}

// observed compares a reported value with the honest readings of its round.
func (m *monitor) observed(round uint64, e oracle.Entry) error {
	var below, above, due bool
	v, isNumber := oracle.Number(e.Value)
	for id := range process.ID(oracle.MaxOperators) {
		for _, r := range m.readings[author{round, id + 1}] {
			if r.Feed != e.Feed || r.Unit != e.Unit {
				continue
			}
			numbers := isNumber && r.Value.Text == "" && r.Value.Decimals == v.Decimals
			below = below || r.Value.Text == e.Value || numbers && r.Value.Units <= v.Units
			above = above || r.Value.Text == e.Value || numbers && r.Value.Units >= v.Units
			due = due || r.Due
		}
	}
	if !below || !above {
		return fmt.Errorf("HonestRange: round %d reports %s for %s, beyond all honest readings", round, e.Value, e.Feed)
	}
	if !due {
		return fmt.Errorf("Due: round %d reports %s, which no honest operator found due", round, e.Feed)
	}
	return nil
}

func (m *monitor) Clone() process.Monitor {
	return &monitor{m.liars, maps.Clone(m.heads), maps.Clone(m.readings)}
}

func (m *monitor) AppendState(b []byte) []byte {
	return appendSorted(appendSorted(b, m.heads, appendHead), m.readings, func(b []byte, rs []Reading) []byte {
		return signed.AppendList(b, rs, appendReading)
	})
}

func appendSorted[V any](b []byte, m map[author]V, write func([]byte, V) []byte) []byte {
	authors := slices.SortedFunc(maps.Keys(m), func(a, b author) int {
		return cmp.Or(cmp.Compare(a.round, b.round), cmp.Compare(a.by, b.by))
	})
	return signed.AppendList(b, authors, func(b []byte, a author) []byte {
		return write(wire.AppendUints(b, a.round, uint64(a.by)), m[a])
	})
}
