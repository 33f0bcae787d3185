package redis

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"althing/protocol/dynamo"
)

func get(r *request) { r.read("string", only(), r.replyText) }

func (r *request) replyText(e *entry) { r.value(e.text, e.isText) }

func strlen(r *request) {
	r.read("string", only(), func(e *entry) { r.number(int64(len(e.text))) })
}

func assign(value []byte) dynamo.Change { return dynamo.Change{Do: dynamo.Assign, Value: value} }

// set is SET KEY VALUE [EX n | PX n | EXAT n | PXAT n | KEEPTTL].
func set(r *request) {
	option, amount, ok := parseExpiryOption(r.args[3:], "KEEPTTL")
	switch {
	case !ok:
		r.fail(replySyntax)
	case option == "":
		r.do(writing(r.args[1], assign(r.args[2])), r.replyOK)
	case option == "KEEPTTL":
		r.do(writing(r.args[1], dynamo.Change{Do: dynamo.Overwrite, Value: r.args[2]}), r.replyOK)
	default:
		r.setExpiring(r.args[2], expiryOptions[option], amount)
	}
}

// checkSet refuses the options of SET whose guarantees the store cannot give.
func checkSet(args [][]byte) string {
	for _, arg := range args[3:] {
		switch option := strings.ToUpper(string(arg)); option {
		case "NX", "XX", "IFEQ", "IFNE":
			return replyUnsupported("SET "+option, noCondition)
		case "GET":
			return replyUnsupported("SET GET", noTake)
		}
	}
	return ""
}

// setex returns SETEX or PSETEX.
func setex(unit timeUnit) func(*request) {
	return func(r *request) { r.setExpiring(r.args[3], unit, r.args[2]) }
}

func (r *request) setExpiring(value []byte, unit timeUnit, amount []byte) {
	deadline, problem := r.positiveDeadline(unit, amount)
	if problem != "" {
		r.fail(problem)
		return
	}
	r.do(writing(r.args[1], assign(value), dynamo.ExpireAt(deadline, 0)), r.replyOK)
}

// getex is GETEX KEY [EX n | PX n | EXAT n | PXAT n | PERSIST].
func getex(r *request) {
	option, amount, ok := parseExpiryOption(r.args[2:], "PERSIST")
	if !ok {
		r.fail(replySyntax)
		return
	}
	op, problem := reading(r.args[1], only()), ""
	then := func(x dynamo.Change) { op.steps = append(op.steps, dynamo.Step{Changes: []dynamo.Change{x}}) }
	switch option {
	case "":
	case "PERSIST":
		then(dynamo.Change{Do: dynamo.Persist, Value: []byte("string")})
	default:
		var deadline dynamo.Instant
		if deadline, problem = r.positiveDeadline(expiryOptions[option], amount); problem == "" {
			then(dynamo.ExpireAt(deadline, dynamo.IfString))
		}
	}
	r.do(op, r.expecting("string", func(e *entry) {
		if e.isText && problem != "" { // Redis looks at the key before it validates the time.
			r.fail(problem)
			return
		}
		r.replyText(e)
	}))
}

func mget(r *request) {
	ops := forKeys(r.keys(), func(key []byte) *operation { return reading(key, only()) })
	r.doAll(ops, func() {
		r.values(len(ops), func(i int) ([]byte, bool) { return ops[i].entry.text, ops[i].entry.isText })
	})
}

// mset sets keys independently, so other clients may see some of them before the rest.
func mset(r *request) {
	if len(r.args)%2 == 0 {
		r.fail(replyArity("mset"))
		return
	}
	values := map[string][]byte{} // The last value of a repeated key counts.
	for pair := range slices.Chunk(r.args[1:], 2) {
		values[string(pair[0])] = pair[1]
	}
	ops := forKeys(distinct(r.keys()), func(key []byte) *operation { return writing(key, assign(values[string(key)])) })
	r.ops, r.reply = ops, func() {
		err := failure(ops)
		if err == nil {
			r.ok()
			return
		}
		done := slices.DeleteFunc(slices.Clone(ops), func(op *operation) bool { return op.err != nil })
		r.fail(fmt.Sprintf("%s (%d of %d keys are set)", explain(err), len(done), len(ops)))
	}
}

// incrementing returns the operation that adds to a number: that of the key, or that of the one field given.
func incrementing(key []byte, by int64, field ...[]byte) *operation {
	view := only(field...)
	x := dynamo.Change{Path: view.Names, Do: dynamo.Increment, Value: strconv.AppendInt(nil, by, 10)}
	return &operation{key: key, steps: []dynamo.Step{{Changes: []dynamo.Change{x}, Back: true, View: view}}}
}

// increment replies with the sum that the coordinator knows.
func (r *request) increment(by int64) {
	r.do(incrementing(r.args[1], by), func(e *entry) {
		n, _ := parseInt(e.text)
		r.number(n)
	})
}

func incr(r *request) { r.increment(1) }
func decr(r *request) { r.increment(-1) }

func incrby(r *request) {
	if by, ok := r.integer(r.args[2]); ok {
		r.increment(by)
	}
}

func decrby(r *request) {
	switch by, ok := r.integer(r.args[2]); {
	case !ok:
	case by == math.MinInt64:
		r.fail("ERR decrement would overflow")
	default:
		r.increment(-by)
	}
}

// integer parses an argument, and replies with an error if it is no integer.
func (r *request) integer(arg []byte) (int64, bool) {
	n, ok := parseInt(arg)
	if !ok {
		r.fail(replyNoInteger)
	}
	return n, ok
}

// parseInt accepts only the canonical form of an integer, as Redis does: no plus sign, and no leading zeros.
func parseInt(b []byte) (int64, bool) {
	if len(b) == 0 || len(b) > 20 || b[0] != '-' && (b[0] < '0' || b[0] > '9') {
		return 0, false // Most values end here, which saves the allocation of an error.
	}
	n, err := strconv.ParseInt(string(b), 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == string(b)
}
