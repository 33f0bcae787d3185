package dynamo

import (
	"slices"

	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A session compares a place with another owner, or hands over what an owner is to get from
// here. There is one at a time, so it needs little memory and leaves clients their share.
type session struct {
	id    Question // 0: there is none
	place place
	with  process.ID
	hints bool         // it hands over
	sweep bool         // it looks for records of deleted keys and for obsolete hints, alone
	seen  crdt.Context // a comparison: what the other had seen when it began
	todo  []uint64     // leaves that are still to be compared
	rest  process.Range
	open  []string // keys on their way
	quiet uint8    // ticks without progress
	stale bool     // the place has changed here since the session began
	waits bool     // for the next tick: see onDiffer
	far   bool     // much was exchanged, so much more may differ
}

const (
	// sessionTicks is how long a session may go without progress.
	sessionTicks = 10
	// farTicks takes its place while much is exchanged: the disks are busy then.
	farTicks = 40
	// maxLists bounds the comparisons that others have begun.
	maxLists = 16
	// maxKeys bounds the keys that are exchanged together: requests of clients wait for them.
	maxKeys = 1024
	// farKeys that differ in one List suggest that other places differ, too.
	farKeys = 64
	// thoroughOneIn so many comparisons of a busy place read its leaves all the same: a delete has no dot, so only the
	// leaves show that one is missing.
	thoroughOneIn = 8
)

// tendSession begins the next session, or ends one that is stuck.
func (r *Replica) tendSession(out *process.Output) {
	s := &r.session
	if s.waits {
		if s.waits = false; r.owns(s.place) && r.holding(s.place).seen.Covers(&s.seen) &&
			out.Choose(thoroughOneIn) > 0 {
			s.todo = s.todo[:0]
		}
		if r.proceed(out); s.id != 0 {
			return
		}
	}
	if s.id != 0 {
		if s.quiet++; s.quiet < sessionTicks || s.far && s.quiet < farTicks {
			return
		}
		r.session = session{} // its turn comes again
	}
	if r.sweep(out) {
		return
	}
	turns := uint64(len(r.places) * len(r.peers))
	for range turns {
		r.turn, r.hurry = (r.turn+1)%turns, max(r.hurry, 1)-1
		h, p := &r.places[r.turn/uint64(len(r.peers))], &r.peers[r.turn%uint64(len(r.peers))]
		if !r.up(p.id) || r.filler(h.place) != 0 || !slices.Contains(r.ring.owners(h.place), p.id) ||
			slices.Contains(h.left, p.id) {
			continue
		}
		if compares := r.whole(h.place); compares || h.hints > 0 {
			r.session = session{id: r.id(), place: h.place, with: p.id, hints: !compares}
			break
		}
	}
	switch {
	case s.id == 0:
	case s.hints:
		s.rest = s.place.span()
		r.scan(out)
	default:
		out.Send(s.with, &Compare{s.id, s.place, r.holding(s.place).groups()})
	}
}

// sweep begins to look through the next place for records of deleted keys that an earlier life
// left, and for hints from the time before this node owned the place. It reports whether there is one.
func (r *Replica) sweep(out *process.Output) bool {
	if r.swept {
		return false
	}
	for i := range r.places {
		if h := &r.places[i]; h.empty+h.hints > 0 && h.place > r.session.place && r.whole(h.place) {
			r.session = session{id: r.id(), place: h.place, sweep: true, rest: h.place.span()}
			r.scan(out)
			return true
		}
	}
	r.swept, r.session = true, session{}
	return false
}

// scan asks for the next part of what the session is about.
func (r *Replica) scan(out *process.Output) {
	s := &r.session
	s.rest.Bytes, s.rest.Tag = r.cfg.BatchBytes, uint64(s.id)
	out.Scan(s.rest)
}

// onCompare says which leaves may differ.
func (r *Replica) onCompare(from process.ID, m *Compare, out *process.Output) {
	p := m.Place
	if slices.Contains(r.group.Removed, from) {
		r.tell(from, 0, out) // It sends no Ping while its comparisons are answered, and would never find out.
	}
	r.endFill(from)
	if !r.owns(p) || r.filler(p) != 0 {
		return // its turn comes again
	}
	if r.rebuild.all {
		r.holding(p) // A release without rebuilds sends no Held, so this is how its places become known.
	}
	h := r.find(p)
	if h == nil {
		h = &holding{place: p}
	}
	answer := &Differ{ID: m.ID, Seen: h.seen.Clone()}
	for i, hash := range h.groups() {
		if hash == m.Groups[i] {
			continue
		}
		for n := i * leaves / groups; n < (i+1)*leaves/groups; n++ {
			l := Leaf{Number: uint64(n)}
			if h.tree != nil {
				l.Hash = h.tree[n]
			}
			answer.Leaves = append(answer.Leaves, l)
		}
	}
	out.Send(from, answer)
}

// onDiffer begins with the first leaf that differs. While a place is being written, its trees nearly always differ by
// the writes under way. So the session then waits for a tick, and reads no leaf if all that the other had seen has
// arrived by then. What the other lacks, its own comparison brings it. The first comparison under a ring always reads
// the leaves, because the other may be a new owner.
func (r *Replica) onDiffer(from process.ID, m *Differ, out *process.Output) {
	s := &r.session
	if s.id != m.ID || s.with != from || s.hints || s.todo != nil {
		return
	}
	s.seen, s.todo, s.quiet = m.Seen, []uint64{}, 0
	h := r.holding(s.place)
	for _, l := range m.Leaves {
		if own := uint64(0); h.tree != nil && h.tree[l.Number] != l.Hash || h.tree == nil && own != l.Hash {
			s.todo = append(s.todo, l.Number)
		}
	}
	if s.waits = len(s.todo) > 0 && s.stale && r.hurry == 0 && slices.Contains(h.synced, from); !s.waits {
		r.proceed(out)
	}
}

// proceed goes on with the session when nothing of it is on its way. When all leaves are
// compared, this place has taken account of all that the other had seen: each of these writes
// was there and came here, or had been replaced there and so is not here.
func (r *Replica) proceed(out *process.Output) {
	s := &r.session
	switch {
	case len(s.open) > 0:
	case s.rest.From < s.rest.To:
		r.scan(out)
	case len(s.todo) > 0:
		n := 1 // leaves beside each other are read together
		for n < len(s.todo) && s.todo[n] == s.todo[0]+uint64(n) {
			n++
		}
		s.rest = s.place.leaf(int(s.todo[0]))
		s.rest.To = s.place.leaf(int(s.todo[n-1])).To
		s.todo = s.todo[n:]
		r.scan(out)
	default:
		if !s.hints && !s.sweep {
			r.compared(r.holding(s.place), out)
		}
		soon := s.far || r.hurry > 0
		r.session = session{place: s.place} // where a sweep goes on
		if soon {
			r.tendSession(out)
		}
	}
}

// compared ends a comparison. An owner has merged every key that differed, so it adopts what the peer had seen. A
// former owner only sends: it merges nothing and must claim nothing, or its peers would take the missing writes for
// deleted ones. Its records therefore stay unchanged while clients write to the owners, and one pass completes the
// handoff.
func (r *Replica) compared(h *holding, out *process.Output) {
	s, owner := &r.session, r.owns(h.place)
	r.counts.Comparisons++
	if owner && !h.seen.Covers(&s.seen) {
		h.seen.Join(&s.seen)
		r.since++
		out.Save(&Seen{s.place, s.seen})
	}
	h.synced = roster.Union(h.synced, []process.ID{s.with})
	if !owner && !s.stale {
		r.handedOff(h, s.with, out)
	}
}

// onScanned goes on with what the records were for.
func (r *Replica) onScanned(in *process.Input, out *process.Output) {
	s := &r.session
	if in.Range.Tag != uint64(s.id) {
		r.onListed(in, out)
		return
	}
	s.quiet = 0
	if s.sweep {
		s.rest = *in.Range
		for _, x := range in.Records {
			switch e := parseEntry(x.Value); {
			case len(e.owed) > 0:
				out.Send(r.cfg.Self, &Open{Key: recorded(x.Key), To: r.cfg.Self})
			case len(e.Versions) == 0 && len(r.bare) < maxBare:
				r.bare = append(r.bare, recorded(x.Key))
			}
		}
		r.proceed(out)
		return
	}
	if s.hints {
		s.rest = *in.Range
		for _, x := range in.Records {
			if e := parseEntry(x.Value); slices.Contains(r.owed(s.place, e.owed), s.with) {
				r.open(recorded(x.Key), out)
			}
		}
		r.proceed(out)
		return
	}
	m := &List{ID: s.id, Place: s.place, From: s.rest.From, To: in.Range.From, Items: items(in.Records)}
	out.Send(s.with, m)
}

// open has a key sent to the other node of the session, with its record as it is then.
func (r *Replica) open(name string, out *process.Output) {
	s := &r.session
	s.open = append(s.open, name)
	r.counts.Exchanged++
	out.Send(r.cfg.Self, &Open{s.id, name, s.with, s.hints})
}

// items lists the keys that have versions, in the order of their records.
func items(records []process.Record) (all []Item) {
	all = slices.Grow(all, len(records))
	for _, x := range records {
		e, name := parseEntry(x.Value), recorded(x.Key)
		if len(e.Versions) > 0 {
			all = append(all, Item{name, digest(name, e.Versions)})
		}
	}
	return all
}

// A listed is a List for which this node reads its own keys.
type listed struct {
	tag  Question
	from process.ID
	list *List
}

// onList reads the same part of the place.
func (r *Replica) onList(from process.ID, m *List, out *process.Output) {
	if r.lists = r.lists[max(0, len(r.lists)-maxLists+1):]; r.owns(m.Place) && r.mayCompare(from, out) {
		l := listed{r.id(), from, m}
		r.lists = append(slices.Clip(r.lists), l)
		out.Scan(process.Range{From: m.From, To: m.To, Bytes: r.cfg.BatchBytes, Tag: uint64(l.tag)})
	}
}

// onListed says which keys differ.
func (r *Replica) onListed(in *process.Input, out *process.Output) {
	i := slices.IndexFunc(r.lists, func(l listed) bool { return uint64(l.tag) == in.Range.Tag })
	if i < 0 {
		return
	}
	l := r.lists[i]
	r.lists = slices.Concat(r.lists[:i], r.lists[i+1:])
	answer := &Keys{ID: l.list.ID, To: in.Range.From}
	here, there := r.located(items(in.Records)), r.located(l.list.Items)
	for len(here)+len(there) > 0 {
		var next located
		switch {
		case len(here) == 0 || len(there) > 0 && there[0].record < here[0].record:
			next, there = there[0], there[1:]
		case len(there) == 0 || here[0].record < there[0].record:
			next, here = here[0], here[1:]
		default:
			same := here[0].Digest == there[0].Digest
			next, here, there = here[0], here[1:], there[1:]
			if same {
				continue
			}
		}
		if next.record >= answer.To {
			break
		}
		if len(answer.Keys) == maxKeys {
			answer.To = next.record
			break
		}
		answer.Keys = append(answer.Keys, next.Key)
	}
	if len(answer.Keys) > farKeys {
		r.endFill(l.from)
		r.fills = append(r.fills, fill{l.list.Place, l.from, farTicks})
	}
	out.Send(l.from, answer)
}

// A fill is a comparison by another node in which much differs. No further comparison of the place begins here
// meanwhile: it would catch up with the first, and from there on both would bring the same keys.
type fill struct {
	place place
	by    process.ID
	ticks uint8 // until it counts as ended
}

// filler returns the node whose comparison brings many keys of a place; 0 if there is none.
func (r *Replica) filler(p place) process.ID {
	if s := &r.session; s.far && s.place == p {
		return r.cfg.Self
	}
	for _, f := range r.fills {
		if f.place == p {
			return f.by
		}
	}
	return 0
}

// endFill forgets the fill by a node, which has one session at a time.
func (r *Replica) endFill(by process.ID) {
	r.fills = slices.DeleteFunc(r.fills, func(f fill) bool { return f.by == by })
}

// tendFills forgets the fills that have gone on no further.
func (r *Replica) tendFills() {
	for i := range r.fills {
		r.fills[i].ticks--
	}
	r.fills = slices.DeleteFunc(r.fills, func(f fill) bool { return f.ticks == 0 })
}

// A located is an Item with the key of its record.
type located struct {
	Item
	record string
}

func (r *Replica) located(items []Item) []located {
	all := make([]located, 0, len(items))
	for _, it := range items {
		if k, err := parseKey(it.Key, r.partitions); err == nil {
			all = append(all, located{it, k.record()})
		}
	}
	return all
}

// onKeys exchanges the keys that differ.
func (r *Replica) onKeys(from process.ID, m *Keys, out *process.Output) {
	s := &r.session
	if s.id != m.ID || s.with != from || len(s.open) > 0 || m.To <= s.rest.From {
		return
	}
	s.quiet, s.rest.From, s.far = 0, m.To, s.far || len(m.Keys) > farKeys
	for _, name := range m.Keys {
		r.open(name, out)
	}
	r.proceed(out)
}

// onOpen sends a key as it is now.
func (r *Replica) onOpen(m *Open, out *process.Output) {
	k, err := parseKey(m.Key, r.partitions)
	if err == nil && m.To == r.cfg.Self {
		e := r.load(&k)
		r.store(&k, &e, &e, out)
		return
	}
	if err == nil && m.ID == r.session.id {
		out.Send(m.To, &Put{ID: m.ID, Key: m.Key, Back: !m.Owner, Brief: m.Owner, Object: r.load(&k).Object})
	}
}

// onExchanged merges what the other node has of a key that this node owns. If the key was handed over, and the
// owner knows all that is known here, it is owed no more.
func (r *Replica) onExchanged(from process.ID, m *Done, out *process.Output) {
	k, err := parseKey(m.Key, r.partitions)
	if err != nil {
		return
	}
	s, was := &r.session, entry{}
	if !m.bare() {
		was = r.load(&k)
	}
	if i := slices.Index(s.open, m.Key); i >= 0 && s.id == m.ID {
		copy(s.open[1:], s.open[:i]) // answers mostly come in order
		s.open, s.quiet = s.open[1:], 0
	}
	if i := slices.Index(was.owed, from); i >= 0 {
		if m.Past.Covers(&was.Past) {
			r.counts.HandedOver++
			r.store(&k, &was, &entry{Object: was.Object, owed: slices.Concat(was.owed[:i], was.owed[i+1:])}, out)
		}
	} else if !m.Brief && r.owns(k.place) {
		k.copied = true
		r.merge(&k, &was, &m.Object, r.cfg.Self, out)
	}
	if s.id == m.ID {
		r.proceed(out)
	}
}

// bare reports whether the answer only confirms an exchange, so that the record of the key is not needed.
func (m *Done) bare() bool { return m.Brief && m.Past.Len() == 0 }

func (s *session) clone() session {
	c := *s
	c.todo, c.open = slices.Clone(s.todo), slices.Clone(s.open)
	return c
}

func (s *session) append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(s.id), uint64(s.place), uint64(s.with), uint64(s.quiet), uint64(len(s.todo)))
	b = wire.AppendStrings(appendContext(wire.AppendUints(b, s.todo...), &s.seen), s.open)
	b = wire.AppendString(wire.AppendString(b, s.rest.From), s.rest.To)
	return append(b, wire.Flag(s.hints, 1)|wire.Flag(s.stale, 2)|wire.Flag(s.sweep, 4)|wire.Flag(s.far, 8)|
		wire.Flag(s.waits, 16))
}

func (l *listed) append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(l.tag), uint64(l.from))
	b, _ = l.list.AppendBinary(b) // never fails
	return b
}
