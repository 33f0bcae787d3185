//go:build !linux

package node

import "time"

// threadTime returns the time on the wall: a thread uses no more than that.
func threadTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
