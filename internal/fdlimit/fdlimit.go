// Package fdlimit divides the file descriptors of a process (RLIMIT_NOFILE), so that clients that leak connections
// cannot take those that a server needs for its files and its peers.
//
// The highest descriptors are a reserve. The kernel always assigns the lowest free number, so a connection with a
// number in the reserve proves that all lower ones are in use, and is closed. This holds across all listeners and
// members of one process, with any number of ranges. The reserve is spent as follows:
//
//	1/2   open tables of a store (Tables)
//	1/4   connections that peers open (Peers)
//	1/16  clients, so that some are served even if the server's own files use all other descriptors (Clients)
//	1/16  probes and scrapes, so that a server remains observable when it refuses clients (Monitors)
//	rest  the write-ahead log, compactions, snapshots, new ranges and connections to peers
package fdlimit

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// minReserve is enough for a member with a few ranges. It applies where a quarter of the limit is less.
	minReserve = 192
	// maxLimit stands for an unlimited or unknown limit.
	maxLimit = 1 << 30
	// warnInterval is the least time between two warnings of one listener.
	warnInterval = time.Minute
)

// budget returns the limit and the reserve. It reads the limit each time, so that prlimit takes effect at once.
func budget() (limit, reserve int) {
	limit = maxLimit
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) == nil {
		limit = int(min(r.Cur, maxLimit))
	}
	return limit, max(limit/4, min(limit/2, minReserve))
}

// Tables returns how many files a store may keep open between reads, with all its ranges.
func Tables() int {
	_, reserve := budget()
	return reserve / 2
}

// Peers returns how many connections may be open at the port for peers.
func Peers() int {
	_, reserve := budget()
	return reserve / 4
}

// The open connections in the reserve. Like descriptors, they are counted for the whole process.
var clients, monitors atomic.Int64

// Clients returns a listener that closes each connection beyond the clients' share, so that its client tries another
// member. Connections outside the reserve keep their types. It must wrap the system's listener directly.
func Clients(l net.Listener, log *slog.Logger) net.Listener {
	return &listener{Listener: l, log: log, borrowed: &clients}
}

// Monitors is like Clients, with a share of the reserve that clients cannot take.
func Monitors(l net.Listener, log *slog.Logger) net.Listener {
	return &listener{Listener: l, log: log, borrowed: &monitors}
}

type listener struct {
	net.Listener
	log      *slog.Logger
	borrowed *atomic.Int64
	warned   atomic.Pointer[time.Time]
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		limit, reserve := budget()
		if descriptor(c) < limit-reserve {
			return c, nil
		}
		if l.borrowed.Add(1) <= int64(reserve/16) {
			return &borrowedConn{c, sync.OnceFunc(func() { l.borrowed.Add(-1) })}, nil
		}
		l.borrowed.Add(-1)
		l.warn(c.RemoteAddr(), limit, reserve)
		_ = c.Close() // Nothing was written to it.
	}
}

func (l *listener) warn(remote net.Addr, limit, reserve int) {
	now := time.Now()
	if last := l.warned.Swap(&now); last != nil && now.Sub(*last) < warnInterval {
		l.warned.Store(last)
		return
	}
	l.log.Warn("refusing new connections, because the remaining file descriptors are reserved: find the clients "+
		"that leak connections, or raise the limit (LimitNOFILE of the service, or ulimit -n)",
		"address", l.Addr(), "remote", remote, "limit", limit, "reserved", reserve)
}

// descriptor returns the number of a connection's file descriptor, or -1 if it has none.
func descriptor(c net.Conn) int {
	number := -1
	if s, ok := c.(syscall.Conn); ok {
		if raw, err := s.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { number = int(fd) }) // It fails only on a closed connection.
		}
	}
	return number
}

// A borrowedConn uses a descriptor of the reserve.
type borrowedConn struct {
	net.Conn
	release func()
}

func (c *borrowedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
