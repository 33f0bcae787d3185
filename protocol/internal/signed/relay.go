package signed

import (
	"slices"

	"althing/process"
)

// A Byzantine replica may send a bundle to some replicas and not to the leader, or send the leader other ones. So a
// replica cannot demand that the leader orders one particular bundle. It demands that the leader orders some bundle of
// each origin whose bundles wait, and relays its own copies before it concludes that the leader is faulty.

// Watched returns the origin that the leader must serve next, as the mark up to which its bundles are executed; zero if
// no bundle waits. That is last, until a bundle of that origin is executed. Then it is the turn of the next origin, so
// the backlog of one cannot hide that the leader censors another.
func (p *Pool) Watched(last Mark, at *Summary) Mark {
	var next Mark
	for _, w := range p.waiting {
		if w.By == last.By && at.done(w.By) == last {
			return last
		}
		if next.By == 0 || w.By-last.By-1 < next.By-last.By-1 { // IDs wrap around, and last.By comes last.
			next = at.done(w.By)
		}
	}
	return next
}

// done returns the mark of the last executed bundle of a replica.
func (s *Summary) done(by process.ID) Mark {
	if i, found := s.find(by); found {
		return s.Done[i]
	}
	return Mark{By: by}
}

// Relay returns the oldest bundles of one origin that have no slot, within the bounds of Next.
func (p *Pool) Relay(origin process.ID, maxBytes int) (bundles []*Bundle) {
	encoded := 0
	for _, w := range p.waiting {
		if w.By != origin || w.proposed {
			continue
		}
		if encoded += w.encoded; len(bundles) > 0 && encoded > min(maxBytes, p.Limits.Batch()) {
			break
		}
		bundles = append(bundles, w.Bundle)
	}
	return bundles
}

// AddRelayed is Add for the result of another replica's Relay. It takes nothing if a bundle of the origin waits here
// already: executing that one satisfies the sender, and a Byzantine sender could otherwise make the later bundles of an
// honest origin overtake the earlier ones, which would be skipped.
func (p *Pool) AddRelayed(bundles []*Bundle, at *Summary, g Group) (added bool) {
	if len(bundles) == 0 || len(bundles) > MaxBundles {
		return false
	}
	origin := bundles[0].By
	if slices.ContainsFunc(p.waiting, func(w waiting) bool { return w.By == origin }) {
		return false
	}
	for _, b := range bundles {
		added = b.By == origin && p.Add(b, at, g) || added
	}
	return added
}
