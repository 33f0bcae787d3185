//go:build !linux

package sharded

import "time"

// maxError knows no bound: only Linux is asked for one.
func maxError() (time.Duration, bool) { return 0, false }
