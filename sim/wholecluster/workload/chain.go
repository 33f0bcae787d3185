package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/blocks"
	"althing/protocol/nakamoto"
	"althing/server/mode/pow"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// ReportedLoss is reached when an acknowledged write is lost, and its member has logged that.
const ReportedLoss = "pow: acknowledged write lost and reported"

const chainPrefix = "chain/"

// rolledBackKey matches the keys of a Chain in a log line.
var rolledBackKey = regexp.MustCompile(chainPrefix + `\d+`)

// A Chain checks what a proof-of-work chain guarantees even if confirmed blocks are replaced: the members converge, no
// write is applied twice, and an acknowledged write is lost only if its member logs that it was rolled back.
type Chain struct {
	cluster *rig.Cluster

	mu           sync.Mutex
	next         int
	acknowledged map[string]*rig.Machine // by key
}

// NewChain returns the workload.
func NewChain(c *rig.Cluster) *Chain {
	return &Chain{cluster: c, acknowledged: make(map[string]*rig.Machine)}
}

// Run implements rig.Workload. Each member has its own clients, so that both sides of a partition write.
func (c *Chain) Run(ctx context.Context) {
	count := 2 * len(c.cluster.Machines())
	clients(ctx, c.cluster, "chain", count, 3*time.Second, func(ctx context.Context, i int, r *rng.Source) {
		all := c.cluster.Machines()       // The miners of an open network change.
		_ = c.Probe(ctx, all[i%len(all)]) // Faults make requests fail.
		if r.Below(8) == 0 {
			c.checkUnconfirmed(ctx, c.cluster.Pick(r))
			c.checkHeaders(ctx, c.cluster.Pick(r))
		}
	})
}

// checkUnconfirmed fails the run if a member lists a put in two blocks.
func (c *Chain) checkUnconfirmed(ctx context.Context, m *rig.Machine) {
	text, err := c.cluster.Get(ctx, m.ClientURL()+pow.UnconfirmedPath)
	if err != nil {
		return // Faults make requests fail.
	}
	var writes []pow.Unconfirmed
	if err := json.Unmarshal(text, &writes); err != nil {
		c.cluster.Abortf("the unconfirmed writes of %s: %v", m, err)
	}
	listed := make(map[string]bool)
	for _, w := range writes {
		if strings.HasPrefix(w.Key, chainPrefix) {
			if listed[w.Key] {
				c.cluster.Abortf("%s lists one put of %s twice as unconfirmed", m, w.Key)
			}
			listed[w.Key] = true
			c.cluster.Reach("pow: unconfirmed write listed")
		}
	}
}

// checkHeaders fails the run unless a member's headers form a chain with the work that its schedule demands.
func (c *Chain) checkHeaders(ctx context.Context, m *rig.Machine) {
	raw, err := c.cluster.Get(ctx, m.MetricsURL()+pow.HeadersPath)
	if err != nil {
		return // Faults make requests fail.
	}
	var chain []blocks.Header
	for part := range slices.Chunk(raw, blocks.HeaderSize) {
		h, err := blocks.ParseHeader(part)
		chain = append(chain, h)
		if last := len(chain) - 2; err != nil || !h.Sealed() || last >= 0 && (h.Previous != chain[last].Hash() ||
			h.Bits != nakamoto.Target(&chain[0], &chain[1], &chain[last], last)) {
			c.cluster.Abortf("%s serves an invalid header at height %d: %x", m, last+1, part)
			return
		}
	}
}

// Probe implements rig.Prober.
func (c *Chain) Probe(ctx context.Context, m *rig.Machine) error {
	client, err := c.cluster.EtcdAt(m.ClientURL())
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.next++
	key := fmt.Sprint(chainPrefix, c.next)
	c.mu.Unlock()
	if _, err := client.Put(ctx, key, m.Name); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acknowledged[key] = m
	return nil
}

// Check implements rig.Workload.
func (c *Chain) Check(ctx context.Context) error {
	var final []*mvccpb.KeyValue
	err := c.cluster.Retry(ctx, func(ctx context.Context) (err error) {
		final, err = c.converged(ctx)
		return err
	})
	if err != nil {
		return err
	}
	present := make(map[string]bool)
	for _, kv := range final {
		if present[string(kv.Key)] = true; kv.Version != 1 && strings.HasPrefix(string(kv.Key), chainPrefix) {
			return fmt.Errorf("one put of %s was applied %d times", kv.Key, kv.Version)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.cluster.Machines() {
		log, err := os.ReadFile(filepath.Join(c.cluster.Dir, m.Name+".log"))
		if err != nil {
			return err
		}
		reported := rolledBack(string(log))
		for key, by := range c.acknowledged {
			if by != m || present[key] {
				continue
			}
			if !slices.Contains(reported, key) && !strings.Contains(string(log), "pruned blocks were rolled back") {
				return fmt.Errorf("%s acknowledged %s, which is lost, and has not logged it as rolled back", m, key)
			}
			c.cluster.Reach(ReportedLoss)
		}
	}
	return nil
}

// converged returns all keys of the cluster, if linearizable reads at all members show the same.
func (c *Chain) converged(ctx context.Context) ([]*mvccpb.KeyValue, error) {
	all := c.cluster.Machines()
	answers, errs := make([]*clientv3.GetResponse, len(all)), make([]error, len(all))
	var reads sync.WaitGroup
	for i, m := range all {
		reads.Go(func() {
			var client *clientv3.Client
			if client, errs[i] = c.cluster.EtcdAt(m.ClientURL()); errs[i] == nil {
				answers[i], errs[i] = client.Get(ctx, "", clientv3.WithPrefix())
			}
		})
	}
	reads.Wait()
	for i, a := range answers {
		if errs[i] != nil {
			return nil, fmt.Errorf("read all keys at %s: %w", all[i], errs[i])
		}
		if a.Header.Revision != answers[0].Header.Revision ||
			!slices.EqualFunc(a.Kvs, answers[0].Kvs, func(a, b *mvccpb.KeyValue) bool {
				return string(a.Key) == string(b.Key) && string(a.Value) == string(b.Value) &&
					a.ModRevision == b.ModRevision && a.Version == b.Version
			}) {
			return nil, fmt.Errorf("%s (revision %d) and %s (revision %d) have different keys", all[0],
				answers[0].Header.Revision, all[i], a.Header.Revision)
		}
	}
	return answers[0].Kvs, nil
}

// rolledBack returns the keys that a member has logged as rolled back.
func rolledBack(log string) (keys []string) {
	for line := range strings.Lines(log) {
		if strings.Contains(line, "keys of the rolled back writes") {
			keys = append(keys, rolledBackKey.FindAllString(line, -1)...)
		}
	}
	return keys
}
