//go:build unix

package listen

import "golang.org/x/sys/unix"

// setReuse sets the options on a socket.
func (o Options) setReuse(fd int) (err error) {
	if o.ReusePort {
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}
	if o.ReuseAddress && err == nil {
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	return err
}
