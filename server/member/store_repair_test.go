package member

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/doctor"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode"
	"althing/server/mode/sharded"
	"althing/server/ranges"
	"althing/server/telemetry"
)

// A fragile cluster has members whose files a test damages. Its logs are compacted, so only a snapshot repairs a store.
type fragile struct {
	t       *testing.T
	seats   []*seat
	members []*Member
	logs    []*lines
	change  func(*Config)
	keys    int
}

func newFragile(t *testing.T, n int, change func(*Config)) *fragile {
	c := startFragile(t, n, change)
	c.write()
	return c
}

func startFragile(t *testing.T, n int, change func(*Config)) *fragile {
	c := &fragile{t: t, members: make([]*Member, n), change: change}
	for i := range n {
		c.seats, c.logs = append(c.seats, newSeat(t, string(rune('a'+i)))), append(c.logs, new(lines))
	}
	for i := range n {
		must(t, c.start(i))
	}
	return c
}

// newFragileRanges shards the cluster while it is empty. All keys are then in one of two ranges, which never split.
func newFragileRanges(t *testing.T) *fragile {
	c := startFragile(t, 3, withRanges)
	for _, m := range c.members {
		eventually(t, "sharding", func(context.Context) error {
			if !m.current().host.Store.Sharded() {
				return errors.New("the store is not sharded")
			}
			return nil
		})
	}
	c.awaitCopies(3) // A member without a replica yet would forward the reads that confirm the writes.
	c.write()
	return c
}

func withRanges(c *Config) {
	settings := ranges.DefaultSettings(2)
	c.Mode = mode.Settings{Ranges: sharded.Settings{Shard: &settings}}.New
}

func (c *fragile) start(i int) (err error) {
	c.members[i], err = c.seats[i].start(c.t, func(config *Config) {
		config.Founders, config.CompactEvery, config.Trailing = make(map[string][]string), 10, 1
		for _, s := range c.seats {
			config.Founders[s.name] = s.peerURLs()
		}
		config.Journal = telemetry.NewJournal(config.Name, telemetry.Outlet{To: c.logs[i]})
		if c.change != nil {
			c.change(config)
		}
	})
	return err
}

func (c *fragile) stop(i int) { must(c.t, c.members[i].Close()) }

// fragileValue is large enough for a blob file at every other key.
func fragileValue(i int) string { return strings.Repeat(fmt.Sprint(i), 1+i%2*5000) }

// write adds keys, and waits until all members have them.
func (c *fragile) write() {
	client := c.seats[0].dial(c.t, nil)
	for range 40 {
		eventually(c.t, "put", func(ctx context.Context) error {
			_, err := client.Put(ctx, fmt.Sprint("k", 1000+c.keys), fragileValue(c.keys))
			return err
		})
		c.keys++
	}
	for i := range c.seats {
		c.requireKeys(i)
	}
}

// requireKeys waits until a member answers. Its first answer must have all keys.
func (c *fragile) requireKeys(i int, options ...clientv3.OpOption) {
	c.t.Helper()
	client := c.seats[i].dial(c.t, nil)
	var got *clientv3.GetResponse
	eventually(c.t, "read", func(ctx context.Context) (err error) {
		got, err = client.Get(ctx, "k", append(options, clientv3.WithPrefix())...)
		return err
	})
	if len(got.Kvs) != c.keys {
		c.t.Fatalf("member %d has %d of %d keys", i, len(got.Kvs), c.keys)
	}
	for k, record := range got.Kvs {
		if string(record.Value) != fragileValue(k) {
			c.t.Fatalf("member %d has a wrong value of %s", i, record.Key)
		}
	}
}

// await waits until a route of a member has some text.
func (c *fragile) await(i int, path, want string) {
	c.t.Helper()
	eventually(c.t, path+" with "+want, func(context.Context) error {
		answer, err := http.Get("http://" + c.seats[i].metric + path)
		if err != nil {
			return err // The member restarts.
		}
		defer answer.Body.Close()
		var got strings.Builder
		if err := answer.Write(&got); err != nil || !strings.Contains(got.String(), want) {
			c.logs[i].mu.Lock()
			defer c.logs[i].mu.Unlock()
			log := routine.ReplaceAllString(c.logs[i].text.String(), "")
			return errors.Join(err, fmt.Errorf("got %.300s\n%s\nafter\n%s", got.String(),
				repairCounts.FindAllString(got.String(), -1), log[max(0, len(log)-6000):]))
		}
		return nil
	})
}

var (
	routine      = regexp.MustCompile(`.*checked the files of the store.*\n`)
	repairCounts = regexp.MustCompile(`althing_repairs_total\{.*`)
)

// awaitRepairs waits until a member has repaired its store n times, and has no repair left.
func (c *fragile) awaitRepairs(i, n int) {
	c.t.Helper()
	c.await(i, "/metrics", fmt.Sprintf("althing_repairs_total{part=\"store\"} %d\n", n))
	c.await(i, "/readyz", "200 OK")
	for _, pattern := range []string{"kv.*", "ranges/*.*"} {
		if left, _ := filepath.Glob(filepath.Join(c.seats[i].dir, pattern)); len(left) > 0 {
			c.t.Errorf("the repair has left %s", left)
		}
	}
}

// findings returns the doctor's checks that find something at a member.
func (c *fragile) findings(i int) (checks []string) {
	all := doctor.Ask(c.t.Context(), http.DefaultClient, []string{"http://" + c.seats[i].client})
	for _, f := range doctor.Examine(&doctor.Cluster{Members: all, Survives: func(string, int) int { return 1 }}) {
		if f.Member == c.seats[i].name && strings.HasPrefix(f.Check, "repair") {
			checks = append(checks, f.Check)
		}
	}
	return checks
}

// damage applies a fault to the files of a member that match a pattern.
func (c *fragile) damage(i int, pattern string, fault func(name string) error) {
	c.t.Helper()
	names, err := filepath.Glob(filepath.Join(c.seats[i].dir, pattern))
	if err != nil || len(names) == 0 {
		c.t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, name := range names {
		if err := fault(name); !errors.Is(err, os.ErrNotExist) { // A running member may have removed it.
			must(c.t, err)
		}
	}
}

func overwrite(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("damage"), 20)
	return errors.Join(err, f.Close())
}

// rollBack replaces a member's store by a copy that its log does not continue. It leaves the member stopped.
func (c *fragile) rollBack(i int, subdir string) {
	store, old := filepath.Join(c.seats[i].dir, subdir), filepath.Join(c.t.TempDir(), "old")
	c.stop(i)
	must(c.t, errors.Join(os.CopyFS(old, os.DirFS(store)), c.start(i)))
	group := uint32(kv.MetaGroup)
	_, _ = fmt.Sscanf(subdir, deploy.RangesDir+"/%d-", &group) // Any other store is the meta group's.
	c.write()
	g := c.members[i].current().host.Node.Group(group)
	copied := g.Applied()
	eventually(c.t, "a checkpoint", func(context.Context) error { // It runs in the background.
		if c.write(); g.Checkpointed() <= copied {
			return fmt.Errorf("the last one is at %d, not after %d", g.Checkpointed(), copied)
		}
		return nil
	})
	c.stop(i)
	must(c.t, errors.Join(os.RemoveAll(store), os.Rename(old, store)))
}

func TestStoreRepairAtStart(t *testing.T) {
	t.Parallel()
	c := newFragile(t, 3, nil)
	id := c.members[2].ID()
	for n, x := range []struct {
		pattern string
		fault   func(string) error
	}{
		{"kv", os.RemoveAll},
		{"kv/*/*.sst", overwrite},
		{"kv/*/*.blob", os.Remove},
		{"kv/*/*.blob", overwrite}, // Only a read finds this.
		{"kv/*/MANIFEST-*", func(name string) error { return os.Truncate(name, 30) }},
	} {
		c.stop(2)
		c.damage(2, x.pattern, x.fault)
		must(t, c.start(2))
		c.requireKeys(2, clientv3.WithSerializable())
		c.awaitRepairs(2, n+1)
	}
	if c.members[2].ID() != id {
		t.Error("the member has another ID")
	}
	if got, want := fmt.Sprint(c.findings(2)), "[repairs-repeated"+strings.Repeat(" repaired", 5)+"]"; got != want {
		t.Errorf("the doctor finds %s", got)
	}
	c.logs[2].await(t, "this disk corrupts data repeatedly: replace it")
}

func TestScrubRepairsTheLeader(t *testing.T) {
	t.Parallel()
	c := newFragile(t, 3, func(c *Config) { c.CheckDiskEvery = 300 * time.Millisecond })
	st, _ := c.members[0].Status()
	leader := int(st.Leader) - 1
	c.damage(leader, "kv/state-0*/MANIFEST-*", overwrite) // Nothing else reads it.
	c.awaitRepairs(leader, 1)
	c.write()
}

// A member whose store is lost or outdated serves nothing from it, while it waits for a peer.
func TestUnfinishedStoreRepair(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*fragile){
		"missing":  func(c *fragile) { c.stop(2); c.damage(2, storeDir, os.RemoveAll) },
		"outdated": func(c *fragile) { c.rollBack(2, storeDir) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newFragile(t, 3, nil)
			damage(c)
			c.stop(0)
			c.stop(1)
			must(t, c.start(2))
			requireRefusals(t, c.seats[2])
			c.await(2, "/health", "unfinished repair")
			c.await(2, "/readyz", "unfinished repair")
			c.await(2, "/livez", "200 OK")
			if got := c.findings(2); len(got) == 0 || got[0] != "repair-unfinished" {
				t.Errorf("the doctor finds %s", got)
			}
			c.stop(2)
			must(t, errors.Join(c.start(2), c.start(1)))
			c.requireKeys(2, clientv3.WithSerializable())
			c.awaitRepairs(2, 1)
		})
	}
}

func requireRefusals(t *testing.T, s *seat) {
	for path, request := range map[string]string{
		"kv/range":          `{"key":"azEwMDA=","serializable":true}`,
		"kv/put":            `{"key":"azEwMDA="}`,
		"watch":             `{"create_request":{"key":"azEwMDA=","start_revision":1}}`,
		"auth/status":       `{}`,
		"auth/authenticate": `{"name":"root","password":"x"}`,
		"lease/leases":      `{}`,
	} {
		if got := s.riak(t, "POST", "/v3/"+path, request); !strings.Contains(got, "rebuilding") &&
			!strings.HasPrefix(got, "503") {
			t.Errorf("%s: %s", path, got)
		}
	}
}

// With two of three stores lost, there is no leader until the third member has repaired one.
func TestTwoOfThreeStoresLost(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func(*testing.T) *fragile{
		"one group": func(t *testing.T) *fragile { return newFragile(t, 3, nil) },
		"ranges":    newFragileRanges,
	} {
		t.Run(name, func(t *testing.T) {
			c := create(t)
			stores := 1
			for i := range 3 {
				c.stop(i)
			}
			for i := 1; i < 3; i++ {
				if c.damage(i, storeDir, os.RemoveAll); c.change != nil {
					stores = 1
					c.damage(i, "ranges/*", func(name string) error { stores++; return os.RemoveAll(name) })
				}
			}
			must(t, errors.Join(c.start(1), c.start(2), c.start(0)))
			for i := 1; i < 3; i++ {
				c.requireKeys(i, clientv3.WithSerializable())
				c.awaitRepairs(i, stores)
				if got := fmt.Sprint(c.findings(i)); got != "[repaired]" {
					t.Errorf("after one incident, the doctor finds %s", got)
				}
			}
			c.write()
		})
	}
}

// Without any store, the members blame the stores, and advise the only remedy.
func TestAllStoresLost(t *testing.T) {
	t.Parallel()
	c := newFragile(t, 3, nil)
	for i := range 3 {
		c.stop(i)
		c.damage(i, storeDir, os.RemoveAll)
	}
	must(t, errors.Join(c.start(0), c.start(1), c.start(2)))
	c.logs[0].await(t, "every copy of a store is damaged")
	c.logs[0].await(t, "althing restore")
	c.logs[0].await(t, "there is no leader")
	c.stop(0)
	if log := c.logs[0].text.String(); strings.Contains(log, "--force-new-cluster") {
		t.Errorf("it advises a flag that it would refuse:\n%s", log)
	}
}

// Nobody can refill the store of a single member, so it leaves the files alone and advises a restore.
func TestSingleMemberWithDamagedStore(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*fragile){
		"damaged":  func(c *fragile) { c.stop(0); c.damage(0, "kv/*/*.sst", overwrite) },
		"outdated": func(c *fragile) { c.rollBack(0, storeDir) },
	} {
		c := newFragile(t, 1, nil)
		damage(c)
		if err := c.start(0); !errors.Is(err, kv.ErrDamaged) || !strings.Contains(err.Error(), "althing restore") {
			t.Errorf("%s: %v", name, err)
		}
		if left, _ := filepath.Glob(filepath.Join(c.seats[0].dir, "kv*")); len(left) != 1 {
			t.Errorf("%s: the directory has %s", name, left)
		}
	}
}

func TestIdentityRepair(t *testing.T) {
	t.Parallel()
	c := newFragile(t, 3, nil)
	for n, x := range []struct {
		file  string
		fault func(string) error
	}{{core.IdentityFile, os.Remove}, {core.IdentityFile, overwrite}, {core.IdentityCopy, os.Remove}} {
		c.stop(2)
		c.damage(2, x.file, x.fault)
		must(t, c.start(2))
		c.await(2, "/metrics", fmt.Sprintf("althing_repairs_total{part=\"identity\"} %d\n", n+1))
		c.requireKeys(2)
	}
	c.stop(2)
	for _, fault := range []func(string) error{overwrite, os.Remove} {
		c.damage(2, core.IdentityFile+"*", fault)
		if err := c.start(2); err == nil || !strings.Contains(err.Error(), "althing member replace c") {
			t.Errorf("without any copy: %v", err)
		}
	}
}
