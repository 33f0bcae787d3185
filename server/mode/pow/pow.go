// Package pow is the deployment mode in which a proof-of-work chain is the log. Members sign as in package bft. The
// mode adds the mining settings, and routes for the chain's headers and for writes that are not yet confirmed.
// [Mode] is for a chain with fixed miners, and [OpenMode] for a network that any miner may join.
package pow

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"althing/process"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/node"
	"althing/server/objects"
)

// HeadersPath is where a member serves the headers of its chain over HTTP: 80 bytes each, the oldest first.
const HeadersPath = "/headers"

// Settings configure mining. All members need the same Interval and Effort.
type Settings struct {
	Interval time.Duration // target time between blocks
	Effort   uint64        // expected hashes for each of the first blocks
	Depth    int           // confirmations before a write is acknowledged
	Share    float64       // of one processor; see node.Limits
	// Open is nil for a chain with fixed miners. Otherwise Interval and Effort follow from its network.
	Open *OpenSettings
}

// Mode is the deployment mode of a proof-of-work chain.
type Mode struct {
	*bft.Mode
	settings Settings
	chain    chainView
}

// Runs reports whether p seals blocks by proof of work.
func Runs(p process.Protocol) bool { return p.Facts.Seals }

// RunsOpen reports whether p does, and the settings are those of an open network.
func (s Settings) RunsOpen(p process.Protocol) bool { return Runs(p) && s.Open != nil }

// New returns the mode for a member.
func New(h *deploy.Host, keys bft.Signing, s Settings) *Mode {
	return &Mode{Mode: bft.New(h, keys), settings: s}
}

// VariantError takes a variant for a block time and an initial hash rate.
func (m *Mode) VariantError(created string) error {
	return fmt.Errorf("%s was created with %s, and not with %s: members that differ refuse each other's blocks: "+
		"start with the same one", m.Host.Dir.Path, created, m.Host.Protocol.Variant)
}

// Witnesses returns f+1 of 2f+1, because proof of work tolerates any minority of Byzantine miners.
func (m *Mode) Witnesses() int {
	miners := max(len(m.Host.Store.Members()), len(m.Host.Self.Identity().Keys))
	return (miners-1)/2 + 1
}

// ConfirmRemoval reports false, because the miners are fixed.
func (m *Mode) ConfirmRemoval(context.Context) bool { return false }

// ConfigureNode adds the mining settings.
func (m *Mode) ConfigureNode(o *node.Options) error {
	m.configureMining(o)
	return m.Mode.ConfigureNode(o)
}

func (m *Mode) configureMining(o *node.Options) {
	s := m.settings
	o.Config.Interval, o.Config.Effort, o.Config.Depth, o.SealShare = s.Interval, s.Effort, s.Depth, s.Share
}

// Register adds HeadersPath.
func (m *Mode) Register(e deploy.Endpoints) {
	e.Diagnostics.HandleFunc("GET "+HeadersPath, m.serveHeaders)
}

// ClientHandler adds UnconfirmedPath.
func (m *Mode) ClientHandler(next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+UnconfirmedPath, m.Host.UnlessRebuilding(m.serveUnconfirmed(objects.NewUsers(m.Host.Store))))
	mux.Handle("/", next)
	return mux
}

func (m *Mode) serveHeaders(w http.ResponseWriter, r *http.Request) {
	b, err := m.Host.Group.Headers(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = w.Write(b) // A write fails only if the client is gone.
}
