package archive

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"althing/server/kv"
	"althing/server/kv/auth"
)

var seeds = flag.Uint64("seeds", 10, "number of seeds of TestEveryPointUnderFaults")

// maxLoss is how much a backup may lack when all disks are lost.
const maxLoss = 5 * time.Second

func TestTheLossOfAllDisksCostsSeconds(t *testing.T) {
	c := newCluster(t, 3)
	c.run(func() { c.write(7900 * time.Millisecond) })
	if _, at := c.check(Goal{}); c.last().time.Sub(at.time) > maxLoss {
		t.Errorf("lost %v", c.last().time.Sub(at.time))
	}
}

func TestAnotherMemberTakesOverWithoutAGap(t *testing.T) {
	for name, fail := range map[string]func(*member){
		"crash": (*member).crash, "stop": (*member).stop, "isolation": func(m *member) { m.isolated.Store(true) },
		"unreadable changes": func(m *member) { m.blind.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			var during time.Time
			c.run(func() {
				c.write(3 * time.Second)
				old := c.writer()
				fail(old)
				during = time.Now().Add(3 * time.Second)
				c.write(12 * time.Second)
				old.isolated.Store(false)
				old.blind.Store(false)
				old.start()
				time.Sleep(15 * time.Second)
				if w := c.writer(); w == old || old.archiver.Status().Lag > maxLoss {
					t.Errorf("member %d writes, and member %d has %+v", w.id, old.id, old.archiver.Status())
				}
			})
			c.reasons(ReasonFirst)
			c.check(Goal{Revision: c.last().revision})
			if _, at := c.check(Goal{Time: during}); during.Sub(at.time) > 1200*time.Millisecond {
				t.Errorf("the point in the takeover is %v early", during.Sub(at.time))
			}
		})
	}
}

func TestAShutdownUploadsTheLastWrite(t *testing.T) {
	c := newCluster(t, 1)
	c.run(func() {
		c.write(time.Second)
		c.writer().stop()
	})
	c.check(Goal{Revision: c.last().revision})
}

func TestTheBufferBridgesAnOutage(t *testing.T) {
	c := newCluster(t, 2)
	c.run(func() {
		c.write(time.Second)
		c.target.SetDown(true)
		c.write(10 * time.Second)
		time.Sleep(time.Minute)
		c.do(&kv.Compact{Revision: c.last().revision})
		for _, m := range c.members {
			if s := m.archiver.Status(); s.Lag < time.Minute || s.Failures == 0 || s.Writer != (s.Buffered > 0) {
				t.Errorf("during the outage: %+v", s)
			}
		}
		c.target.SetDown(false)
		time.Sleep(5 * time.Second)
		if s := c.writer().archiver.Status(); s.Lag > maxLoss || s.Buffered > 0 {
			t.Errorf("after the outage: %+v", s)
		}
	})
	c.reasons(ReasonFirst)
	c.check(Goal{Revision: c.last().revision - 50})
}

func TestAFullBufferMakesAGap(t *testing.T) {
	c := newCluster(t, 2)
	c.settings.BufferBytes = 500
	var lost state
	c.run(func() {
		c.write(time.Second)
		c.target.SetDown(true)
		c.write(15 * time.Second)
		if s := c.writer().archiver.Status(); s.Buffered > 1000 {
			t.Errorf("the buffer has %d bytes", s.Buffered)
		}
		lost = c.last()
		c.write(time.Second)
		c.target.SetDown(false)
		c.write(3 * time.Second)
		time.Sleep(5 * time.Second)
		if s := c.writer().archiver.Status(); s.Gaps != 1 || s.Lag > maxLoss {
			t.Errorf("after the outage: %+v", s)
		}
	})
	c.reasons(ReasonFirst, ReasonOverflow)
	c.check(Goal{Revision: 20}) // It was in the buffer.
	c.check(Goal{Revision: c.last().revision})
	c.refused(Goal{Revision: lost.revision}, "last restorable point before it", "first restorable point after it")
	c.refused(Goal{Time: lost.time}, "does not cover")
}

func TestACompactionWithoutAWriterMakesAGap(t *testing.T) {
	c := newCluster(t, 1)
	c.run(func() {
		c.do(&kv.LeaseGrant{ID: 1, TTL: 100})
		c.write(3 * time.Second)
		c.crashAll()
		c.write(time.Second)
		c.do(&kv.Compact{Revision: c.last().revision})
		time.Sleep(time.Second)
		c.startAll()
		time.Sleep(time.Second)
	})
	c.reasons(ReasonFirst, ReasonCompacted)
	c.check(Goal{Revision: c.last().revision})
	c.refused(Goal{Time: c.last().time}, "does not cover")
}

// A restored store is at a revision that no change has made.
func TestABackupStartsBeforeTheFirstWriteAfterARestore(t *testing.T) {
	c := newCluster(t, 1)
	c.run(func() {
		c.crashAll()
		c.do(&kv.Raise{Revision: 1000})
		c.startAll()
		time.Sleep(time.Second)
	})
	c.check(Goal{Revision: 1000})
}

func TestChangesWithoutARecordedTime(t *testing.T) {
	c := newCluster(t, 1)
	var during state
	c.run(func() {
		c.write(3 * time.Second)
		c.crashAll()
		c.write(10 * time.Second)
		during = c.last()
		c.write(time.Second)
		c.startAll()
		time.Sleep(time.Minute)
		c.write(time.Second)
		time.Sleep(5 * time.Second)
	})
	c.reasons(ReasonFirst)
	c.refused(Goal{Time: during.time}, "no member recorded when", "--to-revision")
	c.check(Goal{Revision: during.revision})
	c.check(Goal{Time: during.time.Add(30 * time.Second)}) // Here the cluster is known to have been idle.
}

func TestAClockFarAheadDeletesNothing(t *testing.T) {
	for _, full := range []bool{false, true} {
		c := newCluster(t, 1)
		c.full, c.settings.BaseEvery, c.settings.Retention = full, 5*time.Second, time.Hour
		c.run(func() {
			for _, ahead := range []time.Duration{1000 * time.Hour, 0} {
				c.write(6 * time.Second)
				c.members[0].stop()
				c.members[0].ahead = ahead
				c.startAll()
			}
			c.write(time.Second)
			time.Sleep(6 * time.Second)
		})
		if got, _ := c.check(Goal{}); got.revision != c.last().revision {
			t.Errorf("restored revision %d of %d", got.revision, c.last().revision)
		}
		c.check(Goal{Time: c.history[10].time})
	}
}

func TestAnIsolatedMemberUploadsNoFullBackup(t *testing.T) {
	c := newCluster(t, 2)
	c.full, c.settings.BaseEvery = true, 10*time.Second
	c.run(func() {
		time.Sleep(time.Second)
		c.writer().isolated.Store(true)
		c.write(time.Second)
		time.Sleep(2 * time.Minute)
	})
	if got, _ := c.check(Goal{}); got.revision != c.last().revision {
		t.Errorf("restored revision %d of %d", got.revision, c.last().revision)
	}
}

// A cluster that is started again without its data has the same ID.
func TestAnotherHistoryIsNeverAppended(t *testing.T) {
	for name, ahead := range map[string]time.Duration{"behind": time.Second, "ahead": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1)
			var first []state
			c.run(func() {
				c.write(3 * time.Second)
				c.writer().stop()
				first = c.history
				c.wipe()
				c.write(ahead)
				c.startAll()
				time.Sleep(time.Second)
			})
			c.reasons(ReasonFirst, ReasonDiverged)
			c.check(Goal{Generation: "2"})
			c.refused(Goal{}, "choose one with --generation")
			if name == "behind" {
				c.refused(Goal{Revision: c.last().revision}, "different histories")
			}
			c.history = first
			c.check(Goal{Generation: "1", Revision: c.last().revision})
		})
	}
}

func TestAnEmptiedTargetIsFilledAgain(t *testing.T) {
	c := newCluster(t, 2)
	c.run(func() {
		c.write(3 * time.Second)
		for name := range c.target.Objects() {
			must(t, c.target.Delete(context.Background(), name))
		}
		c.write(time.Second)
		time.Sleep(10 * time.Second)
		c.writer()
	})
	if got, _ := c.check(Goal{}); got.revision != c.last().revision {
		t.Errorf("restored revision %d of %d", got.revision, c.last().revision)
	}
}

func TestAHoleInTheLogIsFollowedByABaseBackup(t *testing.T) {
	c := newCluster(t, 1)
	c.run(func() {
		c.write(7 * time.Second)
		g := c.catalog().Generations[0]
		must(t, c.target.Delete(context.Background(), g.segments[3].path(g.Name)))
		time.Sleep(baseCheck)
		c.write(3 * time.Second)
		c.writer().stop()
	})
	if got, _ := c.check(Goal{}); got.revision != c.last().revision {
		t.Errorf("restored revision %d of %d", got.revision, c.last().revision)
	}
}

func TestTheLatestPointOfTwoClusters(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	generation := func(number int, revision int64, h Head) *Generation {
		return &Generation{Number: number, Cluster: uint64(number), Head: h,
			bases: []storedBase{{baseID: baseID{at: Position{Revision: revision}}}}}
	}
	for name, c := range map[string]struct {
		later Head
		asks  bool
	}{
		"restored": {Head{Since: at(200), Restored: true}, false},
		"empty":    {Head{Since: at(200)}, true},
		"a drill":  {Head{Since: at(50), Restored: true}, true},
	} {
		catalog := &Catalog{Generations: []*Generation{generation(1, 5, Head{Written: at(100)}),
			generation(2, 1000, c.later)}}
		if _, err := catalog.find(Goal{}); (err != nil) != c.asks {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRetention(t *testing.T) {
	c := newCluster(t, 1)
	c.settings.BaseEvery, c.settings.Retention = 4*time.Second, 10*time.Second
	c.run(func() {
		c.write(3 * time.Second)
		c.crashAll()
		time.Sleep(time.Hour)
		c.wipe()
		c.startAll()
		c.write(9 * time.Second)
		c.reasons(ReasonFirst, ReasonDiverged) // The old generation has the state of the cutoff.
		c.write(13 * time.Second)
	})
	c.reasons(ReasonDiverged)
	if bases, segments, _ := c.catalog().Generations[0].Size(); bases > 5 || segments > 11 {
		t.Errorf("kept %d base backups and %d segments", bases, segments)
	}
	c.check(Goal{Time: c.last().time.Add(-c.settings.Retention)})
	c.refused(Goal{Revision: 10}, "first restorable point after it")
}

func TestFullBackupsOnly(t *testing.T) {
	c := newCluster(t, 2)
	c.full, c.settings.BaseEvery = true, 10*time.Second
	var between time.Time
	c.run(func() {
		c.write(11 * time.Second)
		between = time.Now()
		c.writer().crash()
		c.write(time.Second)
		time.Sleep(10 * time.Second)
	})
	if bases, segments, _ := c.catalog().Generations[0].Size(); bases != 3 || segments != 0 {
		t.Errorf("got %d base backups and %d segments", bases, segments)
	}
	earlier, _ := c.check(Goal{Time: between})
	if latest, _ := c.check(Goal{}); earlier.revision < 90 || latest.revision != c.last().revision {
		t.Errorf("restored revisions %d and %d", earlier.revision, latest.revision)
	}
	c.refused(Goal{Revision: earlier.revision}, "only full backups")
}

func newKey(t *testing.T, older ...[]byte) ([]byte, *Key) {
	file, err := NewKeyFile()
	must(t, err)
	key, err := ParseKey(bytes.NewReader(bytes.Join(append([][]byte{file}, older...), nil)))
	must(t, err)
	return file, key
}

func TestAPastedKey(t *testing.T) {
	file, want := newKey(t)
	got, err := ParseKey(bytes.NewReader(bytes.ReplaceAll(file, []byte("\n"), []byte(" \r\t"))))
	if err != nil || got.ID() != want.ID() {
		t.Errorf("got key %q: %v", got.ID(), err)
	}
}

func TestEncryption(t *testing.T) {
	c := newCluster(t, 1)
	file, first := newKey(t)
	_, rotated := newKey(t, file)
	_, other := newKey(t)
	c.run(func() {
		for _, key := range []*Key{first, nil, rotated} {
			time.Sleep(time.Second)
			c.members[0].stop()
			c.settings.Key = key
			c.startAll()
			c.do(&kv.Put{Key: []byte("secret"), Value: []byte(rand.N(time.Hour).String())})
			if time.Sleep(5 * time.Second); key == nil && len(c.writers()) > 0 {
				t.Error("a member without the key continues an encrypted backup")
			}
		}
	})
	c.reasons(ReasonFirst, ReasonKey, ReasonKey)
	keyless := &Archiver{Options: Options{Settings: Settings{Repository: Repository{Store: c.target}}, Cluster: 8}}
	if _, err := keyless.startGeneration(context.Background(), Head{}, ReasonFirst); !errors.Is(err, errNoKey) {
		t.Errorf("a restored cluster without the key: %v", err)
	}
	for name, data := range c.target.Objects() {
		if name[:8] != "00000001" && !bytes.HasPrefix(data, []byte("age-")) && !bytes.HasPrefix(data, []byte("{")) {
			t.Errorf("%s is not encrypted", name)
		}
	}
	c.check(Goal{Revision: c.last().revision})
	c.check(Goal{Generation: "2"})
	c.refused(Goal{Generation: "1"}, "not encrypted")
	c.settings.Key = other
	c.refused(Goal{}, "the key file does not have")
	c.settings.Key = nil
	c.refused(Goal{}, "encrypted with key "+rotated.ID())
}

func TestUsersAndLeasesAtEachRevision(t *testing.T) {
	c := newCluster(t, 1)
	c.run(func() {
		time.Sleep(time.Second)
		for i := range int64(3) { // All of this happens between two polls.
			c.do(&kv.ChangeAuth{Change: auth.Change{Verb: auth.AddUser, User: fmt.Sprint("u", i), NoPassword: true}})
			c.do(&kv.LeaseGrant{ID: i + 1, TTL: 100 + i})
			c.do(&kv.Put{Key: []byte("k"), Lease: i + 1})
			c.do(&kv.LeaseRevoke{IDs: []int64{i + 1}})
		}
		time.Sleep(5 * time.Second)
	})
	for revision := int64(2); revision <= c.last().revision; revision++ {
		got, want := c.check(Goal{Revision: revision})
		if got.users != want.users {
			t.Errorf("revision %d has users %q, want %q", revision, got.users, want.users)
		}
		if id := revision / 2; revision%2 == 0 && got.leases[id] != 99+id {
			t.Errorf("revision %d has leases %v", revision, got.leases)
		}
	}
	if got, _ := c.check(Goal{}); len(got.leases) > 0 {
		t.Errorf("revoked leases are back: %v", got.leases)
	}
}

// randomCommand returns a command that may fail.
func randomCommand(r *rand.Rand) kv.Command {
	key, lease := fmt.Append(nil, "k", r.IntN(12)), r.Int64N(5)
	user := auth.Change{Verb: auth.AddUser + auth.Verb(r.IntN(2)), User: fmt.Sprint("u", r.IntN(3)), NoPassword: true}
	switch r.IntN(12) {
	case 0:
		return &kv.DeleteRange{Key: key, End: []byte("l")}
	case 1, 2:
		return &kv.LeaseGrant{ID: lease + 1, TTL: 100 + r.Int64N(100)}
	case 3:
		return &kv.LeaseRevoke{IDs: []int64{lease + 1}}
	case 4:
		user.NoPassword = user.Verb == auth.AddUser
		return &kv.ChangeAuth{Change: user}
	}
	return &kv.Put{Key: key, Value: fmt.Append(nil, r.Uint32()), Lease: lease}
}

// Without a compaction or a full buffer, no fault may cause a gap. Member 1 is never isolated, and stands for a quorum.
func TestEveryPointUnderFaults(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t, 3)
			c.settings.BaseEvery = 40 * time.Second
			c.run(func() {
				time.Sleep(time.Second)
				for range 30 {
					c.randomFault(r)
					for range 10 {
						c.do(randomCommand(r))
						time.Sleep(time.Duration(r.ExpFloat64() * float64(400*time.Millisecond)))
					}
				}
				c.heal()
				time.Sleep(time.Minute)
				c.writer()
			})
			c.reasons(ReasonFirst)
			if got, want := c.check(Goal{}); want.time != c.last().time || got.users != want.users ||
				!maps.Equal(got.leases, want.leases) {
				t.Errorf("restored %+v, want %+v", got, c.last())
			}
			for range 6 {
				s := c.history[r.IntN(len(c.history))]
				c.check(Goal{Revision: s.revision})
				if _, err := c.restore(Goal{Time: s.time}); !errors.Is(err, errUntimed) { // All members were down.
					c.check(Goal{Time: s.time})
				}
			}
		})
	}
}

func (c *cluster) randomFault(r *rand.Rand) {
	m := c.members[r.IntN(len(c.members))]
	if all := c.writers(); len(all) > 0 {
		m = all[0]
	}
	switch r.IntN(8) {
	case 0:
		m.crash()
	case 1:
		m.stop()
	case 2:
		m.isolated.Store(m.id != 1)
	case 3:
		c.target.SetDown(true)
	case 4, 5:
		c.heal()
	}
}

func (c *cluster) heal() {
	c.target.SetDown(false)
	for _, m := range c.members {
		m.isolated.Store(false)
		m.start()
	}
}
