package storeclient

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/history"
)

// Of the keys of a store with quorums, every fourth holds a set. Guests only add to it: what it has to show is known.

func holdsSet(key int) bool { return key%4 == 2 }

// members returns the values of an answer.
func members(rest string) (all []string) {
	for rest != "" {
		word, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return nil
		}
		value, _ := strconv.Unquote(word)
		all = append(all, value)
		rest = strings.TrimPrefix(rest[len(word):], " ")
	}
	return all
}

// maxMembers is how many elements a guest may have seen in a set and still add one: sets are read as a whole.
const maxMembers = 300

// JudgeSets asks of all keys that hold sets whether the guests saw what a store promises: nothing that nobody had
// added, and all that the same guest had seen before. Unless disks were lost, reads since the end also have all that
// was acknowledged. It returns the promise that was broken and why, or "".
func JudgeSets(ops []history.Op, since time.Duration, lossless bool) (promise, why string) {
	type element struct{ key, name string }
	type reader struct {
		client int
		key    string
	}
	added := map[element]*history.Op{}
	for i := range ops {
		if o := &ops[i]; o.Kind == history.Add {
			added[element{o.Key, o.Arg}] = o
		}
	}
	seen := map[reader]*history.Op{}
	for i := range ops {
		o := &ops[i]
		if o.Kind != history.Members || o.Open {
			continue
		}
		has := split(o.Result)
		for _, e := range has {
			if a := added[element{o.Key, e}]; a == nil || a.Call > o.Return {
				return "creation", fmt.Sprintf("nobody had added %q: %v", e, o)
			}
		}
		who := reader{o.Client, o.Key}
		if last := seen[who]; last != nil {
			for _, e := range split(last.Result) {
				if _, ok := slices.BinarySearch(has, e); !ok {
					return "monotonic reads", fmt.Sprintf("%q is gone: %v, after %v", e, o, last)
				}
			}
		}
		if seen[who] = o; !lossless || o.Call < since {
			continue
		}
		for j := range ops {
			a := &ops[j]
			if _, ok := slices.BinarySearch(has, a.Arg); !ok && a.Kind == history.Add && a.Key == o.Key && !a.Open {
				return "no silent loss", fmt.Sprintf("%v, and in the end: %v", a, o)
			}
		}
	}
	return "", ""
}

// split undoes history.Items.
func split(items string) []string {
	return strings.FieldsFunc(items, func(r rune) bool { return r == 0 })
}
