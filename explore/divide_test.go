package explore

import (
	"slices"
	"testing"
)

// switches has eight switches, of which each is set once, to one of three positions. It notes the states whose
// transitions were tried.
type switches struct{ expanded map[string]bool }

func (switches) Initial(s *Steps)               { s.Add(0, make([]byte, 8)) }
func (switches) Properties() []Property         { return nil }
func (switches) Kinds() []string                { return []string{"set"} }
func (switches) Describe([]byte, Action) string { return "set" }
func (switches) Show(state []byte) string       { return string(state) }
func (m switches) Fork() Model                  { return m }

func (m switches) Next(state []byte, s *Steps) {
	m.expanded[string(state)] = true
	for k := range 3 * len(state) {
		if next := slices.Clone(state); next[k/3] == 0 {
			next[k/3] = byte(1 + k%3)
			s.Add(NewAction(0, uint64(k)), next)
		}
	}
}

func TestPartsCoverAll(t *testing.T) {
	const all = 1 << 16
	m := switches{map[string]bool{}}
	for i := range 3 {
		p, err := Divide(m, i, 3)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run(t.Context(), p, Options{Workers: 1})
		if err != nil || r.Distinct >= all || (len(m.expanded) == all) != (i == 2) {
			t.Errorf("part %d: %d states, %d so far, %v", i, r.Distinct, len(m.expanded), err)
		}
	}
}
