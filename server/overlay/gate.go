package overlay

import (
	"maps"
	"time"
)

// A gate decides which inbound connections may begin a handshake, and keeps the bans.
type gate struct {
	open       int
	handshakes bucket
	subnets    map[string]*subnetUse
	bans       map[string]time.Time // when each ends, by banKey
}

type subnetUse struct {
	open       int
	handshakes bucket
}

func newGate() gate {
	return gate{subnets: make(map[string]*subnetUse), bans: make(map[string]time.Time)}
}

// enter reports whether a host may open another connection. If so, leave must follow.
func (g *gate) enter(host string, now time.Time) bool {
	if g.open >= maxAccepted || g.banned(host, "", now) {
		return false
	}
	if len(g.subnets) > 4*maxAccepted {
		maps.DeleteFunc(g.subnets, func(_ string, u *subnetUse) bool { return u.open == 0 })
	}
	subnet := subnetOf(host)
	if g.subnets[subnet] == nil {
		g.subnets[subnet] = new(subnetUse)
	}
	u := g.subnets[subnet]
	if u.open >= maxAcceptedPerSubnet || !u.handshakes.allow(subnetHandshakeRate, now) ||
		!g.handshakes.allow(handshakeRate, now) {
		return false
	}
	g.open++
	u.open++
	return true
}

func (g *gate) leave(host string) {
	g.open--
	g.subnets[subnetOf(host)].open--
}

// banKey returns what a ban of the peer at a host applies to: its machine. Peers on this machine are told apart by
// their listen addresses, or one would ban all nodes of a test network.
func banKey(host, listen string) string {
	if reachOf(host) == sameHost && listen != "" {
		return listen
	}
	return machineOf(host)
}

// ban bans a peer. If the list is full, the ban that ends first makes room.
func (g *gate) ban(host, listen string, now time.Time) {
	if reachOf(host) == sameHost && listen == "" {
		return
	}
	if g.activeBans(now) >= maxBans {
		first := ""
		for key, end := range g.bans {
			if first == "" || end.Before(g.bans[first]) {
				first = key
			}
		}
		delete(g.bans, first)
	}
	g.bans[banKey(host, listen)] = now.Add(banTime)
}

func (g *gate) banned(host, listen string, now time.Time) bool {
	return now.Before(g.bans[banKey(host, listen)])
}

// activeBans forgets the bans that have ended, and counts the others.
func (g *gate) activeBans(now time.Time) int {
	maps.DeleteFunc(g.bans, func(_ string, end time.Time) bool { return !now.Before(end) })
	return len(g.bans)
}
