package flagutil

import (
	"errors"
	"strconv"
)

// A Positive is a number whose flag may be left out: 0 is then the default, and not a number that one can ask for.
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
