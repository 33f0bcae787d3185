package member

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/url"
	"slices"
	"time"

	"althing/process"
	"althing/server/capability"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// An advisor words the remedies in errors and warnings. It works at every step of the start.
type advisor struct {
	host      *deploy.Host
	forceFlag bool // Config.ForceNewCluster
}

// isForcing reports whether this start forces a new cluster, so that the old one probably has no quorum. The flag is
// ignored once it has taken effect.
func (a *advisor) isForcing() bool {
	if a.host.Self == nil {
		return a.forceFlag
	}
	id := a.host.Self.Identity()
	return a.forceFlag && !id.Forced || id.Alone
}

// capabilities returns the cluster's row of the capability matrix.
func (a *advisor) capabilities() capability.Mode {
	h := a.host
	if capability.IsOpenVariant(h.Protocol.Variant) {
		return capability.OpenNetwork()
	}
	return capability.Of(h.Protocol.Name, h.Store != nil && h.Store.Sharded())
}

// target describes this member for advice.
func (a *advisor) target() capability.Target {
	return capability.Target{Member: a.host.Name, Endpoint: a.otherClientURL()}
}

// recovery says what to do about this member if its data are lost.
func (a *advisor) recovery() string {
	if a.isOnly() {
		return "there is no other member, so " + a.capabilities().LostAll()
	}
	if a.isForcing() {
		return "use --force-new-cluster on another remaining member, or " + a.capabilities().LostAll()
	}
	if a.host.Self == nil { // Its identity is unreadable.
		return a.capabilities().LostData(a.target()) + "; if there is no other member, " + a.capabilities().LostAll()
	}
	return a.capabilities().LostData(a.target())
}

// comeback says how this member returns after its removal.
func (a *advisor) comeback() string {
	const advice = "to bring this member back, add it again with an empty data directory"
	if a.host.Protocol.Facts.Faults == process.Byzantine {
		return advice + " and a new signing key"
	}
	return advice
}

// isOnly reports whether this member knows that it is the only one of its cluster.
func (a *advisor) isOnly() bool {
	h := a.host
	if h.Self == nil {
		return false
	}
	id := h.Self.Identity()
	return len(id.Peers) == 1 && id.Peers[id.Replica] != "" && !id.InOpenNetwork()
}

// otherClientURL returns a client URL of another member, or "" if it knows none.
func (a *advisor) otherClientURL() string { return firstListening(&a.host.Env, a.otherClientURLs()) }

// probeTimeout bounds the connection attempt that shows whether a client URL is worth recommending.
const probeTimeout = 500 * time.Millisecond

// firstListening returns the first URL that accepts connections, or else the first one.
func firstListening(env *core.Env, urls []string) string {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		conn, err := env.DialContext(ctx, "tcp", u.Host)
		if cancel(); err == nil {
			_ = conn.Close() // Nothing was sent.
			return raw
		}
	}
	return cmp.Or(urls...)
}

// otherClientURLs returns where the other members may serve clients. A member that has lost its data knows only the
// founders' peer addresses, some of which may be outdated, and assumes that they use the same client port as it does.
func (a *advisor) otherClientURLs() (urls []string) {
	h := a.host
	if h.Self == nil {
		return nil
	}
	if h.Store != nil {
		for _, r := range h.Store.Members() {
			if r.ID != h.Self.Member() && len(r.ClientURLs) > 0 {
				urls = append(urls, r.ClientURLs[0])
			}
		}
	}
	own, err := url.Parse(h.ClientURLs[0])
	if len(urls) > 0 || err != nil || own.Port() == "" {
		return urls
	}
	id := h.Self.Identity()
	ownHost, _, _ := net.SplitHostPort(id.Peers[id.Replica])
	for _, peer := range slices.Sorted(maps.Keys(id.Peers)) {
		if host, _, err := net.SplitHostPort(id.Peers[peer]); err == nil && host != ownHost {
			urls = append(urls, own.Scheme+"://"+net.JoinHostPort(host, own.Port()))
		}
	}
	return urls
}

// unacceptedElections is how many election timeouts a restored member waits for another founder before it logs the
// likely cause.
const unacceptedElections = 8

// watchFounders logs the remedy for a restored member that no other founder accepts.
func (a *advisor) watchFounders(ctx context.Context) {
	h := a.host
	if h.Self.Identity().Origin == nil || !h.Sleep(ctx, unacceptedElections*h.Election) {
		return
	}
	switch id := h.Self.Identity(); {
	case len(id.Peers) <= 1 || len(id.Incarnations) > 0:
	case id.Converted():
		h.Log.Error("no other member has accepted this one since its conversion. If the others run and have a "+
			"leader, etcd had stopped here before it had all writes, and the others have them: stop this member; "+
			a.recovery()+". If they have no leader, convert and start a majority of etcd's members",
			"etcd revision", id.Origin.Etcd.Revision, "founders", id.Origin.Founders)
	default:
		h.Log.Error("no other member has accepted this one since its restore: restore all founders from the same "+
			"file, with the same --initial-cluster, --bump-revision and --min-revision, and start them",
			"founders", id.Origin.Founders)
	}
}
