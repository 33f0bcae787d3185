//go:build bubble

package bubble

import (
	"fmt"
	"slices"
	_ "unsafe" // for go:linkname
)

// Supported reports whether this binary can call Run.
const Supported = true

// knownReasons is a lower bound on the length of the runtime's two tables, which are indexed by wait reason.
const knownReasons = 32

//go:linkname reasonNames runtime.waitReasonStrings
var reasonNames [knownReasons]string

//go:linkname durablyBlocked runtime.isIdleInSynctest
var durablyBlocked [knownReasons]bool

// countMutexWaits makes a goroutine that waits for a mutex durably blocked.
func countMutexWaits() error {
	for _, name := range []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock"} {
		i := slices.Index(reasonNames[:], name)
		if i < 0 {
			return fmt.Errorf("this Go runtime has no wait reason %q: adapt package bubble to it", name)
		}
		durablyBlocked[i] = true
	}
	return nil
}
