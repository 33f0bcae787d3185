// Package retry computes how long to wait before the next attempt, and runs an operation
// with such retries: exponential backoff with random jitter.
package retry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// A Policy defines the number of attempts and the pauses between them.
type Policy struct {
	Attempts   int           // tries in all, the first one too; 0: no bound
	Initial    time.Duration // before the second try
	Max        time.Duration // no pause is longer, jitter included
	Multiplier float64       // of one pause to the next, at least 1
	Jitter     float64       // a pause is drawn from its own length ± this part of it
}

// Consensus is for requests to a replicated service, where a new leader may
// have to be elected first: pauses of 50 ms to 10 s, 22.75 s in all.
var Consensus = Policy{Attempts: 10, Initial: 50 * time.Millisecond, Max: 10 * time.Second, Multiplier: 2, Jitter: 0.25}

// Delay returns the pause before attempt n, which is at least 2. u is a random number in
// [0, 1).
func (p Policy) Delay(n int, u float64) time.Duration {
	d := float64(p.Initial) * math.Pow(p.Multiplier, float64(n-2))
	d = min(d, float64(p.Max)) // or the power, far out, would leave no room for jitter
	d *= 1 + p.Jitter*(2*u-1)
	return time.Duration(min(d, float64(p.Max)))
}

// Horizon returns the longest time from the start of the first attempt to the end of the
// last one, if no attempt takes longer than try. A repeated request may arrive this much
// later than the first one, so a server that remembers requests to recognize duplicates
// must remember them for longer. It returns an error if the number of attempts is
// unlimited or try is negative. The result is at most 292 years.
func (p Policy) Horizon(try time.Duration) (time.Duration, error) {
	if p.Attempts < 1 || p.Attempts > maxAttempts || try < 0 {
		return 0, fmt.Errorf("retry: %d tries of %v each: want 1 to %d, and at least 0s: without a "+
			"bound a request may arrive at any time", p.Attempts, try, maxAttempts)
	}
	sum := float64(try) * float64(p.Attempts)
	for n := 2; n <= p.Attempts; n++ {
		sum += float64(p.Delay(n, 1))
	}
	if sum >= math.MaxInt64 {
		return math.MaxInt64, nil
	}
	return time.Duration(sum), nil
}

// maxAttempts bounds what Horizon sums.
const maxAttempts = 100_000

// Within returns the longest time that one attempt may take so that Horizon stays below
// window, the time for which the server remembers requests. It returns an error if the
// pauses alone exceed the window.
func (p Policy) Within(window time.Duration) (try time.Duration, err error) {
	pauses, err := p.Horizon(0)
	if err != nil {
		return 0, err
	}
	try = (window - pauses - 1) / time.Duration(p.Attempts)
	if window <= pauses || try <= 0 {
		return 0, fmt.Errorf("retry: the pauses between %d tries are up to %v, and duplicates are "+
			"remembered for %v: remember them for longer, or try less", p.Attempts, pauses, window)
	}
	return try, nil
}

// permanent marks an error that another try will not mend.
type permanent struct{ error }

func (p permanent) Unwrap() error { return p.error }

// Permanent wraps err so that Do stops immediately.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanent{err}
}

// A Class says whether an operation may be repeated after an error.
type Class uint8

const (
	// Transient means that the attempt had no effect, and that another may succeed.
	Transient Class = iota
	// Ambiguous means that the attempt may have had an effect, but that a repetition is harmless.
	Ambiguous
	// Final means that a repetition is useless or unsafe.
	Final
)

// Classified is an error that knows its Class, like those of package althing. All others are Transient.
type Classified interface {
	error
	RetryClass() Class
}

func classOf(err error) Class {
	if c, ok := errors.AsType[Classified](err); ok {
		return c.RetryClass()
	}
	return Transient
}

// Do calls op until it succeeds, returns a Permanent or Final error, has used all attempts, or ctx ends. It returns nil
// or the last error of op, joined with that of ctx if that ended it. An earlier Ambiguous error is joined in front of
// it, because that attempt may still have had an effect.
//
// rand returns random numbers in [0, 1) for the jitter. If op may have had an effect although it failed, and its errors
// are not Classified, it needs an identity that makes a repetition harmless.
func Do(ctx context.Context, p Policy, rand func() float64, op func(context.Context) error) error {
	var ambiguous error
	err := repeat(ctx, p, rand, func(ctx context.Context) error {
		err := op(ctx)
		if classOf(err) == Ambiguous {
			ambiguous = err
		}
		return err
	})
	if err != nil && ambiguous != nil && classOf(err) != Ambiguous {
		return errors.Join(ambiguous, fmt.Errorf("a later attempt: %w", err))
	}
	return err
}

func repeat(ctx context.Context, p Policy, rand func() float64, op func(context.Context) error) error {
	for n := 1; ; n++ {
		err := op(ctx)
		var final permanent
		switch {
		case err == nil:
			return nil
		case errors.As(err, &final):
			return final.error
		case classOf(err) == Final:
			return err
		case p.Attempts > 0 && n >= p.Attempts:
			return fmt.Errorf("given up after %d tries: %w", n, err)
		}
		t := time.NewTimer(p.Delay(n+1, rand()))
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return errors.Join(ctx.Err(), err)
		}
	}
}
