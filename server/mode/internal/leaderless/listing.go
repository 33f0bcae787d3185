package member

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

// listingGrace bounds how long after its start a member of a leaderless store delays clients until it is listed. Such
// a store needs no leader, so it could acknowledge writes, and look ready, before the first election. After this time
// it serves anyway, because it must stay available without a quorum.
const listingGrace = 10 * time.Second

// awaitListing returns once the member list has this member's name, or listingGrace after opened.
func (m *Member) awaitListing(ctx context.Context, opened time.Time) {
	if time.Since(opened) >= listingGrace {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, opened.Add(listingGrace))
	defer cancel()
	m.server.AwaitRecord(ctx)
}

// delayUntilListed makes the APIs of a leaderless store wait for awaitListing: the Redis listeners, and the store's
// routes in api.
func (m *Member) delayUntilListed(api http.Handler) http.Handler {
	if !keeps(m.c.Protocol) {
		return api
	}
	opened := time.Now()
	for i, l := range m.c.Redis {
		m.c.Redis[i] = &delayedListener{l, func() { m.awaitListing(context.Background(), opened) }}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if first == "tx" || slices.Contains(ofObjects, first) {
			m.awaitListing(r.Context(), opened)
		}
		api.ServeHTTP(w, r)
	})
}

// A delayedListener calls wait before it accepts a connection.
type delayedListener struct {
	net.Listener
	wait func()
}

func (l *delayedListener) Accept() (net.Conn, error) {
	l.wait()
	return l.Listener.Accept()
}
