// Package bubble runs a function in virtual time, and gives each simulated machine a clock of its own.
//
// Package testing/synctest advances time only when all goroutines are durably blocked, and a wait for a mutex does not
// count. Pebble, crypto/tls and gRPC all hold mutexes across I/O, which takes virtual time here, so the clock would
// stop. A binary that is built with BuildFlags makes those waits count (docs/internals/adr/0017-whole-clusters.md).
package bubble

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// BuildFlags are the flags of the go command for a binary in which Supported is true.
var BuildFlags = []string{"-tags=bubble", "-ldflags=-checklinkname=0"}

// Start is the date at which Run calls its function.
var Start = time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)

// Run calls f in virtual time. Goroutines that are still blocked when f returns are abandoned, as those of a crashed
// machine are. A process can call Run only once, because pools would carry channels into the next bubble.
func Run(t *testing.T, f func()) {
	if err := countMutexWaits(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if p := recover(); p != nil && !strings.Contains(fmt.Sprint(p), "main bubble goroutine has exited") {
			panic(p)
		}
	}()
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(Start))
		f()
	})
}
