package pow

import (
	"context"
	"slices"
	"time"

	"althing/protocol/nakamoto"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/telemetry"
)

const (
	// reportEvery is how often a miner that syncs logs its progress.
	reportEvery = 5 * time.Second
	// lonelyAfter is how long a miner goes without peers before it says so, and asks its --join URLs for addresses.
	lonelyAfter = 5 * time.Second
	// roleSyncing is the role of a process that catches up.
	roleSyncing = "syncing"
)

// awaitReplay has the member restart with the genesis state when the process asks for that.
func (m *OpenMode) awaitReplay(ctx context.Context) {
	for range m.Host.NowAndEvery(ctx, m.Host.Heartbeat) {
		if m.chain.needsReplay.Load() {
			m.Host.Store.Condemn(deploy.ErrReplay)
			return
		}
	}
}

func (m *OpenMode) progress() nakamoto.Sync {
	if s := m.chain.sync.Load(); s != nil {
		return *s
	}
	return nakamoto.Sync{Behind: true}
}

// reportSync logs the progress of each sync that takes a while, and its end.
func (m *OpenMode) reportSync(ctx context.Context) {
	h := m.Host
	var reported time.Time // zero: no sync is being reported
	for range h.Ticks(ctx, core.PollInterval) {
		st, _ := h.Group.Status()
		switch s := m.progress(); {
		case st.Role == roleSyncing && s.Peers > 0 && (reported.IsZero() || h.Since(reported) >= reportEvery):
			reported = h.Clock.Now()
			h.Log.Info("syncing the chain", "applied", s.Applied, "height", s.Height, "target", s.Target,
				"peers", s.Peers)
		case st.Role != roleSyncing && !reported.IsZero():
			reported = time.Time{}
			h.Log.Info("synced the chain", "height", s.Height, "peers", s.Peers)
		}
	}
}

// seekPeers asks the operator's URLs for addresses at the start, and whenever the miner has no peers. It warns once for
// each such time.
func (m *OpenMode) seekPeers(ctx context.Context) {
	h, warned := m.Host, false
	if len(m.settings.Seeds) == 0 { // Otherwise it has just asked them.
		if err := m.askForPeers(ctx); err != nil && ctx.Err() == nil {
			h.Log.Warn("--join has given no addresses of this data directory's network", "error", err)
		}
	}
	for range h.Ticks(ctx, lonelyAfter) {
		s := m.Network()
		if len(s.Peers) > 0 {
			warned = false
			continue
		}
		if err := m.askForPeers(ctx); !warned && ctx.Err() == nil {
			warned = true
			m.warnLonely(s.LastError, err)
		}
	}
}

func (m *OpenMode) hasJoinURLs() bool {
	return m.settings.Contact != nil && len(m.settings.Contact.URLs) > 0
}

func (m *OpenMode) askForPeers(ctx context.Context) error {
	if !m.hasJoinURLs() {
		return nil
	}
	_, seeds, err := m.settings.Contact.ask(ctx)
	m.overlay.Add(seeds)
	return err
}

// warnLonely says what follows from having no peers, and what may help.
func (m *OpenMode) warnLonely(lastDial string, join error) {
	const text = "this miner has no peers, so it confirms no writes: "
	switch log := m.Host.Log; {
	case m.isFounder() && len(m.settings.Network.Founders) == 1:
		log.Info("this founder has no peers, and confirms writes alone. If other miners run, they may undo them")
	case !m.hasJoinURLs():
		log.Warn(text+"let another miner join it, or restart it with --join and the URL of a running one",
			"last dial", lastDial)
	case join != nil:
		log.Warn(text+"no URL of --join leads to its network", "error", join, "last dial", lastDial)
	default:
		log.Warn(text+"check that their peer ports can be reached. If they use TLS there, add --peer-auto-tls, or "+
			"--peer-cert-file and --peer-key-file, with https:// in --listen-peer-urls", "last dial", lastDial)
	}
}

// Network implements deploy.Operations.
func (m *OpenMode) Network() *deploy.NetworkStatus {
	o, p := m.overlay.Status(), m.progress()
	s := &deploy.NetworkStatus{ID: m.settings.Network.String(), Registered: m.isFounder(),
		Peers: slices.Concat(o.Outbound, o.Inbound), Height: p.Height, Target: p.Target}
	if len(s.Peers) == 0 {
		s.LastError = o.LastError
	}
	return s
}

// Sample adds the metrics of the overlay and the chain.
func (m *OpenMode) Sample(s *telemetry.Sample) {
	o, p := m.overlay.Status(), m.progress()
	s.Overlay = telemetry.Overlay{Inbound: len(o.Inbound), Outbound: len(o.Outbound), Addresses: o.Addresses,
		Banned: o.Banned, Height: p.Height, Target: p.Target, Bans: o.Bans, Refused: o.Refused, Dropped: o.Dropped,
		SentBytes: o.SentBytes, ReceivedBytes: o.ReceivedBytes}
}
