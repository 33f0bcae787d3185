//go:build !linux

package engine

// dropPages does nothing, because only Linux can evict a single file.
func dropPages(uintptr) {}
