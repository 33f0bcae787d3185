package sharded

import "time"

const (
	// kernelEvery is how often the kernel is asked for the error bound of its clock.
	kernelEvery = 100 * time.Millisecond
	// kernelSlack is what the kernel may not have added to its bound yet: it adds 500 ppm, once a second.
	kernelSlack = 550 * time.Microsecond
	// maxUncertainty is the bound above which the clock is of no use: each write would wait twice as long.
	maxUncertainty = time.Second
)

// A kernelClock has the bound that a program such as chrony has told the kernel.
type kernelClock struct {
	asked time.Time
	bound time.Duration
	known bool
}

// bounds returns the interval, since the Unix epoch, that contains the true time. A stated uncertainty replaces the
// kernel's.
func (k *kernelClock) bounds(now time.Time, stated time.Duration) (earliest, latest time.Duration, ok bool) {
	by := stated
	if ok = stated > 0; !ok {
		if now.Sub(k.asked) >= kernelEvery {
			k.asked = now
			k.bound, k.known = maxError()
		}
		by, ok = k.bound+kernelSlack, k.known && k.bound <= maxUncertainty
	}
	date := time.Duration(now.UnixNano())
	return date - by, date + by, ok
}
