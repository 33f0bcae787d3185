package overlay

import "time"

// Connections.
const (
	// Slots is the number of peers that a node can have.
	Slots = 32
	// maxOutbound of them are chosen by this node, so an attacker cannot take their slots by connecting.
	maxOutbound = 8
	// maxDials bounds the connection attempts at one time. They start at most once in dialEvery.
	maxDials  = 4
	dialEvery = 200 * time.Millisecond
	// rotateEvery is how often a node with all its outbound peers tries a further one.
	rotateEvery = 30 * time.Second
	// evictAfter is how long an inbound peer is safe from a newcomer that does not add to the diversity of subnets.
	evictAfter = 5 * time.Minute
	// handshakeTimeout bounds a dial, and the exchange of hellos.
	handshakeTimeout = 5 * time.Second
	// idleTimeout ends a connection on which a frame takes longer. A live peer sends one in each pingEvery.
	idleTimeout = 10 * time.Second
	pingEvery   = 2 * time.Second
	// gossipEvery is how often each peer is sent addresses.
	gossipEvery = 10 * time.Second
)

// Inbound connections, including those in their handshake.
const (
	maxAccepted          = 256
	maxAcceptedPerSubnet = 48 // enough for all slots of a test network on one host
	// banTime is how long a host is refused after an invalid message, and maxBans bounds the list of such hosts.
	banTime = 10 * time.Minute
	maxBans = 1024
)

// Memory.
const (
	// maxQueuedBytes may wait for one peer, and maxAllQueuedBytes for all together. The latter binds only inbound peers
	// that have more than their equal share. A queue that is below its limit takes a message of any size.
	maxQueuedBytes    = 16 << 20
	maxAllQueuedBytes = 96 << 20
	// minFrameCost is what a small frame counts for in these limits, which bounds their number.
	minFrameCost = 256
	// maxGossip addresses are in one frame, and maxGossipBytes holds them.
	maxGossip      = 32
	maxGossipBytes = (maxGossip + 1) * (maxAddressBytes + 2)
)

// A rate is the refill speed and the capacity of a token bucket.
type rate struct{ perSecond, burst float64 }

var (
	// frameRate and byteRate are for one peer, the latter in each direction. A node syncs at up to these rates.
	frameRate = rate{perSecond: 4000, burst: 4000}
	byteRate  = rate{perSecond: 16 << 20, burst: 8 << 20}
	// dropRate is for the messages to one peer that are dropped. They may be answers, which have cost work.
	dropRate = rate{perSecond: 16, burst: 64}
	// These are for the microseconds that decoding and verifying take: the messages of one outbound peer, of one
	// inbound peer, and of all inbound peers.
	outboundCheckRate   = rate{perSecond: 500_000, burst: 5_000_000}
	inboundCheckRate    = rate{perSecond: 250_000, burst: 2_000_000}
	allInboundCheckRate = rate{perSecond: 500_000, burst: 4_000_000}
	// addressRate is for the addresses that are taken from one peer: as many as an honest one sends.
	addressRate = rate{perSecond: maxGossip / 10.0, burst: 2 * maxGossip}
	// handshakeRate is for all inbound connections, and subnetHandshakeRate for those of one subnet.
	handshakeRate       = rate{perSecond: 200, burst: 400}
	subnetHandshakeRate = rate{perSecond: 20, burst: 100}
	// logRate is for the lines about peers.
	logRate = rate{perSecond: 0.2, burst: 60}
)

// A bucket is a token bucket. The zero value is full.
type bucket struct {
	used float64
	at   time.Time
}

// spend takes n tokens, on credit if necessary, and returns how long it takes to pay the debt off.
func (b *bucket) spend(r rate, n int, now time.Time) time.Duration {
	b.used = max(0, b.used-max(0, now.Sub(b.at).Seconds())*r.perSecond) + float64(n)
	b.at = now
	return time.Duration(max(0, b.used-r.burst) / r.perSecond * float64(time.Second))
}

// allow takes one token if there is one.
func (b *bucket) allow(r rate, now time.Time) bool {
	if b.spend(r, 1, now) == 0 {
		return true
	}
	b.used--
	return false
}
