//go:build !bubble

package bubble

import "fmt"

// Supported reports whether this binary can call Run.
const Supported = false

func countMutexWaits() error {
	return fmt.Errorf("virtual time needs a binary that is built with %q", BuildFlags)
}
