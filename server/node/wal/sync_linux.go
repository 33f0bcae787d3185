package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Boot returns the kernel's boot ID, or "" if it cannot be read.
func (dir) Boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(id)
}

// Evict drops the file's clean pages from the page cache.
func (f file) Evict() error {
	return os.NewSyscallError("fadvise", unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// datasync makes f's data durable without its times. On a file whose blocks
// have all been written before it journals nothing.
func datasync(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
