//go:build !linux && !darwin

package backup

import "os"

// inUse does not know here whether etcd has the database open.
func inUse(*os.File) error { return nil }

// freeBytes is not known here: a full disk is noticed when it is full.
func freeBytes(string) (free uint64, known bool) { return 0, false }

// SameDisk reports whether two files are known to be on one file system, which here they never are.
func SameDisk(string, string) bool { return false }
