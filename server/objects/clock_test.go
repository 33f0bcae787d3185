package objects

import (
	"testing"
	"time"
)

func TestClusterClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	const begin = 56 * year
	wrong, elapsed := year, time.Duration(0) // the system clock starts a year ahead
	c := newClusterClock(func() (wall, monotonic time.Duration) { return begin + elapsed + wrong, elapsed })
	want := func(when string, off time.Duration) {
		t.Helper()
		elapsed += time.Minute
		if got, correction := c.now(); got != begin+elapsed+off || correction != off-wrong {
			t.Errorf("%s: off by %v with a correction of %v, want off by %v", when, got-begin-elapsed, correction, off)
		}
	}
	c.agree([]time.Duration{-year}, 5)
	want("without a majority", year)
	c.agree([]time.Duration{-year, -year}, 5)
	want("outvoted", 0)
	wrong = time.Second
	want("after the repair", time.Second)
	c.agree([]time.Duration{-time.Second, year}, 3)
	want("beside a fast member", time.Second)
	wrong = -year
	want("after a jump, before any comparison", time.Second)
	c.agree([]time.Duration{0, 0}, 3)
	want("after all clocks jumped", -year)
	c.agree([]time.Duration{year}, 2)
	want("as the slower one of two", -year)
}
