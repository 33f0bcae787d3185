package engine

import "golang.org/x/sys/unix"

// dropPages ignores errors, since a file system without a page cache may refuse the advice.
func dropPages(fd uintptr) { _ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) }
