package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/protocol/pnyx"
	"althing/sim/wholecluster/rig"
)

const (
	// markPrefix begins the key to which only one transaction adds 1. It shows how often that one was applied.
	markPrefix = "mark/"
	// listPrefix begins the keys to which transactions append their numbers. They show the order of conflicts.
	listPrefix = "list/"
)

// A transaction is one submission to a consortium.
type transaction struct {
	by           string       // the member that was asked
	at           *rig.Machine // nil for a probe
	id           string
	text         string
	ops          []pnyx.Op
	forbidden    bool   // by the policies
	outcome      string // as in api.Answer; empty if there was no answer
	began, ended time.Duration
}

func (t *transaction) String() string { return fmt.Sprintf("%q at %s", t.text, t.by) }

// A txHistory has all transactions, by their numbers. Each has a mark, and each that does not commute with all others
// appends to a list, so the data show which were applied and in what order.
type txHistory []*transaction

// explains returns an error unless the data result from a strictly serializable execution of some transactions. These
// must include the acknowledged ones that are due, and none that was refused or is forbidden.
func (h txHistory) explains(items []pnyx.Item, due func(*transaction) bool) error {
	data := indexItems(items)
	var applied []int
	for i, t := range h {
		switch times := data[markPrefix+strconv.Itoa(i)].Version; {
		case times > 1:
			return fmt.Errorf("%v was applied %d times", t, times)
		case times == 0 && t.outcome == "done" && due(t):
			return fmt.Errorf("%v was acknowledged, and is lost", t)
		case times == 1 && t.outcome == "refused":
			return fmt.Errorf("%v was refused, and applied", t)
		case times == 1 && t.forbidden:
			return fmt.Errorf("%v was applied against the policies", t)
		case times == 1:
			applied = append(applied, i)
		}
	}
	e := execution{history: h, before: h.dependencies(data, applied), data: make(map[string]pnyx.Item),
		earliest: make(map[int]time.Duration)}
	for _, i := range applied {
		if err := e.run(i); err != nil {
			return err
		}
	}
	return sameItems(data, e.data)
}

// dependencies returns for each transaction those that must precede it: by the order of each list, and by the versions
// of lists that preconditions name. What it cannot interpret, the comparison with the replayed data finds.
func (h txHistory) dependencies(data map[string]pnyx.Item, applied []int) map[int][]int {
	before, lists := make(map[int][]int), make(map[string][]int)
	order := func(first, second int) {
		if first != second {
			before[second] = append(before[second], first)
		}
	}
	for key, x := range data {
		if !strings.HasPrefix(key, listPrefix) {
			continue
		}
		for word := range strings.SplitSeq(string(x.Value), ",") {
			i, err := strconv.Atoi(word)
			if _, ok := slices.BinarySearch(applied, i); err != nil || !ok {
				continue
			}
			if list := lists[key]; len(list) > 0 {
				order(list[len(list)-1], i)
			}
			lists[key] = append(lists[key], i)
		}
	}
	for _, i := range applied {
		for _, o := range h[i].ops {
			version, _ := strconv.Atoi(string(o.Value))
			if list := lists[o.Key]; o.Verb == pnyx.At && version <= len(list) {
				if version > 0 {
					order(list[version-1], i)
				}
				if version < len(list) {
					order(i, list[version])
				}
			}
		}
	}
	return before
}

// An execution replays transactions serially, each after its dependencies.
type execution struct {
	history txHistory
	before  map[int][]int
	data    map[string]pnyx.Item
	// earliest has the time before which a transaction cannot have taken effect, or -1 while its dependencies run.
	earliest map[int]time.Duration
}

func (e *execution) run(i int) error {
	t := e.history[i]
	if at, seen := e.earliest[i]; seen {
		if at < 0 {
			return fmt.Errorf("%v is part of a dependency cycle", t)
		}
		return nil
	}
	e.earliest[i] = -1
	earliest := t.began
	for _, j := range e.before[i] {
		if err := e.run(j); err != nil {
			return err
		}
		earliest = max(earliest, e.earliest[j])
	}
	if e.earliest[i] = earliest; t.outcome == "done" && t.ended < earliest {
		return fmt.Errorf("%v ended at %v, but follows a transaction that began at %v", t, t.ended, earliest)
	}
	return e.apply(t)
}

// apply executes a transaction. Its preconditions precede its updates.
func (e *execution) apply(t *transaction) error {
	for _, o := range t.ops {
		x, value := e.data[o.Key], string(o.Value)
		switch o.Verb {
		case pnyx.At, pnyx.Equal:
			if o.Verb == pnyx.At && value != fmt.Sprint(x.Version) || o.Verb == pnyx.Equal && value != string(x.Value) {
				return fmt.Errorf("%v was applied while %s was %q, in version %d", t, o.Key, x.Value, x.Version)
			}
			continue
		case pnyx.Append:
			value = string(x.Value) + value
		case pnyx.Add:
			sum, _ := strconv.Atoi(string(x.Value)) // A new key counts as 0.
			amount, _ := strconv.Atoi(value)
			value = strconv.Itoa(sum + amount)
		}
		e.data[o.Key] = pnyx.Item{Key: o.Key, Value: []byte(value), Version: x.Version + 1}
	}
	return nil
}

func indexItems(items []pnyx.Item) map[string]pnyx.Item {
	data := make(map[string]pnyx.Item, len(items))
	for _, x := range items {
		data[x.Key] = x
	}
	return data
}

// sameItems returns an error that names a key in which two sets of data differ.
func sameItems(got, want map[string]pnyx.Item) error {
	for _, keys := range []map[string]pnyx.Item{got, want} {
		for key := range keys {
			if g, w := got[key], want[key]; g.Version != w.Version || string(g.Value) != string(w.Value) {
				return fmt.Errorf("%s is %q in version %d: expected %q in version %d", key, g.Value, g.Version,
					w.Value, w.Version)
			}
		}
	}
	return nil
}
