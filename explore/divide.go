package explore

import (
	"errors"
	"slices"
)

// rootsPerPart is how many states each part begins with, about. With more, parts have more equal sizes and fewer states
// in common, but each repeats a longer beginning.
const rootsPerPart = 2000

// maxRoots bounds the width at which a model is divided, since each part keeps those states whole.
const maxRoots = 1 << 20

// Divide returns the i-th of n parts of a Model, from 0, for machines that do not talk to each other. Each state and
// each transition is in at least one part. So an Always holds in the Model if it holds in all parts, and a
// counterexample in a part is one in the Model.
//
// Each part has the first levels of a breadth-first search, and all that can be reached from its share of the last of
// them. Parts have states in common where runs meet again, so together they are larger than the Model.
//
// All parts must begin with a Model that was not used yet, for the order of its actions may depend on its past. A part
// is neither Symmetric nor a Keeper.
func Divide(m Model, i, n int) (Model, error) {
	if i < 0 || i >= n {
		return nil, errors.New("explore: there is no such part")
	}
	if slices.ContainsFunc(m.Properties(), func(p Property) bool { return p.Mode > Sometimes }) {
		return nil, errors.New("explore: Eventually and LeadsTo need the whole graph, so the model cannot be divided")
	}
	roots := firstLevel(m, min(n*rootsPerPart, maxRoots))
	p := part{m, map[string]bool{}}
	for k, state := range roots {
		if int64(k)*int64(n)/int64(len(roots)) != int64(i) { // neighbours have a common past, and so a similar future
			p.foreign[state] = true
		}
	}
	return p, nil
}

// firstLevel returns the first level with at least so many states; none if there is no such level.
func firstLevel(m Model, width int) (level []string) {
	var steps Steps
	seen := map[string]bool{}
	add := func() {
		for k := range steps.Len() {
			if steps.Err(k) == nil && !seen[string(steps.State(k))] {
				state := string(steps.State(k))
				seen[state], level = true, append(level, state)
			}
		}
		steps.Reset()
	}
	m.Initial(&steps)
	for add(); len(level) > 0 && len(level) < width; {
		last := level
		level = nil
		for _, state := range last {
			m.Next([]byte(state), &steps)
			add()
		}
	}
	return level
}

// A part is a Model without the transitions from the states with which other parts begin.
type part struct {
	Model
	foreign map[string]bool
}

func (p part) Next(state []byte, s *Steps) {
	if !p.foreign[string(state)] {
		p.Model.Next(state, s)
	}
}

func (p part) Fork() Model { return part{p.Model.Fork(), p.foreign} }
