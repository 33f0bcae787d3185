package overlay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"

	"althing/server/member/core"
	"althing/server/node/transport"
)

// maxDialed bounds the addresses that are remembered for one peer.
const maxDialed = 8

// dialLoop keeps the outbound slots filled.
func (o *Overlay) dialLoop() {
	rotated := o.now()
	for range o.o.NowAndEvery(o.ctx, dialEvery) {
		rotate := o.o.Since(rotated) >= rotateEvery
		if e, ok := o.nextDial(rotate); ok {
			rotated = o.now()
			o.tasks.Go(func() { o.dial(e) })
		}
	}
}

// nextDial returns the address to dial now, if any. With rotate, it does so even if the outbound slots are full.
func (o *Overlay) nextDial(rotate bool) (entry, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.dialing) >= maxDials || o.table.count(isOutbound)+len(o.dialing) >= maxOutbound && !rotate {
		return entry{}, false
	}
	longest, load := maxLonelyRetry, make(map[string]int)
	for p := range o.table.peers {
		if longest = maxRetry; p.outbound {
			if load[p.subnet]++; p.picked != p.subnet { // It was dialed by name.
				load[p.picked]++
			}
		}
	}
	now := o.now()
	skip := func(address string) bool {
		return slices.Contains(o.dialing, address) || slices.Contains(o.own, address) || o.table.reaches(address) ||
			o.gate.banned(hostOf(address), address, now)
	}
	e, ok := o.book.pick(o.o.Clock.Date(), longest, func(subnet string) int { return load[subnet] }, skip, rand.IntN)
	if ok {
		o.dialing = append(o.dialing, e.Address)
	}
	return e, ok
}

// dial connects to an address, and serves the connection until it ends.
func (o *Overlay) dial(e entry) {
	ctx, cancel := context.WithTimeout(o.ctx, handshakeTimeout)
	conn, err := transport.DialOverlay(ctx, o.dialer(e.Source), e.Address, o.o.TLS, o.o.Network, core.WireVersion)
	cancel()
	if err != nil {
		o.dialEnded(e.Address, nil, err)
		return
	}
	defer conn.Close()
	defer context.AfterFunc(o.ctx, func() { conn.Close() })()
	p := newPeer(conn, true)
	p.dialed, p.picked = []string{e.Address}, e.subnet
	if err = o.readHello(p); o.dialEnded(e.Address, p, err) {
		if err = o.writeHello(p); err == nil {
			err = o.exchange(p)
		}
	}
	o.punish(p, err)
}

// dialEnded records the outcome of a dial, and reports whether it has led to a new peer.
func (o *Overlay) dialEnded(address string, p *peer, err error) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dialing = slices.DeleteFunc(o.dialing, func(a string) bool { return a == address })
	if errors.Is(err, errSelf) && len(o.own) < maxDialed {
		o.own = append(o.own, address)
		return false
	}
	if err != nil {
		o.book.failed(address)
		o.totals.LastError = fmt.Sprintf("%s: %v", address, err)
		return false
	}
	o.book.succeeded(address, o.o.Clock.Date())
	twin := o.table.twin(p)
	if twin != nil && len(twin.dialed) < maxDialed {
		twin.dialed = append(twin.dialed, address)
	}
	return twin == nil
}

// dialer returns the function that dials an address from a source; see entry. A host name must not resolve to an
// address that its source could not have told directly.
func (o *Overlay) dialer(source string) transport.Dial {
	if o.o.Dial != nil {
		return o.o.Dial
	}
	return (&net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error {
		_, err := ParseAddress(resolved)
		if source != "" && (err != nil || !mayTell(source, reachOf(hostOf(resolved)))) {
			return fmt.Errorf("the name came from %s, and resolves to the private address %s", source, resolved)
		}
		return nil
	}}).DialContext
}
