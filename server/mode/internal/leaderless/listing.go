package leaderless

import (
	"context"
	"net"
	"net/http"
	"time"

	"althing/server/member/deploy"
)

// listingGrace bounds how long after its start a member of a leaderless store delays clients until it is listed. Such
// a store needs no leader, so it could acknowledge writes, and look ready, before the first election. After this time
// it serves anyway, because it must stay available without a quorum.
const listingGrace = 10 * time.Second

// A ListingGate delays the clients of a leaderless store until the member list has this member's name. It refuses them
// while the member rebuilds the store that has the users.
type ListingGate struct {
	host   *deploy.Host
	opened time.Time
}

// NewListingGate returns a gate whose grace period starts now.
func NewListingGate(h *deploy.Host) *ListingGate { return &ListingGate{h, h.Clock.Now()} }

func (g *ListingGate) wait(ctx context.Context) {
	left := listingGrace - g.host.Since(g.opened)
	if left <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	g.host.Server.AwaitRecord(ctx)
}

// Handler returns api behind the gate.
func (g *ListingGate) Handler(api http.Handler) http.Handler {
	return g.host.UnlessRebuilding(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.wait(r.Context())
		api.ServeHTTP(w, r)
	}))
}

// Listener returns l behind the gate.
func (g *ListingGate) Listener(l net.Listener) net.Listener { return &gatedListener{l, g} }

type gatedListener struct {
	net.Listener
	gate *ListingGate
}

func (l *gatedListener) Accept() (net.Conn, error) {
	l.gate.wait(context.Background())
	for {
		conn, err := l.Listener.Accept()
		if err != nil || !l.gate.host.Rebuilding() {
			return conn, err
		}
		_ = conn.Close() // The client tries again, or another member.
	}
}
