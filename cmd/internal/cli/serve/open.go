package serve

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/member"
	"althing/server/member/core"
	"althing/server/mode"
	"althing/server/mode/pow"
	"althing/server/overlay"
)

// openFlags are for a proof-of-work network that any miner may join.
type openFlags struct {
	Open      bool
	NetworkID string `name:"network-id" placeholder:"ID"`
}

// FlagHelp implements terminal.FlagHelper.
func (openFlags) FlagHelp() map[string]string {
	return map[string]string{
		"open": "With nakamoto: found a network that any miner may join with --join, without approval " +
			"(docs/operating/open-network.md). It never changes, and all founders need it.",
		"network-id": "With nakamoto: refuse any open network but the one with this ID, which its miners log.",
	}
}

// savedIdentity returns the identity in the data directory, or nil.
func savedIdentity(cfg *instance.Config) *core.Identity {
	return member.SavedIdentity(core.Dir{FS: core.OS{}, Path: cfg.Dir})
}

// joinURLs returns the URLs through which a new member joins.
func joinURLs(c *member.Config) []string { return slices.Concat(c.Join, c.Others) }

// isUnregistered reports whether the member is, or is about to become, a miner that has joined an open network.
func isUnregistered(cfg *instance.Config) bool {
	if id := savedIdentity(cfg); id != nil {
		return id.Unregistered()
	}
	return cfg.Member.Protocol.Facts.Seals && len(joinURLs(&cfg.Member)) > 0
}

// allowWildcards lets a miner that joins listen on all interfaces without advertising anything. Its peers put the
// address that they see in place of the wildcard, and nobody else is told its client URLs.
func (s *Command) allowWildcards(cfg *instance.Config) {
	id := savedIdentity(cfg)
	if !cfg.Member.Protocol.Facts.Seals || id == nil && len(s.Join) == 0 || id != nil && !id.Unregistered() {
		return
	}
	if len(s.AdvertiseClientURLs) == 0 {
		s.AdvertiseClientURLs = withLocalhost(cfg.ClientURLs)
	}
	if len(s.InitialAdvertisePeerURLs) == 0 {
		s.InitialAdvertisePeerURLs = s.ListenPeerURLs
	}
}

// configureOpenNetwork has the member find its open network when it starts, if it belongs to one.
func (s *Command) configureOpenNetwork(cfg *instance.Config) (err error) {
	c, id := &cfg.Member, savedIdentity(cfg)
	var pinned uint64
	if s.NetworkID != "" {
		if pinned, err = strconv.ParseUint(s.NetworkID, 16, 64); err != nil || len(s.NetworkID) != 16 || pinned == 0 {
			return terminal.Wrong("network-id", s.NetworkID, "expected the 16 hexadecimal digits that a miner logs")
		}
	}
	flag, value := "open", any(true)
	if !s.Open {
		flag, value = "network-id", s.NetworkID
	}
	switch open := id != nil && id.InOpenNetwork() || id == nil && (s.Open || len(joinURLs(c)) > 0); {
	case !s.Open && pinned == 0 && (!open || !c.Protocol.Facts.Seals):
		return nil
	case !c.Protocol.Facts.Seals:
		return terminal.Wrong(flag, value, "only nakamoto has open networks, and the protocol is %s", c.Protocol.Name)
	case id != nil && id.JustRestored() || id == nil && member.HasData(cfg.Dir):
		return terminal.Wrong(flag, value, "%s has restored data or those of etcd, which miners that join could not "+
			"verify: leave the flag out for a closed chain, or found the network with an empty data directory, and "+
			"copy the keys into it with althing migrate", cfg.Dir)
	case id != nil && !open:
		return terminal.Wrong(flag, value, "%s belongs to a closed cluster, which cannot be opened: leave the flag "+
			"out, or use an empty data directory", cfg.Dir)
	case !open:
		return terminal.Wrong(flag, value, "add --join with the URL of one of the network's miners")
	case c.Discover != nil:
		return terminal.Wrong(flag, value, "an open network needs no discovery: list its founders in --initial-cluster")
	}
	cfg.Prepare = func(ctx context.Context, c *member.Config, settings *mode.Settings, log *slog.Logger) error {
		return s.findNetwork(ctx, c, settings, pinned, log)
	}
	return nil
}

// findNetwork takes the description of the network from the data directory, from a running miner, or from the flags of
// a founder. The mining settings follow from it.
func (s *Command) findNetwork(
	ctx context.Context, c *member.Config, settings *mode.Settings, pinned uint64, log *slog.Logger,
) (err error) {
	contact := &pow.Contact{Env: c.WithDefaults(), URLs: joinURLs(c), ClientTLS: c.ClientTLS, PeerTLS: c.PeerTLS,
		Network: pinned}
	var n *pow.Network
	var seeds []overlay.Seed
	switch id := member.SavedIdentity(core.Dir{FS: core.OS{}, Path: c.Dir}); {
	case id != nil && id.InOpenNetwork():
		n, err = pow.SavedNetwork(id)
	case len(contact.URLs) > 0:
		log.Info("asking for the description of the open network", "urls", contact.URLs)
		n, seeds, err = contact.Join(ctx)
	default:
		n, err = pow.NewNetwork(c.Token, c.Founders, settings.Signing.Members, s.BlockTime, s.InitialHashRate)
	}
	if err == nil {
		err = s.checkAgainst(n, pinned)
	}
	if err != nil {
		return err
	}
	contact.Network = n.ID()
	settings.Sealing.Open = &pow.OpenSettings{Network: n, Seeds: seeds, Contact: contact}
	c.Protocol.Variant = n.Variant()
	c.Election = max(time.Duration(s.ElectionTimeout)*time.Millisecond, time.Duration(s.Confirmations)*n.Interval)
	return nil
}

// checkAgainst returns an error if a flag that was given contradicts the network.
func (s *Command) checkAgainst(n *pow.Network, pinned uint64) error {
	const text = "the network has %v, which never changes: leave this flag out"
	switch {
	case pinned != 0 && pinned != n.ID():
		return terminal.Wrong("network-id", s.NetworkID, "the data directory or the founders' flags are those of "+
			"network %v", n)
	case s.origin.Set["block-time"] && s.BlockTime != n.Interval:
		return terminal.Wrong("block-time", s.BlockTime, text, n.Interval)
	case s.origin.Set["initial-hash-rate"] && s.InitialHashRate != n.HashRate:
		return terminal.Wrong("initial-hash-rate", s.InitialHashRate, text, n.HashRate)
	case s.origin.Set["initial-cluster-token"] && s.InitialClusterToken != n.Token:
		return terminal.Wrong("initial-cluster-token", s.InitialClusterToken, text, fmt.Sprintf("%q", n.Token))
	}
	for _, f := range n.Founders {
		if key, given := s.MemberKeys[f.Name]; given && key != f.Key {
			return terminal.Wrong("member-keys", "…", text, fmt.Sprintf("%s=%v", f.Name, f.Key))
		}
	}
	return nil
}
