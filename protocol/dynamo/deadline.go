package dynamo

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
)

// An Instant is a time in milliseconds since 1970. As a deadline, 0 stands for none, and a value is visible up to and
// including that millisecond, as in Redis.
type Instant int64

// never is the deadline that Persist stores. It is later than any other, so it wins against concurrent ones.
const never Instant = math.MaxInt64

// InstantOf returns t, rounded down.
func InstantOf(t time.Time) Instant { return Instant(t.UnixMilli()) }

// Time returns the instant as a time.
func (t Instant) Time() time.Time { return time.UnixMilli(int64(t)) }

// passed reports whether t is a deadline before now.
func (t Instant) passed(now Instant) bool { return t != 0 && t < now }

// A Condition restricts an Expire. Several can be combined with |. They are evaluated on what the coordinator has read,
// so concurrent changes may all meet theirs.
type Condition uint8

const (
	IfNone    Condition = 1 << iota // The key has no deadline.
	IfSome                          // The key has a deadline.
	IfLater                         // The key has an earlier deadline.
	IfEarlier                       // The key has a later deadline, or none.
	IfString                        // The key holds a string or a number.
)

// conditions are the words for the bits of a Condition.
var conditions = []string{"nx", "xx", "gt", "lt", "string"}

// ExpireAt returns the change that gives an existing key a deadline. One that has passed hides the key at once.
func ExpireAt(deadline Instant, only Condition) Change {
	b := strconv.AppendInt(nil, int64(min(max(1, deadline), never-1)), 10)
	for i, word := range conditions {
		if only&(1<<i) != 0 {
			b = append(append(b, ' '), word...)
		}
	}
	return Change{Do: Expire, Value: b}
}

var errDeadline = errors.New("a deadline is a positive number of milliseconds since 1970, optionally followed by " +
	"nx, xx, gt, lt or string")

// deadline reads the value of an Expire, or of a Persist, which has only conditions.
func (x *Change) deadline() (deadline Instant, only Condition, err error) {
	words := strings.Fields(string(x.Value))
	if x.Do == Persist {
		deadline, only = never, IfSome
	} else if len(words) > 0 {
		n, err := strconv.ParseInt(words[0], 10, 64)
		if err == nil && Instant(n) != never {
			deadline, words = Instant(n), words[1:]
		}
	}
	if deadline <= 0 {
		return 0, 0, errDeadline
	}
	for _, word := range words {
		i := index(conditions, word)
		if i < 0 {
			return 0, 0, errDeadline
		}
		only |= 1 << i
	}
	return deadline, only, nil
}

// permits reports whether a key whose deadline is current may be given the next one. It ignores IfString.
func (c Condition) permits(current, next Instant) bool {
	switch {
	case c&IfNone != 0 && current != 0, c&IfSome != 0 && current == 0:
		return false
	case c&IfLater != 0 && (current == 0 || next <= current):
		return false
	}
	return c&IfEarlier == 0 || current == 0 || next < current
}
