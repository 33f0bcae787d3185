package hotstuff

import (
	"math/rand/v2"
	"slices"
	"testing"

	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

func FuzzDecode(f *testing.F) {
	batch := batchOf("x")
	c := &Certificate{Phase: signed.Endorse, View: 2, N: 7,
		Votes: []signed.Voter{{By: 1, Sig: Signature("s")}, {By: 2}}}
	t := &TimeoutCertificate{Round: 3, Votes: []TimeoutVote{{By: 1, High: 2, Sig: Signature("s")}, {By: 3, High: 1}}}
	b := &Block{Round: 4, N: 8, Parent: c, Timeouts: t, Line: []process.ID{2, 1, 3}, Batch: batch}
	state := &State{By: 1, Proof: c,
		Checkpoint: signed.Checkpoint{Content: []byte("c"),
			Summary: Summary{N: 16, Index: 20, Done: []signed.Mark{{By: 1, Life: 2, Number: 3}}}}}
	processtest.Fuzz(f, Protocol, batch[0], &Proposal{By: 2, Block: b, Sig: Signature("s")},
		&Vote{Phase: signed.Endorse, By: 2, View: 4, N: 8, Sig: Signature("s")}, c, t, state,
		&Timeout{By: 1, Round: 4, High: c, Timeouts: t, Sig: Signature("s")}, &Advance{By: 1, High: first},
		&Status{By: 1, Round: 4, High: 2, Voted: 4, Executed: 5, N: 6, Lacks: Digest{1}},
		&Blocks{By: 1, Blocks: []*Block{b}}, &Position{Life: 1, Voted: 4, TimedOut: 3}, &Kept{Voted: true, Block: b},
		&Snapshot{High: c, Timeouts: t, Stable: state, Decided: []*Block{{Parent: first}}, Open: []*Block{b}})
}

func batchOf(cmd string) []*Bundle {
	b := &Bundle{By: 1, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: []byte(cmd)}}}
	return []*Bundle{simsig.Sign(b, 1).(*Bundle)}
}

// replica returns one of n that has started.
func replica(id process.ID, n int) *HotStuff {
	r := New(process.Config{Self: id}).(*HotStuff)
	begin(r, n)
	return r
}

func begin(r *HotStuff, n int) {
	s := &process.State{}
	for i := range n {
		s.Group.Voters = append(s.Group.Voters, process.ID(i+1))
	}
	r.Step(process.Input{Kind: process.Start, State: s}, &process.Output{})
}

// after returns a block for a round that follows parent, as its leader proposes it. If rounds between
// them were lost, those who ended the last of them had seen the certificate of parent, or of seen.
func after(r *HotStuff, parent *Block, round uint64, cmd string, seen ...uint64) *Block {
	b := &Block{Round: round, N: parent.N + 1, Parent: certificate(parent), Line: r.line(parent, round)}
	if cmd != "" {
		b.Batch = batchOf(cmd)
	}
	if round > parent.Round+1 {
		b.Timeouts = &TimeoutCertificate{Round: round - 1}
		for i := range r.group.Quorum() {
			v := TimeoutVote{By: r.group[i], High: parent.Round}
			if i < len(seen) {
				v.High = seen[i]
			}
			b.Timeouts.Votes = append(b.Timeouts.Votes, v)
		}
	}
	b.Epoch = r.epochAfter(parent, b.Timeouts)
	b.sum = b.hash()
	return b
}

// certificate returns that of a block in a group of 4.
func certificate(b *Block) *Certificate {
	if b.Round == 0 {
		return first
	}
	return &Certificate{Phase: signed.Endorse, View: b.Round, N: b.N, Digest: b.digest(),
		Votes: []signed.Voter{{By: 1}, {By: 2}, {By: 3}}}
}

// receive steps r with a message, and returns what it does.
func receive(r *HotStuff, from process.ID, m process.Msg) []process.Effect {
	var out process.Output
	r.Step(process.Input{Kind: process.Receive, From: from, Msg: simsig.Sign(m, from)}, &out)
	return out.Effects
}

// votes returns the blocks that are voted for among effects, each after it is saved.
func votes(t *testing.T, effects []process.Effect) (ds []Digest) {
	t.Helper()
	var saved []Digest
	for i := range effects {
		switch m := effects[i].Msg.(type) {
		case *Kept:
			if m.Voted {
				saved = append(saved, m.Block.digest())
			}
		case *Vote:
			if ds = append(ds, m.Digest); effects[i].Kind != process.Send || !slices.Contains(saved, m.Digest) {
				t.Errorf("%v leaves before it is saved", m)
			}
		}
	}
	return ds
}

// propose has r receive a block from its leader, and reports whether it votes for it.
func propose(t *testing.T, r *HotStuff, b *Block) bool {
	t.Helper()
	ds := votes(t, receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b}))
	return len(ds) == 1 && ds[0] == b.digest()
}

func TestVotes(t *testing.T) {
	for _, c := range []struct {
		name  string
		block func(r *HotStuff, one *Block) *Block
		want  bool
	}{
		{"the next round", func(r *HotStuff, one *Block) *Block { return after(r, one, 2, "") }, true},
		{"the same round", func(r *HotStuff, _ *Block) *Block { return after(r, r.head(), 1, "b") }, false},
		{"a replica that does not lead", func(r *HotStuff, one *Block) *Block {
			b := after(r, one, 2, "")
			b.Line = []process.ID{3, 4, 1, 2}
			return b
		}, false},
		{"a round that nothing has begun", func(r *HotStuff, one *Block) *Block {
			b := after(r, one, 3, "")
			b.Timeouts, b.Epoch = nil, one.Epoch
			return b
		}, false},
		{"a leader's own idea of the epoch", func(r *HotStuff, one *Block) *Block {
			b := after(r, one, 2, "")
			b.Epoch++
			return b
		}, false},
		{"two votes of four", func(r *HotStuff, one *Block) *Block {
			b := after(r, one, 2, "")
			b.Parent.Votes = b.Parent.Votes[:2]
			return b
		}, false},
		{"two timeouts of four", func(r *HotStuff, one *Block) *Block {
			b := after(r, one, 3, "")
			b.Timeouts.Votes = b.Timeouts.Votes[:2]
			return b
		}, false},
		{"a round that the replica has ended", func(r *HotStuff, one *Block) *Block {
			r.learn(certificate(one), nil, 1, &process.Output{})
			r.end(&process.Output{})
			return after(r, one, 2, "")
		}, false},
		{"a round after one that it has ended", func(r *HotStuff, one *Block) *Block {
			r.end(&process.Output{})
			return after(r, one, 2, "")
		}, true},
		{"requests long after the last decision", func(r *HotStuff, one *Block) *Block {
			return after(r, one, maxOpen+1, "b")
		}, false},
		{"no requests long after the last decision", func(r *HotStuff, one *Block) *Block {
			return after(r, one, maxOpen+1, "")
		}, true},
	} {
		r := replica(1, 4)
		one := after(r, r.head(), 1, "a")
		if !propose(t, r, one) {
			t.Fatal("no vote for the first block")
		}
		b := c.block(r, one)
		b.sum = b.hash()
		if got := propose(t, r, b); got != c.want {
			t.Errorf("%s: a vote: %t", c.name, got)
		}
	}
}

// A block after a lost round follows the highest certificate that a quorum had seen: what it certifies may
// be decided.
func TestALostRoundKeepsWhatIsDecided(t *testing.T) {
	r := replica(1, 4)
	one := after(r, r.head(), 1, "a")
	two := after(r, one, 2, "")
	if !propose(t, r, one) || !propose(t, r, two) {
		t.Fatal("no votes")
	}
	if propose(t, r, after(r, r.head(), 4, "b", 0, 1)) {
		t.Error("a vote for a block that leaves out one with a certificate")
	}
	if !propose(t, r, after(r, one, 4, "b", 0, 1)) {
		t.Error("no vote for a block that follows the highest certificate")
	}
}

func TestConsecutiveRoundsDecide(t *testing.T) {
	r := replica(1, 4)
	one := after(r, r.head(), 1, "a")
	three := after(r, one, 3, "")
	four := after(r, three, 4, "")
	for _, b := range []*Block{one, three, four} {
		if !propose(t, r, b) || r.last() != 0 {
			t.Fatalf("round %d: %d blocks are decided", b.Round, r.last())
		}
	}
	receive(r, 2, &Advance{By: 2, High: certificate(four)})
	if r.last() != 2 || r.head() != three || r.led.At.Index != 1 {
		t.Errorf("after two rounds in a row: %d blocks are decided", r.last())
	}
}

// A replica that lost all but its disk votes in no round again, and says of no round that it ended it
// with less.
func TestARestartedReplicaRemembers(t *testing.T) {
	r := replica(1, 4)
	one := after(r, r.head(), 1, "a")
	two := after(r, one, 2, "")
	var records []process.Msg
	for _, b := range []*Block{one, two} {
		for _, e := range receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b}) {
			if e.Kind == process.Save {
				records = append(records, e.Msg)
			}
		}
	}
	again := New(process.Config{Self: 1}).(*HotStuff)
	for _, m := range records {
		again.Step(process.Input{Kind: process.Recover, Msg: m}, &process.Output{})
	}
	begin(again, 4)
	if propose(t, again, after(again, one, 2, "b")) {
		t.Error("a second vote in round 2")
	}
	if m := again.timeout(); m.Round != 2 || m.High.View != 1 {
		t.Errorf("it would end round %d with certificate %d", m.Round, m.High.View)
	}
}

// Whoever is down costs at most one round for each of f, and then no more.
func TestTheLineSettles(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for n := 1; n <= 13; n++ {
		r := replica(1, n)
		for range 50 {
			down := map[process.ID]bool{}
			for _, i := range rng.Perm(n)[:r.group.Faults()] {
				down[process.ID(i+1)] = true
			}
			b, lost := &Block{Line: r.group}, 0
			for round := uint64(1); round < 100; round++ {
				line := r.line(b, round)
				if next := r.turn(&Block{Round: round, Line: line}, round+1, 0); down[line[0]] || down[next] {
					lost++
					continue
				}
				b = &Block{Round: round, Line: line}
			}
			if sorted := slices.Sorted(slices.Values(b.Line)); lost > len(down) || !slices.Equal(sorted, r.group) {
				t.Fatalf("%d replicas without %v: %d rounds are lost, and the line is %v", n, down, lost, b.Line)
			}
		}
	}
}

// A replica that is far behind has the last blocks, but not those before them, when the application's state
// arrives: together they are enough.
func TestStateFillsTheGap(t *testing.T) {
	r := replica(1, 4)
	chain, sum := []*Block{r.head()}, Summary{}
	for n := range uint64(20) {
		b := after(r, chain[n], n+1, "")
		if chain = append(chain, b); b.N <= signed.CheckpointEvery {
			sum, _ = sum.Next(nil, nil, 0, nil)
		}
	}
	receive(r, 2, &Advance{By: 2, High: certificate(chain[20])})
	receive(r, 2, &Blocks{By: 2, Blocks: []*Block{chain[20], chain[19], chain[18], chain[17]}})
	if r.last() != 0 {
		t.Fatalf("%d blocks are decided without those before them", r.last())
	}
	c := signed.Checkpoint{Summary: sum}
	proof := &Certificate{Phase: signed.Stable, N: sum.N, Digest: c.Digest(), Votes: certificate(chain[1]).Votes}
	r.Step(process.Input{Kind: process.Receive, From: 2, Msg: &State{By: 2, Proof: proof, Checkpoint: c},
		State: &process.State{}}, new(process.Output))
	if r.last() != 19 || r.led.At.N != 19 {
		t.Errorf("%d blocks are decided, and %d executed", r.last(), r.led.At.N)
	}
}

// What a lying replica sends takes no more room, the more it is.
func TestBounds(t *testing.T) {
	r := replica(1, 4)
	one := after(r, r.head(), 1, "a")
	receive(r, 4, &Vote{Phase: signed.Endorse, By: 4, View: 1})
	receive(r, 4, &Vote{Phase: signed.Stable, By: 4, N: 16})
	size := len(r.AppendState(nil))
	for i := range uint64(1000) {
		receive(r, 4, &Vote{Phase: signed.Endorse, By: 4, View: 2 + i%100, N: i % 100})
		receive(r, 4, &Vote{Phase: signed.Stable, By: 4, N: 16 * (i + 5)})
		receive(r, 4, &Proposal{By: 4, Block: after(r, one, 1+i%10, "b", i)})
		receive(r, 4, &Blocks{By: 4, Blocks: []*Block{after(r, r.head(), i+1, "b")}})
		receive(r, 4, &Timeout{By: 4, Round: 1 + i, High: first})
	}
	if now := len(r.AppendState(nil)); now > size+2000 {
		t.Errorf("the state grows from %d to %d bytes", size, now)
	}
}
