package nakamoto

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"althing/blocks"
	"althing/process"
	"althing/process/simsig"
	"althing/sim"
)

func TestOpenNetworkUnderAttack(t *testing.T) {
	seeds, counts := 200, map[string]int{}
	if testing.Short() {
		seeds = 6
	}
	sim.Swarm(OpenSimulation, seeds, sim.Options{Seed: 1, Faults: sim.All, Liars: 1}, func(r sim.Result) bool {
		if r.Violation != nil {
			t.Errorf("seed %d: %v", r.Seed, r.Violation)
		}
		for name, n := range r.Faults {
			counts[name] += n
		}
		return true
	})
	for _, name := range []string{"join", "leave", "founder left", "forgery"} {
		if counts[name] == 0 {
			t.Errorf("no run had a %s: %v", name, counts)
		}
	}
}

// The mean time between blocks returns to the interval after the hash rate has grown sixfold, and fallen to a quarter.
func TestDifficultyFollowsTheHashRate(t *testing.T) {
	const interval, effort = 2 * time.Second, 1 << 20
	tree := newTree([]byte(rule), effort, interval)
	now, tip := 1e9, tree.tip()
	for _, miners := range []float64{2, 12, 3} {
		var began float64
		for i := range 400 {
			if i == 300 {
				began = now
			}
			h := blocks.Header{Previous: tip.Hash, Bits: tree.bits(&tip)}
			now += h.Bits.Work().Float64() / (miners / 2 * effort / interval.Seconds())
			h.Time = uint32(now)
			tip = tree.insert(h, tip)
		}
		if mean := (now - began) / 100; mean < 1.9 || mean > 2.1 {
			t.Errorf("%v miners find a block every %.2f s", miners, mean)
		}
	}
}

// founder returns the first of two founders of an open network, and what it asked for at its start.
func founder(o OpenOptions) (*Nakamoto, *process.Output) {
	r, out := Open(o).New(process.Config{Self: 1, Effort: 2, Depth: 2}).(*Nakamoto), &process.Output{}
	s := &process.State{Group: process.Group{Voters: []process.ID{1, 2}}}
	r.Step(process.Input{Kind: process.Start, State: s}, out)
	return r, out
}

func tick(r *Nakamoto) *process.Output {
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Timeout, Timer: tickTimer}, out)
	return out
}

func anonymousTx(r *Nakamoto, number uint64, size int) *Transaction {
	return &Transaction{By: process.Anonymous, Number: number, Since: r.at(0).Place, Expires: lifetime / 2,
		Reqs: []process.Request{{Cmd: bytes.Repeat([]byte("x"), size)}}}
}

func TestAnonymousTransactionIsExecutedOnce(t *testing.T) {
	r, _ := founder(OpenOptions{})
	tx := anonymousTx(r, 1, 1)
	tx.Expires = 10 + lifetime
	l := r.genesis()
	for height := uint64(1); height < 3*lifetime; height++ {
		var es []process.Entry
		l, es, _ = l.next(&Block{Txs: []*Transaction{tx, tx}}, r.has)
		if want := height == 11; len(es) > 1 || (len(es) == 1) != want {
			t.Errorf("block %d executes it %d times", height, len(es))
		}
	}
	if len(l.Spent) > 0 {
		t.Errorf("the ledger still has %v", l.Spent)
	}
}

func TestExpiredRequestIsMadeAgain(t *testing.T) {
	w := newMinersOf(t, OpenSimulation, 2)
	id := w.join()
	w.run(4)
	w.connect(id)
	w.do(w.Submit(id, []process.Request{{Cmd: []byte("append k late,")}}))
	for range lifetime {
		w.seal(1)
	}
	w.connect()
	w.run(12)
	if got := string(w.App(1).Read([]byte("get k"))); got != "late," {
		t.Errorf("the key has %q", got)
	}
}

func TestOpenMessagesThatAreNotAuthentic(t *testing.T) {
	r, _ := founder(OpenOptions{})
	member := &Transaction{By: 2, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: []byte("x")}}}
	change := &Transaction{By: 2, Life: 1, Number: 1, Reqs: []process.Request{{Kind: process.Members}}}
	padded := anonymousTx(r, 1, 1)
	padded.Sig = []byte("x")
	good := []*Transaction{anonymousTx(r, 1, 1), simsig.Sign(member, 2).(*Transaction)}
	if !simsig.Holds(&Gossip{good}, 9) {
		t.Error("a stranger cannot pass on transactions")
	}
	for name, txs := range map[string][]*Transaction{
		"in a member's name":  {simsig.Sign(member, 9).(*Transaction)},
		"a membership change": {simsig.Sign(change, 2).(*Transaction)},
		"with a signature":    {padded},
		"too many requests":   {{By: process.Anonymous, Reqs: make([]process.Request, maxRequests+1)}},
		"too many":            slices.Repeat(good, maxTxs),
	} {
		b := Block{Header: r.tip().header, Txs: txs}
		if simsig.Holds(&Gossip{txs}, 9) || simsig.Holds(&Body{b}, 9) {
			t.Errorf("%s: it is delivered", name)
		}
	}
}

func TestClosedNetworkTakesNothingAnonymous(t *testing.T) {
	r, _ := replica(2)
	tx := anonymousTx(r, 1, 1)
	if simsig.Holds(simsig.Sign(&Relay{By: 2, Txs: []*Transaction{tx}}, 2), 2) {
		t.Error("a Relay with an anonymous transaction is delivered")
	}
	if receive(r, 2, &Gossip{[]*Transaction{tx}}); len(r.pool.txs) > 0 {
		t.Error("a Gossip is taken in")
	}
}

func TestWorkOfAnotherNetworkDoesNotCount(t *testing.T) {
	r, _ := founder(OpenOptions{Network: 1})
	other, out := founder(OpenOptions{Network: 2})
	if receive(r, 9, &Headers{[]blocks.Header{mined(t, out).Block.Header}}); len(r.nodes) > 1 {
		t.Error("the header is taken in")
	}
	first := other.tip().header
	if interval, effort, ok := Rules(&first); !ok || interval != defaultInterval || effort != 2 {
		t.Errorf("the genesis block says %v, %d, %t", interval, effort, ok)
	}
}

func TestPeersAreBoundedAndForgotten(t *testing.T) {
	r, _ := founder(OpenOptions{})
	hello := &Headers{[]blocks.Header{r.tip().header}}
	for id := process.ID(1000); id > 1; id-- {
		receive(r, id, hello)
	}
	if len(r.peers) > maxPeers+3 || !slices.Contains(r.peers, 2) {
		t.Errorf("the peers are %v", r.peers)
	}
	for range maxSilent + 1 {
		tick(r)
	}
	if len(r.peers)+len(r.open.neighbors) > 0 {
		t.Errorf("the silent peers %v stay", r.peers)
	}
}

func TestOnePeerCannotFillMempoolOrBlocks(t *testing.T) {
	for _, size := range []int{1, 64 << 10} {
		r, _ := founder(OpenOptions{})
		for n := range uint64(min(3*maxFromPeer, 8<<20/size)) {
			receive(r, 8, &Gossip{[]*Transaction{anonymousTx(r, n, size)}})
		}
		if p := r.open.mempool.total; p.count > maxFromPeer || p.bytes > 2*MaxOpenMessage {
			t.Errorf("it holds %+v of one peer", p)
		}
		last := anonymousTx(r, 1<<20, size)
		receive(r, 9, &Gossip{[]*Transaction{last}})
		b := mined(t, tick(r)).Block
		if !slices.ContainsFunc(b.Txs, func(t *Transaction) bool { return t.Number == last.Number }) ||
			!r.fits(&b) || !simsig.Holds(&Body{b}, 1) {
			t.Errorf("a block of %d transactions lacks that of another peer, or is too large", len(b.Txs))
		}
	}
}

// branch returns sealed blocks after one of a tree, which it adds to the tree. step is the seconds between them.
func branch(t *tree, after node, n int, step uint32, by process.ID) (all []Block, headers []blocks.Header) {
	for range n {
		b := Block{By: by}
		b.Header = blocks.Header{Version: 1, Previous: after.Hash, Time: after.header.Time + step, Bits: t.bits(&after)}
		b.Header.Root, _ = b.root()
		b = simsig.Work(&Template{b}).(*Template).Block
		after, all, headers = t.insert(b.Header, after), append(all, b), append(headers, b.Header)
	}
	return all, headers
}

// withChain returns a founder that has a chain of its own, of blocks that take effort tries at first.
func withChain(p process.Protocol, n int, step uint32, by process.ID) *Nakamoto {
	r := p.New(process.Config{Self: by, Effort: 64, Depth: 2, Interval: time.Second}).(*Nakamoto)
	s := &process.State{Group: process.Group{Voters: []process.ID{1, 2}}}
	r.Step(process.Input{Kind: process.Start, State: s}, &process.Output{})
	all, _ := branch(&r.tree, r.tip(), n, step, by)
	for i := range all {
		r.link(r.nodes[all[i].Header.Hash()], &all[i])
	}
	return r
}

// syncHeaders lets r ask a peer for headers until it has no more questions, and returns the most that it stored.
func syncHeaders(r, peer *Nakamoto) (most int) {
	for m, rounds := process.Msg(&Headers{[]blocks.Header{peer.tip().header}}), 0; m != nil && rounds < 100; rounds++ {
		out := receive(r, peer.cfg.Self, m)
		m, most = nil, max(most, len(r.nodes))
		for _, e := range out.Effects {
			if _, ok := e.Msg.(*Locate); !ok {
				continue
			}
			if answer := receive(peer, r.cfg.Self, e.Msg).Effects; len(answer) > 0 {
				m = answer[0].Msg
			}
		}
	}
	return most
}

// The long chain has more work only after more headers than a message, or the room beside the chain, can hold.
func TestLongBranchIsStoredOnlyIfItHasMoreWork(t *testing.T) {
	const length = maxSide + 2*maxHeaders
	long := withChain(OpenSimulation, length, 100, 2) // It is far behind its schedule, so its blocks are easy.
	total := long.tip().work.Float64()
	for _, share := range []float64{0.9, 1.1} {
		own := int(total * share / 64)
		r := withChain(OpenSimulation, own, 1, 1)
		better := r.tip().work.Less(long.tip().work)
		most := syncHeaders(r, long)
		if better != (share < 1) || better != (r.goal().Hash == long.tip().Hash) || !better && most > own+1 {
			t.Errorf("with %v of its work, it stores %d headers beside its %d, and aims at %v", share, most, own,
				r.goal().Place)
		}
	}
}

func TestClosedNetworkFollowsABranchLongerThanAMessage(t *testing.T) {
	long := withChain(Protocol, 3*maxHeaders, 100, 2)
	r := withChain(Protocol, int(long.tip().work.Float64()*0.9/64), 1, 1)
	if syncHeaders(r, long); r.goal().Hash != long.tip().Hash {
		t.Errorf("it aims at %v", r.goal().Place)
	}
}

func TestContentThatCameEarlyIsLinked(t *testing.T) {
	r, peer := withChain(OpenSimulation, 0, 1, 1), withChain(OpenSimulation, 2, 1, 2)
	syncHeaders(r, peer)
	receive(r, 2, &Body{*peer.at(2).block})
	r.giveUp()
	receive(r, 2, &Body{*peer.at(1).block})
	if syncHeaders(r, peer); r.tip().Height != 2 {
		t.Errorf("it stays at %v", r.tip().Place)
	}
}

func TestWithheldContentsDoNotStopMining(t *testing.T) {
	r := withChain(OpenSimulation, 2, 1, 1)
	receive(r, 2, &Headers{[]blocks.Header{r.tip().header}})
	scratch := r.tree.clone()
	_, withheld := branch(&scratch, r.tip(), 2*maxOpen, 100, 9)
	if receive(r, 9, &Headers{withheld}); len(r.path) != len(withheld) {
		t.Fatal("it does not want the contents")
	}
	r.mining = false
	mined(t, tick(r))
}

func TestLargeTransactionDoesNotKeepOthersOut(t *testing.T) {
	r, _ := founder(OpenOptions{})
	junk := anonymousTx(r, 1, 1)
	junk.Since.Height = 1 << 60
	receive(r, 7, &Gossip{[]*Transaction{junk, anonymousTx(r, 2, 1), anonymousTx(r, 3, 1)}})
	receive(r, 8, &Gossip{[]*Transaction{anonymousTx(r, 4, r.cfg.BatchBytes)}})
	if n, b := len(r.open.mempool.txs), mined(t, tick(r)).Block; n != 3 || len(b.Txs) != 2 {
		t.Errorf("the mempool has %d transactions, and the block %d", n, len(b.Txs))
	}
}

func TestBusyMinerKeepsTheLimitsOfABlock(t *testing.T) {
	r, _ := founder(OpenOptions{})
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Submit, Reqs: slices.Repeat([]process.Request{{}}, 2*maxRequests)}, out)
	for _, e := range out.Effects {
		for _, e := range receive(r, 1, e.Msg).Effects {
			if m, ok := e.Msg.(*Gossip); ok && !simsig.Holds(m, 1) {
				t.Error("peers refuse its transactions")
			}
		}
	}
	if b := mined(t, tick(r)).Block; len(b.Txs) < 2 || !simsig.Holds(&Body{b}, 1) {
		t.Errorf("peers refuse its block of %d transactions", len(b.Txs))
	}
}

// Its earlier transactions are in the chain that it syncs, and must not be taken for those that wait.
func TestFounderWithoutItsDiskUsesNewNumbers(t *testing.T) {
	lives := map[uint64]bool{}
	for _, date := range []int64{1e9, 1e9 + 60} {
		r := OpenSimulation.New(process.Config{Self: 1}).(*Nakamoto)
		s := &process.State{Group: process.Group{Voters: []process.ID{1, 2}}}
		r.Step(process.Input{Kind: process.Start, State: s, Date: date}, &process.Output{})
		lives[r.life] = true
	}
	if len(lives) != 2 {
		t.Errorf("both number their transactions in life %v", lives)
	}
}

// No state of a peer is loaded, whatever the blocks vote for.
func TestOpenNetworkTakesNoStateOfAPeer(t *testing.T) {
	r, _ := founder(OpenOptions{})
	r.adrift = &Adrift{Fork: r.tip().Place}
	c := Checkpoint{Ledger: r.genesis(), Content: []byte("digest")}
	for from, want := range []bool{1: true, 2: false}[1:] {
		out := &process.Output{}
		r.Clone().Step(process.Input{Kind: process.Receive, From: process.ID(from + 1), Msg: &State{Checkpoint: c},
			State: &process.State{Index: 1, Digest: c.Content}}, out)
		if got := slices.ContainsFunc(out.Effects, func(e process.Effect) bool {
			return e.Kind == process.LoadState
		}); got != want {
			t.Errorf("a state of replica %d is loaded: %t", from+1, got)
		}
	}
}

// A joiner commits while it syncs, but no faster than its application.
func TestSyncWaitsForTheApplication(t *testing.T) {
	w := newMinersOf(t, OpenSimulation, 2)
	w.write(1, 150)
	source := w.miner(1)
	r := OpenSimulation.New(process.Config{Self: 3, Effort: 2, Depth: 2, Interval: time.Second}).(*Nakamoto)
	var certified []uint64
	step := func(in process.Input) {
		for queue := []process.Input{in}; len(queue) > 0; queue = queue[1:] {
			var out process.Output
			r.Step(queue[0], &out)
			for _, e := range out.Effects {
				if _, mines := e.Msg.(*Template); mines && len(r.path) > maxOpen {
					t.Fatal("it mines on an old block")
				} else if e.Kind == process.Certify {
					certified = append(certified, e.Index)
				} else if _, settled := e.Msg.(*Settled); settled && e.Kind == process.Send {
					queue = append(queue, process.Input{Kind: process.Receive, From: 3, Msg: e.Msg})
				} else if e.Kind == process.Send && e.To == 1 {
					for _, answer := range receive(source, 3, e.Msg).Effects {
						queue = append(queue, process.Input{Kind: process.Receive, From: 1, Msg: answer.Msg})
					}
				}
			}
		}
	}
	step(process.Input{Kind: process.Start, State: &process.State{Group: w.Members()}})
	step(process.Input{Kind: process.Receive, From: 1, Msg: &Headers{[]blocks.Header{source.tip().header}}})
	if s := r.Sync(); s.Applied == 0 || s.Height > 100 || s.Target < 150 || r.Status().Role != "syncing" {
		t.Fatalf("without an answer of the application: %+v, %+v", s, r.Status())
	}
	for i := 0; i < len(certified); i++ {
		step(process.Input{Kind: process.Certified, State: &process.State{Index: certified[i]}})
	}
	if s := r.Sync(); s.Height != s.Target || r.Status().Role != "miner" {
		t.Errorf("in the end: %+v, %+v", s, r.Status())
	}
}
