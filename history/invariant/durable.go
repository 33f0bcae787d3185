package invariant

import (
	"strings"
	"time"

	"althing/history"
	"althing/history/txn"
	"althing/internal/units"
)

// An element is an item of a set or a list.
type element struct{ key, value string }

// An insertion adds an element. Insertions that failed are left out.
type insertion struct {
	element
	op           int32
	acknowledged bool
	returned     time.Duration
}

// A lastRead is the successful read of an object that was invoked last.
type lastRead struct {
	op     int32
	call   time.Duration
	values []string
}

// Sets checks that sets are Durable. Elements must not be removed.
func Sets(ops []history.Op) Report {
	var insertions []insertion
	reads, values := map[string]lastRead{}, map[string]string{}
	for i := range ops {
		switch o := &ops[i]; {
		case o.Kind == history.Remove:
			return unknown("%s needs sets that only grow, but an element is removed", Durable)
		case o.Kind == history.Add:
			insertions = append(insertions, insertion{element{o.Key, o.Arg}, int32(i), !o.Open, o.Return})
		case o.Kind == history.Members && !o.Open:
			if last, ok := reads[o.Key]; !ok || o.Call >= last.call {
				reads[o.Key], values[o.Key] = lastRead{op: int32(i), call: o.Call}, o.Result
			}
		}
	}
	for key, r := range reads {
		r.values = strings.FieldsFunc(values[key], func(r rune) bool { return r == 0 }) // See history.Items.
		reads[key] = r
	}
	return durable(insertions, reads)
}

// Lists checks that the lists of a list-append history are Durable.
func Lists(txns []txn.Txn) Report {
	var insertions []insertion
	reads := map[string]lastRead{}
	for i := range txns {
		t := &txns[i]
		for _, a := range t.Actions {
			switch last, ok := reads[a.Key]; {
			case a.Write && t.State != txn.Aborted:
				insertions = append(insertions, insertion{element{a.Key, a.Value}, int32(i), t.State == txn.Committed,
					t.Return})
			case !a.Write && t.State == txn.Committed && (!ok || t.Call >= last.call):
				reads[a.Key] = lastRead{int32(i), t.Call, a.List}
			}
		}
	}
	return durable(insertions, reads)
}

func durable(insertions []insertion, reads map[string]lastRead) Report {
	present, inserted := map[element]bool{}, map[element]bool{}
	for key, r := range reads {
		for _, value := range r.values {
			present[element{key, value}] = true
		}
	}
	var lost violations
	undecided, acknowledged := Report{Verdict: history.OK}, 0
	for _, in := range insertions {
		if inserted[in.element] = true; !in.acknowledged {
			continue
		}
		acknowledged++
		if r, ok := reads[in.key]; !ok || r.call <= in.returned {
			undecided = noFinalRead(in.key)
		} else if !present[in.element] {
			lost.add(in.op, []int32{in.op, r.op}, "the last read lacks %q", in.value)
		}
	}
	if lost.Verdict == history.Illegal {
		return lost.report(acknowledged, "acknowledged writes were lost")
	}
	if r, found := unexpected(reads, inserted); found {
		return r
	}
	return undecided
}

// unexpected reports the elements of the last reads that no insertion explains.
func unexpected(reads map[string]lastRead, inserted map[element]bool) (r Report, found bool) {
	var first element
	count := 0
	for key, read := range reads {
		for _, value := range read.values {
			if inserted[element{key, value}] {
				continue
			}
			if count++; count == 1 || key < first.key {
				first = element{key, value}
			}
		}
	}
	if count == 0 {
		return r, false
	}
	var v violations
	op := reads[first.key].op
	v.add(op, []int32{op}, "the last read includes %q", first.value)
	v.Affected = nil
	v.Reason = "the final state has elements whose writes failed or were never invoked: " + units.Count(count)
	return v.Report, true
}

func noFinalRead(key string) Report {
	return unknown("key %q has no successful read that began after its last acknowledged update", key)
}
