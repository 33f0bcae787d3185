package rsm

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
)

// A keyTable remembers the results of commands by their idempotency keys, and expires them by the log's clock.
//
// That clock advances only by ticks in the log. A tick adds the time that its proposer has measured on a monotonic
// clock since it saw the previous one, so the log's clock never runs faster than real time, whatever the wall clocks
// say. A key gets its timestamp from the first tick after it, so it lives for at least its lifetime.
type keyTable struct {
	clock   time.Duration
	votes   []tickVote   // for the next tick, in log order
	records []*keyRecord // oldest first; snapshots share them, so they are only appended and resliced
	stamps  []keyStamp   // oldest first; the records after those that they count have no timestamp yet

	// The records form a hash chain from tail to head, so that a digest need not read them.
	tail, head [sha256.Size]byte

	byKey map[string]*keyRecord // nil in a snapshot
	bytes uint64
}

type keyRecord struct {
	key     string
	command [sha256.Size]byte
	result  []byte
}

// A keyStamp is the timestamp of consecutive records.
type keyStamp struct {
	at    time.Duration
	count int
}

type tickVote struct {
	by           process.ID
	to, lifetime time.Duration
}

// keyOverhead estimates the memory of a record without its key and result.
const keyOverhead = 128

func (r *keyRecord) size() uint64 { return uint64(keyOverhead + len(r.key) + len(r.result)) }

func (r *keyRecord) append(b []byte) []byte {
	return wire.AppendBytes(wire.AppendBytes(wire.AppendString(b, r.key), r.command[:]), r.result)
}

func (r *keyRecord) chain(previous [sha256.Size]byte) [sha256.Size]byte {
	return sha256.Sum256(r.append(previous[:]))
}

func (t *keyTable) add(r *keyRecord) {
	if t.byKey == nil {
		t.byKey = make(map[string]*keyRecord)
	}
	t.records, t.byKey[r.key] = append(t.records, r), r
	t.head, t.bytes = r.chain(t.head), t.bytes+r.size()
}

// tick counts a vote, and advances the clock once there are enough. The median of 2f+1 votes lies between those of
// honest replicas.
func (t *keyTable) tick(from time.Duration, v tickVote, needed int) {
	if from != t.clock || slices.ContainsFunc(t.votes, func(o tickVote) bool { return o.by == v.by }) {
		return
	}
	if t.votes = append(t.votes, v); len(t.votes) < needed {
		return
	}
	median := func(field func(tickVote) time.Duration) time.Duration {
		slices.SortFunc(t.votes, func(a, b tickVote) int { return cmp.Compare(field(a), field(b)) })
		return field(t.votes[len(t.votes)/2])
	}
	t.clock = median(func(v tickVote) time.Duration { return v.to })
	t.expire(median(func(v tickVote) time.Duration { return v.lifetime }))
	t.votes = nil
	unstamped := len(t.records)
	for _, s := range t.stamps {
		unstamped -= s.count
	}
	if unstamped > 0 {
		t.stamps = append(t.stamps, keyStamp{t.clock, unstamped})
	}
}

func (t *keyTable) expire(lifetime time.Duration) {
	for ; len(t.stamps) > 0 && t.clock-t.stamps[0].at >= lifetime; t.stamps = t.stamps[1:] {
		for _, r := range t.records[:t.stamps[0].count] {
			delete(t.byKey, r.key)
			t.tail, t.bytes = r.chain(t.tail), t.bytes-r.size()
		}
		t.records = t.records[t.stamps[0].count:]
	}
	if len(t.records) == 0 { // This frees the expired records.
		t.records, t.byKey = nil, nil
	}
}

// snapshot returns a copy that can be encoded while the table changes.
func (t *keyTable) snapshot() keyTable {
	c := *t
	c.votes, c.stamps, c.byKey = slices.Clone(t.votes), slices.Clone(t.stamps), nil
	return c
}

// appendHeader appends everything but the records, which it identifies.
func (t *keyTable) appendHeader(b []byte) []byte {
	b = wire.AppendUints(b, uint64(t.clock), uint64(len(t.votes)))
	for _, v := range t.votes {
		b = wire.AppendUints(b, uint64(v.by), uint64(v.to), uint64(v.lifetime))
	}
	b = wire.AppendUints(b, uint64(len(t.stamps)))
	for _, s := range t.stamps {
		b = wire.AppendUints(b, uint64(s.at), uint64(s.count))
	}
	return wire.AppendUints(wire.AppendBytes(wire.AppendBytes(b, t.tail[:]), t.head[:]), uint64(len(t.records)))
}

func (t *keyTable) appendRecords(b []byte) []byte {
	for _, r := range t.records {
		b = r.append(b)
	}
	return b
}

func decodeKeyTable(d *wire.Decoder) keyTable {
	t := keyTable{clock: decodeDuration(d)}
	for range d.Count(3) {
		t.votes = append(t.votes, tickVote{decodeID(d), decodeDuration(d), decodeDuration(d)})
	}
	stamped := 0
	for range d.Count(2) {
		s := keyStamp{decodeDuration(d), d.Count(1)}
		t.stamps, stamped = append(t.stamps, s), stamped+s.count
	}
	t.tail = decodeHash(d)
	head := decodeHash(d)
	t.head = t.tail
	for range d.Count(sha256.Size) {
		t.add(&keyRecord{string(d.Bytes()), decodeHash(d), slices.Clone(d.Bytes())})
	}
	d.Require(t.head == head && stamped <= len(t.records))
	return t
}

func decodeHash(d *wire.Decoder) (h [sha256.Size]byte) {
	b := d.Bytes()
	d.Require(len(b) == len(h))
	copy(h[:], b)
	return h
}
