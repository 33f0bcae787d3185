package pbft

import (
	"errors"
	"slices"
	"testing"

	"althing/process"
	"althing/sim/refinetest"
	"althing/trace/refine/steps"
)

func act(name string, by process.ID) Action {
	return Action{Name: name, Replica: by, Begin: &Beginning{}}
}

func slot(name string, by process.ID, n uint64, batch string) Action {
	return Action{Name: name, Replica: by, N: n, Batch: batch}
}

// join returns lists of steps as one.
func join(parts ...[]Action) []Action { return slices.Concat(parts...) }

// save are the steps after which a replica has said what it did last.
func save(a Action) []Action { return []Action{a, act("Sync", a.Replica), act("Say", a.Replica)} }

var (
	// proposed are the steps by which the primary of view 1 proposes a batch.
	proposed = save(slot("Propose", 2, 1, "a"))
	// decided are those by which all honest replicas commit it.
	decided = join(proposed, save(slot("Accept", 1, 1, "a")), save(slot("Accept", 3, 1, "a")),
		save(slot("Prepare", 1, 1, "")), save(slot("Prepare", 2, 1, "")), save(slot("Prepare", 3, 1, "")))
	// left are those by which a quorum wants view 2.
	left = join(save(act("Leave", 1)), save(act("Leave", 2)), save(act("Leave", 3)))
)

// scenes have the steps of four replicas for each guard, which refuses the last one.
var scenes = map[string][]Action{
	"a record is on its way to the disk":                 {act("Sync", 1)},
	"it continues with one of several records":           {slot("Crash", 1, 1, "")},
	"the primary proposes":                               {slot("Propose", 1, 1, "a")},
	"the slot is free in this view":                      {slot("Propose", 2, 1, "a"), slot("Propose", 2, 1, "b")},
	"no earlier slot is free":                            {slot("Propose", 2, 2, "a")},
	"another replica is the primary":                     {slot("Accept", 2, 1, "a")},
	"the primary proposed it":                            join(proposed, []Action{slot("Accept", 1, 1, "b")}),
	"it has voted for nothing else in the slot and view": join(decided, []Action{slot("Accept", 1, 1, "b")}),
	"it voted in this view, and has no certificate yet":  join(decided, []Action{slot("Prepare", 1, 1, "")}),
	"a quorum cast the same vote":                        join(proposed, []Action{slot("Prepare", 2, 1, "")}),
	"a later state can be signed by a quorum":            join(proposed, []Action{slot("Stabilize", 1, 1, "")}),
	"it is the next primary":                             join(left, []Action{act("Begin", 1)}),
	"a quorum of view changes leads to this beginning":   join(decided, left, []Action{act("Begin", 3)}),
	"it is on its way to the view":                       {act("Enter", 1)},
	"a lying primary shows real view changes":            {act("Lie", 3), act("Leave", 1), act("Enter", 1)},
	"the primary began the view so":                      join(left, []Action{act("Enter", 1)}),
}

// TestGuards requires that each guard refuses its step, and that nothing refuses those before.
func TestGuards(t *testing.T) {
	saw := map[string]bool{}
	for guard, all := range scenes {
		m := NewModel([]process.ID{1, 2, 3, 4})
		saw[guard] = true
		for i := range all {
			if all[i].Name == "Lie" {
				m.Lie(all[i].Replica)
				continue
			}
			err := m.Do(&all[i])
			var r *steps.Refusal
			if last := i == len(all)-1; last != errors.As(err, &r) || last && r.Guard != guard {
				t.Errorf("%q: step %d: %v", guard, i, err)
			}
		}
	}
	refinetest.Guards(t, "model.go", saw)
	refinetest.Guards(t, "view.go", saw)
	if m := NewModel([]process.ID{1}); m.Do(&Action{Name: "Guess", Replica: 1}) == nil {
		t.Error("an unknown action is performed")
	}
}

// TestBeginnings requires that a new view keeps what was decided, whatever a liar adds.
func TestBeginnings(t *testing.T) {
	keeps, other, later := Beginning{0, []string{"a"}}, Beginning{0, []string{"b"}}, Beginning{From: 1}
	for _, liar := range []process.ID{0, 4} {
		m := NewModel([]process.ID{1, 2, 3, 4})
		if liar > 0 {
			m.Lie(liar)
		}
		for _, a := range join(decided, left) {
			if err := m.Do(&a); err != nil {
				t.Fatal(err)
			}
		}
		if !m.mayBegin(&keeps, 2) || m.mayBegin(&other, 2) || m.mayBegin(&Beginning{}, 2) {
			t.Errorf("liar %d: view 2 does not begin with the decided batch alone", liar)
		}
		if m.mayBegin(&later, 2) != (liar > 0) { // only the liar says that it has a checkpoint
			t.Errorf("liar %d: after the checkpoint: %t", liar, liar == 0)
		}
	}
}
