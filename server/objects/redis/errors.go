package redis

import (
	"errors"
	"fmt"
	"strings"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// These are error replies of Redis.
const (
	replyWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value"
	replyNoInteger = "ERR value is not an integer or out of range"
	replySyntax    = "ERR syntax error"
	replyWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
)

func replyArity(name string) string {
	return fmt.Sprintf("ERR wrong number of arguments for '%s' command", name)
}

var errReplySize = fmt.Errorf("the reply would exceed %d bytes: read fewer values at a time", maxOutput)

// A partialError is a refusal of one part of a request, when other parts may have taken effect.
type partialError struct{ cause error }

func (e partialError) Error() string {
	return "this part of the request was not executed, but other parts may have been: " + e.cause.Error()
}

// refusedOutright reports whether an error guarantees that a command had no effect.
func refusedOutright(err error) bool {
	_, ok := errors.AsType[*objects.Refusal](err)
	return ok
}

// unavailable reports whether a command had no effect, and may succeed later.
func unavailable(err error) bool {
	r, ok := errors.AsType[*objects.Refusal](err)
	return ok && (r.Why == objects.TooFew || r.Why == objects.Behind || r.Why == objects.Busy)
}

// explain returns the error reply for an error. Clients may repeat a request after NOREPLICAS and TRYAGAIN, so these
// codes are only for requests that had no effect.
func explain(err error) string {
	if _, ok := errors.AsType[partialError](err); ok {
		return "PARTIAL " + err.Error()
	}
	if errors.Is(err, objects.ErrUnsure) {
		return "UNSURE " + err.Error()
	}
	r, ok := errors.AsType[*objects.Refusal](err)
	if !ok {
		return "ERR " + err.Error()
	}
	switch r.Why {
	case objects.Invalid:
		switch {
		case strings.Contains(r.Text, dynamo.WrongType):
			return replyWrongType
		case strings.Contains(r.Text, dynamo.NoNumber):
			return replyNoInteger
		case strings.Contains(r.Text, dynamo.Overflow):
			return "ERR increment or decrement would overflow"
		}
	case objects.TooFew:
		return "NOREPLICAS too few nodes can be reached: " + r.Text
	case objects.Behind, objects.Busy:
		return "TRYAGAIN " + r.Text
	case objects.Denied:
		return "NOPERM " + r.Text
	}
	return "ERR " + r.Text
}
