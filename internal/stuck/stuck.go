// Package stuck lets a test hold a goroutine up at a lock, and know when it is there.
// So a test shows in which order a function does two things, without a pause.
package stuck

import (
	"runtime"
	"strings"
)

// AtLock returns when some goroutine waits for a sync.Mutex within function, which is
// named as in a stack: "(*Group).processInbox".
func AtLock(function string) {
	for stacks := make([]byte, 1<<20); ; runtime.Gosched() {
		for one := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			state, calls, _ := strings.Cut(one, "\n")
			if strings.Contains(state, "[sync.Mutex.Lock") && strings.Contains(calls, function+"(") {
				return
			}
		}
	}
}
