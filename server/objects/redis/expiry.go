package redis

import (
	"fmt"
	"math"
	"strings"

	"althing/protocol/dynamo"
)

// A timeUnit says how a command expresses a deadline.
type timeUnit struct {
	millis   int64 // in one unit
	absolute bool  // The time counts from 1970, and not from now.
}

var (
	seconds          = timeUnit{millis: 1000}
	milliseconds     = timeUnit{millis: 1}
	unixSeconds      = timeUnit{millis: 1000, absolute: true}
	unixMilliseconds = timeUnit{millis: 1, absolute: true}
)

// expiryOptions are the options of SET and GETEX that take a time.
var expiryOptions = map[string]timeUnit{
	"EX": seconds, "PX": milliseconds, "EXAT": unixSeconds, "PXAT": unixMilliseconds,
}

// longAgo is a deadline that has passed by every clock.
const longAgo dynamo.Instant = 1

// deadline returns the instant that n units stand for. ok is false if it overflows.
//
// Redis deletes a key whose new deadline is not in the future, so the result is then one that has passed. An absolute
// time is otherwise kept as it is: a member whose clock is ahead must not hide the key from the others.
func (u timeUnit) deadline(n int64, now dynamo.Instant) (_ dynamo.Instant, ok bool) {
	if n > math.MaxInt64/u.millis || n < math.MinInt64/u.millis {
		return 0, false
	}
	switch t := dynamo.Instant(n * u.millis); {
	case t <= 0:
		return longAgo, true
	case !u.absolute:
		return now + t, t <= math.MaxInt64-now
	case t == now:
		return now - 1, true
	default:
		return t, true
	}
}

// express returns a deadline in this unit, rounded to the nearest.
func (u timeUnit) express(deadline, now dynamo.Instant) int64 {
	if !u.absolute {
		deadline = max(0, deadline-now)
	}
	return int64((uint64(deadline) + uint64(u.millis/2)) / uint64(u.millis))
}

func (r *request) replyBadTime() string {
	return fmt.Sprintf("ERR invalid expire time in '%s' command", r.cmd.name)
}

// positiveDeadline parses the time of SET, SETEX or GETEX. problem, unless empty, is the error reply.
func (r *request) positiveDeadline(unit timeUnit, amount []byte) (_ dynamo.Instant, problem string) {
	n, ok := parseInt(amount)
	if !ok {
		return 0, replyNoInteger
	}
	deadline, ok := unit.deadline(n, r.c.s.now())
	if !ok || n <= 0 {
		return 0, r.replyBadTime()
	}
	return deadline, ""
}

// parseExpiryOption parses the options of SET or GETEX: one of expiryOptions with its amount, or flag, or none. An
// option may be repeated, and its last amount counts.
func parseExpiryOption(args [][]byte, flag string) (option string, amount []byte, ok bool) {
	for len(args) > 0 {
		next := strings.ToUpper(string(args[0]))
		_, timed := expiryOptions[next]
		switch {
		case option != "" && next != option:
			return "", nil, false
		case next == flag:
			args = args[1:]
		case timed && len(args) > 1:
			amount, args = args[1], args[2:]
		default:
			return "", nil, false
		}
		option = next
	}
	return option, amount, true
}

var expireConditions = map[string]dynamo.Condition{
	"NX": dynamo.IfNone, "XX": dynamo.IfSome, "GT": dynamo.IfLater, "LT": dynamo.IfEarlier,
}

// parseCondition parses the options of EXPIRE. problem, unless empty, is the error reply.
func parseCondition(args [][]byte) (all dynamo.Condition, problem string) {
	for _, arg := range args {
		c, ok := expireConditions[strings.ToUpper(string(arg))]
		if !ok {
			return 0, fmt.Sprintf("ERR Unsupported option %.128s", arg)
		}
		all |= c
	}
	switch {
	case all&dynamo.IfNone != 0 && all != dynamo.IfNone:
		return 0, "ERR NX and XX, GT or LT options at the same time are not compatible"
	case all&dynamo.IfLater != 0 && all&dynamo.IfEarlier != 0:
		return 0, "ERR GT and LT options at the same time are not compatible"
	}
	return all, ""
}

// expire returns EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT.
func expire(unit timeUnit) func(*request) {
	return func(r *request) {
		condition, problem := parseCondition(r.args[3:])
		if problem != "" {
			r.fail(problem)
			return
		}
		n, ok := r.integer(r.args[2])
		if !ok {
			return
		}
		deadline, ok := unit.deadline(n, r.c.s.now())
		if !ok {
			r.fail(r.replyBadTime())
			return
		}
		r.do(writing(r.args[1], dynamo.ExpireAt(deadline, condition)), r.replyChanged)
	}
}

func persist(r *request) { r.do(writing(r.args[1], dynamo.Change{Do: dynamo.Persist}), r.replyChanged) }

// ttl returns TTL, PTTL, EXPIRETIME or PEXPIRETIME.
func ttl(unit timeUnit) func(*request) {
	return func(r *request) {
		r.do(inspecting(r.args[1]), func(e *entry) {
			switch {
			case !e.exists():
				r.number(-2)
			case e.deadline == 0:
				r.number(-1)
			default:
				r.number(unit.express(e.deadline, r.c.s.now()))
			}
		})
	}
}
