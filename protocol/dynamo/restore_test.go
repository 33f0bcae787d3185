package dynamo

import (
	"slices"
	"testing"
	"time"

	"althing/clock"
	"althing/internal/wire"
	"althing/process"
	"althing/process/memrecords"
	"althing/protocol/internal/hlc"
	"althing/world"
)

// chunksOf returns a backup of a cluster that is idle.
func chunksOf(c *cluster) (chunks [][]byte) {
	for n := range Partitions {
		p := uint64(n<<8 | Copies)
		var pages []*Page
		for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
			all, span := memrecords.Records{}, PlaceRange(p)
			all.Write(c.w.Records(id))
			span.Bytes = 1 << 30
			records, rest := all.Scan(span)
			page := c.w.Process(id).(*Replica).Page(p)
			page.Fill(records, rest.From)
			pages = append(pages, &page)
		}
		chunk, _, _, err := Merge(p, pages)
		c.do(err)
		chunks = append(chunks, chunk)
	}
	return chunks
}

// restoredNode starts node 1 of a new cluster, and returns it with its records and the State that it saved.
func restoredNode(t *testing.T, chunks [][]byte, now time.Duration) (*Replica, memrecords.Records, *State) {
	var s Restorer
	all := memrecords.Records{}
	for _, chunk := range chunks {
		records, err := s.Add(chunk)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(records)
	}
	config := process.Config{Self: 1, Election: process.Span{Min: time.Second}}
	r := s.Protocol(Salted(7), now).New(config).(*Replica)
	var out process.Output
	r.Step(process.Input{Kind: process.Start, Now: now,
		State: &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3, 4, 5}}}}, &out)
	for _, e := range out.Effects {
		if e.Kind == process.Checkpoint {
			return r, all, e.Msg.(*State)
		}
	}
	t.Fatal("the start saves no State")
	return nil, nil, nil
}

// TestRestoredNode: its log accounts for its records, and it makes changes under names that the old cluster never used.
func TestRestoredNode(t *testing.T) {
	c := newCluster(t, 3)
	c.ask(1, "put k v")
	c.ask(2, "put gone v")
	c.ask(2, "del gone")
	c.ask(1, "inc @counter/n 5")
	old := c.w.Process(1).(*Replica)
	r, records, state := restoredNode(t, chunksOf(c), 0)
	if len(records) != 2 {
		t.Errorf("the records are %q", records)
	}
	if first := (clock.Dot{Seq: 1}); r.actor() == old.actor() || r.fresh(first) == old.fresh(first) {
		t.Errorf("the actors %x and %x are used again", r.actor(), r.fresh(first))
	}
	restarted := newReplica(process.Config{Self: 1}, Partitions)
	restarted.recover(state)
	restarted.Audit(func(yield func(process.Record) bool) {
		for _, x := range records.Records() {
			yield(x)
		}
	})
	if damaged := restarted.Rebuild().Damaged; len(damaged) > 0 {
		t.Errorf("the partitions %v differ from their hash trees", damaged)
	}
	k, _ := parseKey("gone", Partitions)
	if seen := restarted.find(k.place).seen; !seen.Covers(&old.find(k.place).seen) {
		t.Errorf("the place of the deleted key has seen only %v", seen)
	}
}

// TestRestoredNodeKeepsKeysForZones: it hands off nothing until all members have been up for a while.
func TestRestoredNodeKeepsKeysForZones(t *testing.T) {
	r, _, _ := restoredNode(t, nil, 0)
	r.peers[0].quiet, r.now = downTicks, time.Hour
	first := r.retainsRestored()
	r.peers[0].quiet, r.now = 0, time.Hour+time.Second
	second := r.retainsRestored()
	if r.now += retainElections * time.Second; !first || !second || r.retainsRestored() {
		t.Errorf("it keeps them with a member down: %t; just afterwards: %t; later: %t", first, second,
			r.retainsRestored())
	}
}

// TestEarlyFounderKeepsKeys: a founder that is alone compares nothing, and must still wait for the others.
func TestEarlyFounderKeepsKeys(t *testing.T) {
	r, _, _ := restoredNode(t, nil, 0)
	for now := time.Duration(0); now < 2*retainElections*time.Second; now += r.cfg.Heartbeat {
		r.Step(process.Input{Kind: process.Timeout, Timer: tick, Now: now}, new(process.Output))
	}
	if !r.Report().Restored {
		t.Error("it has stopped waiting")
	}
}

// TestJoinerOfRestoredCluster: it has the ID of an old node, whose changes of a data type the others hold.
func TestJoinerOfRestoredCluster(t *testing.T) {
	first := func(salt uint16) uint64 {
		return clusterWith(t, Salted(salt), world.Config{Replicas: 1}).replica(1).fresh(clock.Dot{Seq: 1})
	}
	for _, old := range []uint16{0, 1, MaxSalt} {
		if first(old) == first(7) {
			t.Errorf("with the salts %d and 7, the first change has the actor %x", old, first(7))
		}
	}
}

// TestRetainedKeysAreNotListed: no delete reaches the keys that a restored node keeps of other nodes' places.
func TestRetainedKeysAreNotListed(t *testing.T) {
	c := zonedCluster(t, 1, "aab", Placement{1, []ZoneCopies{{"a", 3}}})
	c.relabel(1, 3, "a")
	c.settle()
	c.want(1, "put,w=all @z1/k x", "")
	r := c.replica(3)
	r.retainUntil = c.w.Now() + time.Hour
	_, leaf, _ := Listed(&c.w.Records(3)[0])
	c.relabel(1, 3, "b")
	if c.still(); r.HandedOff().Has(leaf) {
		t.Error("the key is hidden before an owner has it from here")
	}
	if c.tick(20); !r.HandedOff().Has(leaf) || len(c.w.Records(3)) != 1 || c.replica(1).HandedOff().Has(leaf) {
		t.Errorf("%v are hidden, and %d records kept", r.HandedOff(), len(c.w.Records(3)))
	}
	r.retainUntil = c.w.Now()
	if c.settle(); len(c.w.Records(3)) > 0 {
		t.Error("the key is never erased")
	}
}

// TestJoinerLacksRestoredPlacement: a node that joins together with a placement does not count for pr in its places.
func TestJoinerLacksRestoredPlacement(t *testing.T) {
	c := zonedCluster(t, 1, "aa")
	_, err := c.w.Join()
	c.do(err)
	z := labelled("aaa", Placement{1, []ZoneCopies{{"a", 3}}}).Zoning
	c.do(c.w.Submit(1, []process.Request{{Kind: process.Members, Cmd: z.Request([]process.ID{1, 2, 3})}}))
	c.do(c.w.Crash(2, 0))
	c.still()
	p := Bucket{Placement: 1}.place(0)
	if r := c.replica(3); !slices.Contains(r.ring.owners(p), 3) || r.established(p) || !c.replica(1).established(p) {
		t.Errorf("the owners are %v, and the joiner's bootstrap is %+v", r.ring.owners(p), r.boot)
	}
}

// TestRestoredClockPassesOldWrites: a write wins over those of an old cluster whose clocks were ahead.
func TestRestoredClockPassesOldWrites(t *testing.T) {
	c := newCluster(t, 1)
	c.w.Advance(time.Hour)
	c.ask(1, "put @lww/k old")
	r, records, _ := restoredNode(t, chunksOf(c), time.Second)
	e := parseEntry(records.Records()[0].Value)
	if at := r.clock.Next(0, time.Second); at <= e.latest() || hlc.Ahead(at, time.Second) {
		t.Errorf("a write at %v follows one at %v", at, e.latest())
	}
}

func TestRestorerRefusesBadChunks(t *testing.T) {
	k, _ := parseKey("k", Partitions)
	head := func(p place) []byte { return appendContext(wire.AppendUints(nil, uint64(p)), &new(Object).Past) }
	item := appendVersions(wire.AppendString(nil, "k"), []Version{{Dot: clock.Dot{Actor: 1, Seq: 1}}})
	good := append(head(k.place), item...)
	if keys, err := new(Restorer).Check(good); keys != 1 || err != nil {
		t.Fatal(keys, err)
	}
	for name, chunk := range map[string][]byte{
		"empty": nil, "truncated": good[:len(good)-1], "twice": append(good[:len(good):len(good)], item...),
		"other place": append(head(k.place+1), item...), "no partition": head(Partitions << 8),
		"no version": appendVersions(wire.AppendString(head(k.place), "k"), nil),
	} {
		if _, err := new(Restorer).Check(chunk); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
