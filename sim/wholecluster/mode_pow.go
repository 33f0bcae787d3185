package wholecluster

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"althing/blocks"
	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/member"
	"althing/server/mode"
	"althing/server/mode/pow"
	"althing/server/node"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// The rare paths of a proof-of-work chain.
const (
	powFork          = "pow: two blocks with one parent"
	powDeepReorg     = "pow: reorganization of confirmed blocks"
	powFinal         = "pow: all confirmed blocks stayed"
	powCatchUp       = "pow: catch-up by headers"
	powStateTransfer = "pow: state transfer"
)

const (
	// blockTime is the shortest that althing serve accepts.
	blockTime = time.Second
	// blockEffort is the number of hashes for a block. They are really computed, so it is small.
	blockEffort = 128
	// patienceBlocks covers a member that has no state for a new chain. It waits for two checkpoints and their votes,
	// from miners that may have a fraction of the hash power.
	patienceBlocks = 150
)

var powMode = Mode{Name: "pow", Rows: []string{"nakamoto", "nakamoto-open"}, plan: planPow,
	Required: []string{powFork, powDeepReorg, powFinal, powCatchUp, powStateTransfer, workload.ReportedLoss,
		openNoFounder, openRebuilt, openReplay}}

func planPow(s *rig.Scenario, r *rng.Source) {
	sealing := pow.Settings{Interval: blockTime, Effort: blockEffort, Depth: rng.Pick(r, []int{1, 2, 3, 4, 6, 6})}
	s.Logf("confirmations: %d", sealing.Depth)
	s.Size = min(s.Size, 5) // Every member verifies every signature, for several hundred blocks.
	s.Election = time.Duration(sealing.Depth) * blockTime
	s.Protocol.Variant = "--block-time=" + blockTime.String()
	s.Patience = patienceBlocks * blockTime
	s.MaxOffset = 3 * blockTime // Two clocks must differ by less than 8 block times.
	s.Tolerates = func(n int) int { return max(n-2, 0) }
	s.Relays = true
	pool := &miningPool{cluster: s.Cluster, children: make(map[blocks.Hash]int)}
	trailing := uint64(r.Scale(1, 64))
	s.Configure = append(s.Configure, func(m *rig.Machine, c *member.Config, settings *mode.Settings) {
		settings.Sealing, c.Sealer = sealing, pool.sealer(m)
		c.Protocol = observed(c.Protocol, trailing, func(self process.ID, msg process.Msg) {
			switch msg := msg.(type) {
			case *nakamoto.Locate:
				s.Reach(powCatchUp)
			case *nakamoto.Pruned:
				s.Reach("pow: contents pruned at a peer")
			case *nakamoto.State:
				if msg.By != self {
					s.Reach(powStateTransfer)
				}
			}
		})
	})
	if s.Row.IsOpen() {
		planOpenNetwork(s, r)
	} else {
		addSigning(s)
		addCommon(s, r)
	}
	assumeFinality(s)
	// It is checked first, because it waits until all members have one chain, and so have reported what they lost.
	s.Workloads = slices.Insert(s.Workloads, 0, rig.Workload(workload.NewChain(s.Cluster)))
	// A rollback waives most checks, so only a few seeds provoke one. Each side needs two members to confirm writes.
	if (s.Size >= 4 || s.Row.IsOpen()) && r.Below(3) == 0 {
		s.Workloads = append(s.Workloads, splitBrain{s.Cluster, sealing.Depth})
	}
}

// A splitBrain partitions the cluster once, for so long that both sides confirm writes. The partitions of package
// nemesis are too short for that, or isolate a single member.
type splitBrain struct {
	*rig.Cluster
	depth int
}

func (b splitBrain) Run(ctx context.Context) {
	if !rig.Sleep(ctx, b.Random("split brain").Between(0, b.Patience/2)) {
		return
	}
	all := b.Machines()
	minority, others := all[:2], all[2:]
	lasts := time.Duration(len(all)*(b.depth+2)) * blockTime // The minority mines twice depth+2 blocks, on average.
	b.Logf("fault: split brain, at %v, for %v", minority, lasts)
	for _, m := range others {
		defer m.Impair()()
	}
	for _, m := range minority {
		defer m.Impair()()
		for _, other := range others {
			defer b.Net.Cut(m.Addr, other.Addr)()
			defer b.Net.Cut(other.Addr, m.Addr)()
		}
	}
	rig.Sleep(ctx, lasts)
	b.Logf("fault ends: split brain")
}

// Check has nothing to do, because workload.Chain checks the outcome.
func (splitBrain) Check(context.Context) error { return nil }

// A miningPool mines for all machines in virtual time.
type miningPool struct {
	cluster *rig.Cluster

	mu       sync.Mutex
	starts   int
	children map[blocks.Hash]int // how many blocks were sealed after each block
}

// sealer returns the miner of one incarnation. Mining is memoryless, so it waits for an exponentially distributed time
// and then finds the nonce at once. It has one timer, which is not set again once its member has stopped.
func (p *miningPool) sealer(m *rig.Machine) node.Sealer {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.starts++
	power := float64(75+p.cluster.Random("hash power "+m.Name).Below(51)) / 100
	hashesPerSecond := power * blockEffort / blockTime.Seconds() / float64(p.cluster.Size)
	r := p.cluster.Random(fmt.Sprint("miner ", p.starts))
	var timer *time.Timer // Only the member's event loop uses it and r.
	return func(work process.Sealed, deliver func(process.Msg)) {
		if timer != nil {
			timer.Stop()
		}
		tries, nonce := -math.Log(float64(1+r.Below(1<<30))/(1<<30))*work.Work(), uint64(r.Below(1<<30))
		timer = time.AfterFunc(time.Duration(tries/hashesPerSecond*float64(time.Second)), func() {
			sealed := work.Seal(nonce, math.MaxInt32)
			p.count(sealed.(*nakamoto.Template).Block.Header.Previous)
			deliver(sealed)
		})
	}
}

func (p *miningPool) count(parent blocks.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.children[parent]++; p.children[parent] > 1 {
		p.cluster.Reach(powFork)
	}
}

// assumeFinality makes the checks of the workloads that were added so far conditional, and all that report with Failf.
// They hold only if no member ever reports that confirmed blocks were replaced, which it may do long after a client saw
// the effect. Procedures must finish in any case.
func assumeFinality(s *rig.Scenario) {
	s.ReachOnLog(powDeepReorg, "rolled back")
	s.WaiveIf(powDeepReorg)
	for i, w := range s.Workloads {
		s.Workloads[i] = ifFinal{w, s.Cluster}
	}
}

// An ifFinal is a workload whose guarantees need finality. Its probes must succeed in any case.
type ifFinal struct {
	rig.Workload
	cluster *rig.Cluster
}

func (w ifFinal) Probe(ctx context.Context, m *rig.Machine) error {
	if p, ok := w.Workload.(rig.Prober); ok {
		if err := p.Probe(ctx, m); err != nil {
			return fmt.Errorf("%T: %w", p, err)
		}
	}
	return nil
}

func (w ifFinal) Check(ctx context.Context) error {
	if w.cluster.Waived() {
		return nil
	}
	w.cluster.Reach(powFinal)
	if err := w.Workload.Check(ctx); err != nil {
		w.cluster.Failf("check of %T: %v", w.Workload, err)
	}
	return nil
}
