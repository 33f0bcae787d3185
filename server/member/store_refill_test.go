package member

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/server/mode/pow"
	"althing/server/node"
	"althing/server/telemetry"
)

// A refillCluster runs any protocol with a log that is truncated early. Its members are numbered like their replicas.
type refillCluster struct {
	keyedCluster
	protocol process.Protocol
	founders int
	wrap     func(n int, o *node.Options) // adjusts the node of a member; may be nil
	written  int
	undone   int // reorganizations that rewriteUndone has handled
}

type wrappedMode struct {
	deploy.Mode
	wrap func(*node.Options)
}

func (m wrappedMode) ConfigureNode(o *node.Options) error {
	m.wrap(o)
	return m.Mode.ConfigureNode(o)
}

func newRefillCluster(t *testing.T, name string, wrap func(int, *node.Options)) *refillCluster {
	p, ok := protocol.Find(name)
	if !ok {
		t.Fatalf("no protocol %s", name)
	}
	c := &refillCluster{keyedCluster: keyedCluster{t: t, seats: map[int]*seat{}, members: map[int]*Member{}},
		protocol: p, founders: max(3, p.Facts.Replicas(1)), wrap: wrap}
	for n := 1; n <= c.founders; n++ {
		c.seats[n] = newSeat(t, fmt.Sprint("n", n))
	}
	for n := 1; n <= c.founders; n++ {
		c.start(n)
	}
	for n := 1; n <= c.founders; n++ {
		c.awaitRead(n)
	}
	return c
}

func (c *refillCluster) start(n int) {
	c.t.Helper()
	m, err := c.tryStart(n)
	must(c.t, err)
	c.members[n] = m
}

func (c *refillCluster) tryStart(n int) (*Member, error) {
	settings := mode.Settings{Sealing: pow.Settings{Interval: 100 * time.Millisecond, Effort: 1 << 13, Depth: 4,
		Share: 0.03}, Signing: bft.Signing{Key: testKey(n), Members: namedKeys(c.founders),
		Operators: []signing.Public{signing.Of(testKey(operatorKey))}}}
	return c.seats[n].start(c.t, func(o *Config) {
		o.Protocol, o.Mode, o.CompactEvery, o.Trailing = c.protocol, settings.New, 8, 1
		if c.wrap != nil {
			o.Mode = func(h *deploy.Host) deploy.Mode {
				return wrappedMode{settings.New(h), func(o *node.Options) { c.wrap(n, o) }}
			}
		}
		o.Journal = telemetry.NewJournal(o.Name, telemetry.Outlet{To: &c.log, Format: telemetry.JSON})
		if n > c.founders {
			o.Others = c.seats[1].peerURLs()
			return
		}
		o.Founders = make(map[string][]string)
		for i := 1; i <= c.founders; i++ {
			o.Founders[c.seats[i].name] = c.seats[i].peerURLs()
		}
	})
}

const honestValue = "honest"

// write puts further keys through a member, one after the other.
func (c *refillCluster) write(through, keys int) {
	c.t.Helper()
	if c.protocol.Facts.Seals { // Each takes several blocks.
		keys = 2
	}
	client := c.seats[through].dial(c.t, nil)
	for range keys {
		c.written++
		eventually(c.t, "put", func(ctx context.Context) error {
			_, err := client.Put(ctx, fmt.Sprint("k", c.written), honestValue)
			return err
		})
	}
}

func (c *refillCluster) store(n int) string { return filepath.Join(c.seats[n].dir, storeDir) }

// loseStores stops members that are up to date, and deletes their stores.
func (c *refillCluster) loseStores(members ...int) {
	c.t.Helper()
	for _, n := range members {
		c.awaitKeys(n)
	}
	for _, n := range members {
		must(c.t, c.members[n].Close())
		must(c.t, os.RemoveAll(c.store(n)))
	}
}

// awaitKeys waits until a member serves all keys.
func (c *refillCluster) awaitKeys(n int) {
	c.t.Helper()
	client, began := c.seats[n].dial(c.t, nil), time.Now()
	eventually(c.t, fmt.Sprint("the keys of member ", n), func(ctx context.Context) error {
		if err := c.members[n].Err(); err != nil {
			c.t.Fatalf("member %d has failed: %v", n, err)
		}
		// Each attempt gets more time, because a read takes several blocks, and the miners of a busy machine are slow.
		ctx, cancel := context.WithTimeout(ctx, patience/20+2*time.Since(began))
		defer cancel()
		r, err := client.Get(ctx, "k", clientv3.WithPrefix())
		if err != nil {
			return fmt.Errorf("%w; %q", err, c.members[n].current().host.Repairs.Unfinished())
		}
		for _, pair := range r.Kvs {
			if string(pair.Value) != honestValue {
				c.t.Fatalf("member %d serves %s=%s", n, pair.Key, pair.Value)
			}
		}
		if len(r.Kvs) != c.written {
			return errors.Join(fmt.Errorf("it has %d of %d keys", len(r.Kvs), c.written), c.rewriteUndone(ctx, client))
		}
		return nil
	})
}

// rewriteUndone writes the keys again, once for each reported reorganization. Proof of work undoes acknowledged writes
// if a disk stalls for longer than the confirmations take, which is 400 ms here.
func (c *refillCluster) rewriteUndone(ctx context.Context, client *clientv3.Client) error {
	undone := c.log.count("had applied were rolled back")
	if !c.protocol.Facts.Seals || undone == c.undone {
		return nil
	}
	for i := 1; i <= c.written; i++ {
		if _, err := client.Put(ctx, fmt.Sprint("k", i), honestValue); err != nil {
			return err
		}
	}
	c.undone = undone
	return nil
}

// awaitVoters waits until all founders vote. Virtual synchrony excludes a member that was absent or slow.
func (c *refillCluster) awaitVoters() {
	c.t.Helper()
	eventually(c.t, "all founders vote", func(context.Context) error {
		if voters := c.members[1].current().host.Store.State().Group.Voters; len(voters) != c.founders {
			return fmt.Errorf("the voters are %v", voters)
		}
		return nil
	})
}

// awaitRepairs waits until so many repairs are reported in all.
func (c *refillCluster) awaitRepairs(want int) {
	c.t.Helper()
	eventually(c.t, "the reports", func(context.Context) error {
		if got := c.log.count("was rebuilt from"); got != want {
			return fmt.Errorf("there are %d of %d", got, want)
		}
		return nil
	})
}

// awaitWaiting waits until a member gives a reason for its unfinished repair, and checks that it serves no keys.
func (c *refillCluster) awaitWaiting(n int, reason string) {
	c.t.Helper()
	h := c.members[n].current().host
	eventually(c.t, "the reason for the wait", func(context.Context) error {
		if got := strings.Join(h.Repairs.Unfinished(), "\n"); !strings.Contains(got, reason) {
			return fmt.Errorf("got %q, want %q", got, reason)
		}
		return nil
	})
	if index := h.Store.State().Index; index != 0 {
		c.t.Errorf("member %d has taken a snapshot at index %d", n, index)
	}
	r, err := http.Post("http://"+c.seats[n].client+"/v3/kv/range", "application/json",
		strings.NewReader(`{"key":"azE=","serializable":true}`))
	must(c.t, err)
	if must(c.t, r.Body.Close()); r.StatusCode != http.StatusServiceUnavailable {
		c.t.Errorf("member %d answers a read with status %d", n, r.StatusCode)
	}
}

// A member that has missed writes gets its store back, survives a restart, and is needed for the quorum afterwards.
func TestStoreIsRefilled(t *testing.T) {
	names := []string{"multipaxos", "pbft"}
	if !testing.Short() {
		names = append(names, "vr", "vr-diskless", "vsync", "chain", "chain-craq", "fastpaxos",
			"fastpaxos-uncoordinated", "primarybackup", "primarybackup-semisync", "primarybackup-async", "hotstuff",
			"tendermint", "pnyx", "nakamoto")
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			c := newRefillCluster(t, name, nil)
			c.write(1, 40)
			c.awaitKeys(1)
			c.awaitKeys(3)
			c.awaitVoters()
			id := c.members[2].ID()
			c.loseStores(2)
			c.write(1, 40)
			c.start(2)
			c.awaitKeys(2)
			c.awaitRepairs(1)
			must(t, c.members[2].Close())
			c.start(2)
			c.awaitKeys(2)
			c.awaitVoters()
			must(t, c.members[3].Close())
			c.write(2, 2)
			if c.awaitKeys(2); c.members[2].ID() != id {
				t.Errorf("the member has the ID %x, and had %x", c.members[2].ID(), id)
			}
		})
	}
}

// No quorum is needed: the intact members cannot commit until the damaged ones are back.
func TestTwoStoresAreRefilled(t *testing.T) {
	for _, name := range []string{"vr", "tendermint"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newRefillCluster(t, name, nil)
			c.write(1, 40)
			c.awaitKeys(c.founders)
			c.awaitKeys(3)
			c.loseStores(1, 2)
			c.start(1)
			c.start(2)
			c.write(1, 1)
			c.awaitKeys(1)
			c.awaitKeys(2)
			c.awaitRepairs(2)
		})
	}
}

func TestStoreOlderThanTheLogIsRefilled(t *testing.T) {
	for _, name := range []string{"multipaxos", "hotstuff"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newRefillCluster(t, name, nil)
			old := filepath.Join(t.TempDir(), "old")
			must(t, c.members[2].Close())
			must(t, os.CopyFS(old, os.DirFS(c.store(2))))
			c.start(2)
			c.write(2, 100)
			c.loseStores(2)
			must(t, os.CopyFS(c.store(2), os.DirFS(old)))
			c.start(2)
			c.awaitKeys(2)
			c.awaitRepairs(1)
		})
	}
}

func TestRefillWaitsWithAdvice(t *testing.T) {
	t.Parallel()
	version := uint8(core.WireVersion)
	c := newRefillCluster(t, "multipaxos", func(n int, o *node.Options) {
		if n == 3 {
			o.WireVersion = version
		}
	})
	c.write(1, 20)
	c.awaitKeys(3)
	c.loseStores(1, 2)
	must(t, c.members[3].Close())
	c.start(1)
	c.start(2)
	c.awaitWaiting(1, "replica 2 has no data either; replica 3 does not answer")
	c.awaitWaiting(2, "`althing restore ")
	version = 6
	c.start(3)
	c.awaitWaiting(1, "replica 3 runs an earlier release")
	must(t, c.members[3].Close())
	version = core.WireVersion
	c.start(3)
	c.awaitKeys(1)
	c.awaitKeys(2)
	if left := c.members[1].current().host.Repairs.Unfinished(); len(left) > 0 {
		t.Errorf("unfinished: %q", left)
	}
}

// A damaged record may have been a vote, which no peer can restore for these protocols.
func TestDamagedLogStopsOtherProtocols(t *testing.T) {
	for name, advice := range map[string]string{"vr": "`althing member replace n2 --endpoints=",
		"chain": "`etcdctl snapshot save ", "pbft": "`althing proxy --operator-key="} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newRefillCluster(t, name, nil)
			c.write(2, 3)
			must(t, c.members[2].Close())
			files, err := filepath.Glob(filepath.Join(c.seats[2].dir, logDir, "*"))
			must(t, err)
			for _, file := range files {
				if b, err := os.ReadFile(file); err == nil && bytes.Contains(b, []byte(honestValue)) {
					must(t, os.WriteFile(file, bytes.ReplaceAll(b, []byte(honestValue), []byte("rotten")), 0o600))
				}
			}
			if _, err := c.tryStart(2); err == nil || !strings.Contains(err.Error(), advice) {
				t.Errorf("the start gives %v, want the advice %s", err, advice)
			}
		})
	}
}

// An empty store has no users, so it would let everybody in.
func TestModesRefuseClientsDuringARefill(t *testing.T) {
	for name, path := range map[string]string{"pnyx": "/tx/keys/k", "nakamoto": pow.UnconfirmedPath} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newRefillCluster(t, name, nil)
			c.loseStores(1, 2, 3)
			c.start(1)
			c.awaitWaiting(1, "`althing restore ")
			r, err := http.Get("http://" + c.seats[1].client + path)
			must(t, err)
			if must(t, r.Body.Close()); r.StatusCode != http.StatusServiceUnavailable {
				t.Errorf("%s is answered with status %d", path, r.StatusCode)
			}
		})
	}
}

// A forger is the machine of a Byzantine member. It names the right digests, and sends snapshots with other values.
type forger struct{ *machine }

type forgedImage struct{ process.Digested }

func (f forger) Image() (process.Image, error) {
	image, err := f.machine.Image()
	if err != nil {
		return nil, err
	}
	return forgedImage{image.(process.Digested)}, nil
}

func (f forgedImage) WriteTo(w io.Writer) (int64, error) {
	var honest bytes.Buffer
	if _, err := f.Digested.WriteTo(&honest); err != nil {
		return 0, err
	}
	const headerBytes = 17 // See the format in package kv.
	forged := bytes.ReplaceAll(honest.Bytes(), []byte(honestValue), []byte("forged"))
	sum, table := uint32(0), crc32.MakeTable(crc32.Castagnoli)
	for b := forged[headerBytes:]; len(b) > 0; {
		end := 8 + binary.BigEndian.Uint32(b)
		sum = crc32.Update(crc32.Update(sum, table, b[:4]), table, b[8:end])
		binary.BigEndian.PutUint32(b[4:], sum)
		b = b[end:]
	}
	return bytes.NewReader(forged).WriteTo(w)
}

func TestByzantineSnapshotSource(t *testing.T) {
	t.Parallel()
	c := newRefillCluster(t, "pbft", func(n int, o *node.Options) {
		if n == 1 { // Of equal offers, that of the lowest replica is tried first.
			o.Groups[kv.MetaGroup] = forger{o.Groups[kv.MetaGroup].(*machine)}
		}
	})
	c.write(1, 40)
	c.awaitKeys(1)
	c.awaitKeys(2)
	c.loseStores(4)
	must(t, errors.Join(c.members[2].Close(), c.members[3].Close()))
	c.start(4)
	c.awaitWaiting(4, "replica 1 has a snapshot that too few members vouch for")
	c.start(2)
	c.awaitKeys(4)
	if c.log.count("differs from the one that was offered") == 0 {
		t.Error("the forged snapshot was not tried")
	}
}

// The log of the damaged member ends in an earlier era than the snapshots of the others: in the first, or a later one.
func TestRefillAfterMissedMembershipChanges(t *testing.T) {
	t.Parallel()
	c := newRefillCluster(t, "pbft", nil)
	for _, added := range []int{5, 6} {
		c.write(1, 20)
		c.loseStores(4)
		c.change(added, fmt.Sprint("n", added), 0)
		c.start(added)
		c.write(1, 40)
		c.start(4)
		c.awaitKeys(4)
		c.awaitRepairs(added - 4)
		must(t, c.members[4].Close())
		c.start(4)
		c.awaitKeys(4)
	}
	if got := c.log.count("like a new member"); got != 1 {
		t.Errorf("the member has joined again %d times, want once", got)
	}
	if got := c.members[4].current().host.Store.State().Group.Voters; !slices.Contains(got, 6) {
		t.Errorf("the member has the group %v", got)
	}
}
