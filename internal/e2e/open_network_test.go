package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/blocks"
	"althing/internal/testsuite"
	"althing/server/capability"
)

// An openNetwork is a deployment with TLS and without authentication, whose members are all miners that run.
type openNetwork struct {
	*deployment
	joined int
}

// foundOpenNetwork starts the founders. They are ready once they have a peer.
func foundOpenNetwork(t *testing.T, founders, confirmations int) *openNetwork {
	mode := capability.OpenNetwork()
	mode.Name, mode.Flags = "open", nil // So the miners get no flags of the network from localFlags.
	n := &openNetwork{deployment: newSite(t, mode).plan(founders)}
	n.login.User = ""
	n.flags = []string{"--seal-cpu=0.02", fmt.Sprint("--confirmations=", confirmations)}
	for _, h := range n.members {
		n.newKey(h)
		h.bootstrap = append(h.bootstrap, "--open", "--block-time=1s", "--initial-hash-rate=80000")
	}
	for _, h := range n.members {
		n.serve(h)
	}
	return n
}

// grow starts unregistered miners, which join through the client or the peer URL of the newest one, and waits for them.
func (n *openNetwork) grow(count int) (added []*host) {
	all := n.hostsNow()
	through := all[len(all)-1]
	for range count {
		n.joined++
		h := n.newHost(fmt.Sprint("miner", n.joined))
		url := []string{through.clientURL(), through.peerURL()}[n.joined%2]
		h.unregistered, h.bootstrap = true, []string{"--join=" + url}
		n.serve(h)
		added = append(added, h)
	}
	for _, h := range added {
		n.awaitReady(h)
		n.swap(nil, h)
	}
	return added
}

// keep kills all miners but some.
func (n *openNetwork) keep(some ...*host) {
	for _, h := range n.hostsNow() {
		if !slices.Contains(some, h) {
			n.swap(h, nil)
			h.kill()
		}
	}
}

// headers returns the chain of the first miner.
func (n *openNetwork) headers() (raw string) {
	eventually(n.t, func(ctx context.Context) string {
		code, body, err := n.request(ctx, http.MethodGet, "http://"+n.other().address(metricsPort)+"/headers", "")
		if raw = body; err != nil || code != http.StatusOK {
			return fmt.Sprintf("headers: %d %v", code, err)
		}
		return ""
	})
	return raw
}

// tip returns the height of the chain, and the hashes that its last block was expected to take.
func (n *openNetwork) tip() (height int, work float64) {
	raw := n.headers()
	h, err := blocks.ParseHeader([]byte(raw[len(raw)-blocks.HeaderSize:]))
	n.check(err)
	return len(raw)/blocks.HeaderSize - 1, h.Bits.Work().Float64()
}

// mineUntil waits until the tip satisfies a condition, for at most so many further blocks. It returns the tip's work.
func (n *openNetwork) mineUntil(what string, most int, done func(height int, work float64) bool) float64 {
	n.t.Helper()
	height, work := n.tip()
	for last := height + most; !done(height, work); {
		if height > last {
			n.t.Fatalf("after %d more blocks, %s: block %d takes %.0f hashes", most, what, height, work)
		}
		before := height
		eventually(n.t, func(context.Context) string {
			if height, work = n.tip(); height <= before {
				return "the chain does not grow"
			}
			return ""
		})
	}
	n.t.Logf("%d miners, block %d, %.0f hashes for a block", len(n.hostsNow()), height, work)
	return work
}

// requireConverged checks that all miners have the same data at one revision, and that their headers are valid.
func (n *openNetwork) requireConverged() {
	n.t.Helper()
	var revision int64
	n.ask(n.other(), func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Put(ctx, "converged", "yes")
		if err == nil {
			revision = r.Header.Revision
		}
		return err
	})
	hashes := make(map[uint32][]string)
	for _, h := range n.hostsNow() {
		n.ask(h, func(ctx context.Context, c *clientv3.Client) error {
			r, err := c.HashKV(ctx, h.clientURL(), revision)
			if err == nil {
				hashes[r.Hash] = append(hashes[r.Hash], h.name)
			}
			return err
		})
	}
	if len(hashes) != 1 {
		n.t.Fatalf("the hashes at revision %d differ: %v", revision, hashes)
	}
	file := filepath.Join(n.dir, "headers.bin")
	n.check(os.WriteFile(file, []byte(n.headers()), 0o600))
	if out := n.must("althing check headers "+file, nil); !strings.Contains(out, "holds") {
		n.t.Fatal(out)
	}
}

// TestOpenNetworkOutlivesItsFounder: a miner joins through another one when the only founder is gone.
func TestOpenNetworkOutlivesItsFounder(t *testing.T) {
	t.Parallel()
	n := foundOpenNetwork(t, 1, 2)
	n.keep(n.grow(1)...)
	n.grow(1)
	n.requireConverged()
}

// TestJoinerThatNeverSynced: it serves no empty store after a restart, and finds its peers without --join.
func TestJoinerThatNeverSynced(t *testing.T) {
	t.Parallel()
	n := foundOpenNetwork(t, 1, 1)
	founder := n.other()
	var invitation string
	eventually(t, func(ctx context.Context) string {
		code, body, err := n.request(ctx, http.MethodGet, founder.clientURL()+"/network", "")
		if invitation = body; err != nil || code != http.StatusOK {
			return fmt.Sprintf("the invitation: %d %v", code, err)
		}
		return ""
	})
	founder.kill()
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, invitation)
	}))
	defer stale.Close()
	h := n.newHost("joiner")
	h.unregistered, h.bootstrap = true, []string{"--join=" + stale.URL}
	for range 3 {
		n.serve(h)
		eventually(t, func(ctx context.Context) string {
			const read = `{"key":"YQ==","serializable":true}`
			code, body, err := n.request(ctx, http.MethodPost, h.clientURL()+"/v3/kv/range", read)
			if code == http.StatusOK {
				t.Fatalf("it answers from an empty store: %s", body)
			} else if !strings.Contains(body, "has not synced") {
				return fmt.Sprintf("a read: %d %s %v", code, body, err)
			}
			return ""
		})
		h.kill()
		h.bootstrap = nil
	}
	n.serve(founder)
	n.serve(h)
	n.awaitReady(h)
}

// TestOpenNetwork grows a network from 2 to 12 miners, and shrinks it to 3 that are no founders, under a writer.
func TestOpenNetwork(t *testing.T) {
	testsuite.Long(t)
	const archived = 128 + 32 // From this height on, the first blocks are only in the archives.
	n := foundOpenNetwork(t, 2, 4)
	ledger := newWriteLedger(n.deployment, "")
	ledger.awaitWrites()
	small := n.mineUntil("", 60, func(height int, _ float64) bool { return height >= 60 })
	n.grow(4)
	late := n.grow(6)
	n.mineUntil("the difficulty has not risen", 300, func(_ int, work float64) bool { return work > 2*small })
	ledger.awaitWrites()
	n.requireConverged()
	large := n.mineUntil("", archived, func(height int, _ float64) bool { return height >= archived })

	n.keep(late[0], late[1])
	last := n.grow(1)[0]
	n.mineUntil("the difficulty has not fallen", 300, func(_ int, work float64) bool { return work < large/2 })
	ledger.awaitWrites()
	ledger.stop()
	n.verify(ledger.snapshot(), n.hostsNow()...)
	n.requireConverged()

	// A restart needs neither --join nor a founder, and the archive can replace a lost store.
	last.kill()
	n.check(os.RemoveAll(filepath.Join(last.dir, "kv")))
	last.bootstrap = nil
	n.serve(last)
	n.awaitReady(last)
	last.await("was rebuilt from the blocks of the chain")
	n.requireConverged()
	t.Logf("%d keys were acknowledged", len(ledger.snapshot()[etcdAPI]))
}
