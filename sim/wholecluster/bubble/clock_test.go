package bubble

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestJumpsLeaveTheMonotonicClockAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClock()
		began := c.Now()
		c.SetDrift(0.25)
		<-c.After(5 * time.Second)
		c.Jump(-time.Hour)
		if got, truly := c.Since(began), time.Since(began); got != 5*time.Second || truly != 4*time.Second {
			t.Errorf("the clock has advanced by %v in %v", got, truly)
		}
		if offset := time.Until(c.Date()); offset != -time.Hour {
			t.Errorf("the wall clock is off by %v", offset)
		}
	})
}
