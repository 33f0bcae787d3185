package wholecluster

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"althing/internal/signing"
	"althing/server/member"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/server/mode/pow"
	"althing/server/overlay"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// The rare paths of an open network.
const (
	openNoFounder = "pow: all founders have left"
	openRebuilt   = "pow: state computed from the chain"
	openReplay    = "pow: replay after a deep reorganization"
)

const (
	// minMiners and maxMiners bound an open network once it has grown. The fault model needs two that are healthy.
	minMiners, maxMiners = 3, 6
	// networkToken is the --initial-cluster-token of the founders.
	networkToken = "simulated"
)

// An openNetwork has the operators of the miners of an open network.
type openNetwork struct {
	*rig.Scenario
	foundersLeave bool
	joined        int

	network func() *pow.Network
	seeds   sync.Map // the []overlay.Seed with which each *rig.Machine has joined
}

// planOpenNetwork adds what sets an open network apart. Its miners join, leave and lose their disks. In half of the
// seeds the founders leave too, so that no lease expires.
func planOpenNetwork(s *rig.Scenario, r *rng.Source) {
	n := &openNetwork{Scenario: s, foundersLeave: r.Below(2) == 0}
	s.Size = 2 + r.Below(2)
	n.network = sync.OnceValue(n.describe)
	s.Configure = append(s.Configure, n.configure)
	s.ReachOnLog(openRebuilt, "was rebuilt from the blocks of the chain")
	s.ReachOnLog(openReplay, "computed again from the first block")
	s.Setup = append(s.Setup, func(ctx context.Context) error { return n.join(ctx, r, n.newMiner()) },
		func(ctx context.Context) error { return n.join(ctx, r, n.newMiner()) })

	const period = 6 * time.Second // Each request waits for several blocks.
	c := s.Cluster
	s.Workloads = append(s.Workloads, workload.NewLedger(c), workload.NewEtcdReplicas(c),
		workload.NewEtcdLists(c, period), workload.NewEtcdRegisters(c, period), workload.NewEtcdWatches(c, period))
	if !n.foundersLeave {
		s.Workloads = append(s.Workloads, workload.NewEtcdLeases(c, period))
	}
	leave := rig.Procedure{Name: "a miner leaves", Run: n.leave}
	s.Procedures = append(s.Procedures, operator.RollingRestart(c), leave,
		rig.Procedure{Name: "a miner joins", Run: n.add},
		rig.Procedure{Name: "a miner loses its disk", Run: n.loseDisk},
		rig.Procedure{Name: "a miner loses its store", Run: n.loseStore})
	if n.foundersLeave {
		s.Undisturbed = append(s.Undisturbed, rig.Procedure{Name: "the founders leave", Run: n.dropFounders})
	}
}

// describe returns the network of the founders, which are the only machines when the first one starts.
func (n *openNetwork) describe() *pow.Network {
	founders, keys := n.Machines()[0].Founders, make(map[string]signing.Public)
	for name := range founders {
		keys[name] = signing.Of(keyOf(name))
	}
	network, err := pow.NewNetwork(networkToken, founders, keys, blockTime, blockEffort)
	if err != nil {
		panic(err) // The simulation has chosen all of it.
	}
	return network
}

func isFounder(m *rig.Machine) bool { return len(m.Founders) > 0 }

// configure does what althing serve does for a miner of an open network.
func (n *openNetwork) configure(m *rig.Machine, c *member.Config, settings *mode.Settings) {
	open := &pow.OpenSettings{Network: n.network()}
	c.Token, c.Protocol.Variant, settings.Sealing.Open = networkToken, open.Network.Variant(), open
	if isFounder(m) {
		settings.Signing, c.Join = bft.Signing{Key: keyOf(m.Name)}, nil
	} else if seeds, ok := n.seeds.Load(m); ok {
		open.Seeds = seeds.([]overlay.Seed)
	}
	open.Contact = n.contact(c.Env, m.Join)
}

func (n *openNetwork) contact(env core.Env, urls []string) *pow.Contact {
	return &pow.Contact{Env: env.WithDefaults(), URLs: urls, ClientTLS: n.Certificates(), PeerTLS: n.Certificates(),
		Network: n.network().ID()}
}

func (n *openNetwork) newMiner() *rig.Machine {
	n.joined++
	return n.NewMachine(fmt.Sprint("miner", n.joined))
}

// join starts a machine with an empty disk, which is given the client or the peer URL of any one miner.
func (n *openNetwork) join(ctx context.Context, r *rng.Source, m *rig.Machine) error {
	if err := n.Retry(ctx, func(ctx context.Context) error {
		through := n.Pick(r)
		m.Join = []string{rng.Pick(r, []string{through.ClientURL(), through.PeerURL()})}
		_, seeds, err := n.contact(core.Env{Dial: n.Outside.Dial}, m.Join).Join(ctx)
		n.seeds.Store(m, seeds)
		return err
	}); err != nil {
		return err
	}
	n.Logf("%s at %s joins through %s", m, m.Addr, m.Join)
	defer m.Impair()()
	n.Swap(nil, m)
	m.Boot()
	return n.AwaitReady(ctx, m)
}

func (n *openNetwork) add(ctx context.Context, r *rng.Source) error {
	if len(n.Machines()) >= maxMiners {
		return rig.ErrSkipped
	}
	return n.join(ctx, r, n.newMiner())
}

// retire destroys a machine once the others have its chain. Otherwise writes that only it has acknowledged could be
// lost, with nobody left to report that.
func (n *openNetwork) retire(ctx context.Context, m *rig.Machine) error {
	n.Logf("%s leaves", m)
	m.Impair()
	n.Swap(m, nil)
	key := "left/" + m.Name + "/" + n.Elapsed().String()
	rig.Sleep(ctx, n.RequestTimeout()) // Its last clients have finished by then.
	err := n.Retry(ctx, func(ctx context.Context) error {
		client, err := n.EtcdAt(m.ClientURL())
		if err == nil {
			_, err = client.Put(ctx, key, "")
		}
		if err == nil {
			err = n.everyoneHas(ctx, key)
		}
		return err
	})
	m.Down(rig.PowerLoss)
	return err
}

func (n *openNetwork) everyoneHas(ctx context.Context, key string) error {
	all := n.Machines()
	errs := make(chan error, len(all))
	for _, m := range all {
		go func() { errs <- n.has(ctx, m, key) }()
	}
	for range all {
		if err := <-errs; err != nil {
			return err
		}
	}
	return nil
}

func (n *openNetwork) has(ctx context.Context, m *rig.Machine, key string) error {
	client, err := n.EtcdAt(m.ClientURL())
	if err != nil {
		return err
	}
	got, err := client.Get(ctx, key)
	if err == nil && got.Count == 0 {
		err = fmt.Errorf("%s lacks %s", m, key)
	}
	return err
}

func (n *openNetwork) leave(ctx context.Context, r *rng.Source) error {
	m := n.Pick(r)
	if len(n.Machines()) <= minMiners || isFounder(m) && !n.foundersLeave {
		return rig.ErrSkipped
	}
	return n.retire(ctx, m)
}

// loseDisk starts a miner again at its address, with an empty disk. A founder keeps its key and its flags.
func (n *openNetwork) loseDisk(ctx context.Context, r *rng.Source) error {
	old := n.Pick(r)
	if err := n.retire(ctx, old); err != nil {
		return err
	}
	m := n.NewMachine(old.Name)
	m.Addr, m.Founders = old.Addr, old.Founders
	time.AfterFunc(2*n.Patience, m.Impair()) // A network fault of the old machine goes on at its address.
	return n.join(ctx, r, m)
}

func (n *openNetwork) loseStore(ctx context.Context, r *rng.Source) error {
	m := n.Pick(r)
	n.Logf("delete the store of %s", m)
	defer m.Impair()()
	release := m.Down(rig.Kill)
	err := n.Retry(ctx, func(context.Context) error {
		files := m.Disk.Mount().MemberFS("")
		if err := files.RemoveAll(path.Join(rig.DataDir, deploy.StoreDir)); err != nil {
			return err
		}
		return files.SyncDir(rig.DataDir)
	})
	if release(); err != nil {
		return err
	}
	return n.AwaitReady(ctx, m)
}

// dropFounders replaces each founder by an unregistered miner, the last of which joins when all founders are gone.
func (n *openNetwork) dropFounders(ctx context.Context, r *rng.Source) error {
	for len(slices.DeleteFunc(n.Machines(), isFounder)) < minMiners-1 {
		if err := n.join(ctx, r, n.newMiner()); err != nil {
			return err
		}
	}
	for _, m := range n.Machines() {
		if isFounder(m) {
			if err := n.retire(ctx, m); err != nil {
				return err
			}
		}
	}
	n.Reach(openNoFounder)
	return n.join(ctx, r, n.newMiner())
}
