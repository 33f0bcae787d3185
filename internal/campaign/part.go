// Package campaign divides long work between machines that do not talk to each other, and joins their results.
//
// Each machine runs the same command with another Part, and prints its Result as one line among its other output. So
// the logs are all that has to be collected.
package campaign

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// MaxParts is the most that an indexed Job of Kubernetes runs simultaneously.
const MaxParts = 100_000

// A Part is one of several equal shares of some work. The zero value is all of it.
type Part struct {
	Number int // from 1
	Of     int
}

// Divided reports whether a part was asked for.
func (p Part) Divided() bool { return p.Of > 0 }

// String returns I/N.
func (p Part) String() string { return fmt.Sprintf("%d/%d", p.Number, p.Of) }

// MarshalText implements encoding.TextMarshaler.
func (p Part) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText reads I/N. People count from 1 and Kubernetes from 0, so 0/N is N/N: either way all parts are done.
func (p *Part) UnmarshalText(text []byte) error {
	first, second, _ := strings.Cut(string(text), "/")
	i, badNumber := strconv.Atoi(strings.TrimSpace(first))
	n, badCount := strconv.Atoi(strings.TrimSpace(second))
	if badNumber != nil || badCount != nil || i < 0 || i > n || n < 1 || n > MaxParts {
		return fmt.Errorf("%q: expected I/N, such as 3/8 for the third of eight parts, with at most %d parts", text,
			MaxParts)
	}
	*p = Part{(i+n-1)%n + 1, n}
	return nil
}

// Share returns the consecutive items of this part, of so many that are numbered from 0.
func (p Part) Share(items uint64) (first, count uint64) {
	if !p.Divided() {
		return 0, items
	}
	end := func(parts int) uint64 {
		high, low := bits.Mul64(items, uint64(parts))
		n, _ := bits.Div64(high, low, uint64(p.Of))
		return n
	}
	return end(p.Number - 1), end(p.Number) - end(p.Number-1)
}

// Has reports whether an item, from 0, is of this part if the parts take turns: for work whose neighbours are alike.
func (p Part) Has(item int) bool { return !p.Divided() || item%p.Of == p.Number-1 }
