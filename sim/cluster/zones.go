package cluster

import (
	"errors"
	"fmt"
	"slices"

	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
	"althing/server/zones"
)

// labels returns the zones and the leader priorities of a shape's members.
func (s *Shape) labels() (zones.Map, zones.Priorities) {
	if s.Zones == 0 {
		return nil, nil
	}
	z, p := make(zones.Map), make(zones.Priorities)
	for i := range s.Nodes {
		id, zone := process.ID(i+1), i%s.Zones+1
		if z[id] = fmt.Sprint(zone); zone == s.LeaderZone {
			p[id] = 1
		}
	}
	return z, p
}

// awaitBalance waits until the placement driver has nothing left to do.
func (w *world) awaitBalance() {
	for range 20 * (w.Nodes + w.Ranges) {
		if m := w.anyMember(); w.err != nil || w.settled() && m.node.Survey().Settled(m.directory) {
			return
		}
		w.pass(w.electionTimeout())
	}
	w.fail("Liveness: the ranges are never balanced: %s", w.anyMember().directory.Encode())
}

// stopZone crashes the members of a zone, and returns them.
func (w *world) stopZone(zone string) (stopped []*member) {
	for _, m := range w.members {
		if w.zones[m.id] == zone {
			m.crash()
			stopped = append(stopped, m)
		}
	}
	return stopped
}

// LoseZones starts a cluster, lets it place its ranges, and then stops each zone in turn. It returns the zones,
// numbered from 1, without which some range or the meta group took no write.
func LoseZones(p process.Protocol, s Shape) (fatal []int, err error) {
	if err = s.check(); err == nil && s.Zones < 2 {
		err = errors.New("expected at least 2 zones")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	w := newWorld(p, s)
	defer w.close()
	w.bootstrap()
	for zone := 1; zone <= s.Zones; zone++ {
		if w.awaitBalance(); w.err != nil {
			break
		}
		stopped := w.stopZone(fmt.Sprint(zone))
		if !w.takesWrites() {
			fatal = append(fatal, zone)
		}
		for _, m := range stopped {
			m.start()
		}
	}
	return fatal, w.err
}

// takesWrites reports whether the meta group and every range commit a write within the recovery time.
func (w *world) takesWrites() bool {
	m, end := w.anyMember(), w.now+recoveryTime*w.electionTimeout()
	succeeds := func(try func(done func(bool))) bool {
		for w.now < end && w.err == nil {
			answered, ok := false, false
			m.post(func() { try(func(result bool) { answered, ok = true, result }) })
			if w.until(end-w.now, func() bool { return answered }); ok {
				return true
			}
			w.pass(w.config.Heartbeat)
		}
		return false
	}
	refuses := func(r ranges.Range) bool {
		put := &kv.Put{Key: append(slices.Clone(r.Span.First), 0)}
		return !succeeds(func(done func(bool)) { m.node.Write(put, func(r *kv.Result) { done(r.Err == nil) }) })
	}
	return !slices.ContainsFunc(m.directory.WithKeys(), refuses) && succeeds(func(done func(bool)) {
		m.Propose(kv.MetaGroup, process.Command, kv.Encode(&kv.Trim{}),
			func(_ *kv.Result, err error) { done(err == nil) })
	})
}
