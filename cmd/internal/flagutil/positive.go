package flagutil

import (
	"errors"
	"strconv"
)

// A Positive is an integer flag whose zero value means that it was not given. An explicit 0 is an error.
type Positive int

// UnmarshalText reads the value of a flag.
func (p *Positive) UnmarshalText(text []byte) error {
	n, err := strconv.Atoi(string(text))
	if err != nil {
		return errors.New("expected a whole number")
	}
	if n == 0 {
		return errors.New("expected at least 1, or no such flag for the default")
	}
	*p = Positive(n)
	return nil
}
