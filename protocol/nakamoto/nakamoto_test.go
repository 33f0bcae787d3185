package nakamoto

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"althing/blocks"
	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
	"althing/world"
)

func FuzzDecode(f *testing.F) {
	tx := &Transaction{By: 1, Life: 2, Number: 3, Since: Place{Height: 4}, Sig: []byte("s"),
		Reqs: []process.Request{{Client: 1, Seq: 2, Cmd: []byte("x")}}}
	b := Block{By: 1, Extra: 2, Vote: Vote{Height: 16}, Txs: []*Transaction{tx}}
	c := Checkpoint{Content: []byte("c"), Ledger: Ledger{Index: 5, Done: []Account{{1, 2, 3}}}}
	processtest.Fuzz(f, Protocol, tx, &Template{b}, &Headers{[]blocks.Header{b.Header}}, &Locate{[]blocks.Hash{{1}}},
		&Fetch{[]blocks.Hash{{1}}}, &Content{By: 2, Block: b}, &Relay{By: 2, Txs: b.Txs}, &Pruned{}, &Need{16},
		&State{By: 2, Checkpoint: c}, &Life{2}, &Kept{b}, &Settled{}, &Adrift{Index: 3},
		&Snapshot{Life: 1, Adrift: &Adrift{}, Base: c.Ledger, Headers: []blocks.Header{b.Header}, Blocks: []Block{b},
			Beside: []Block{b}},
		&Body{b}, &Gossip{[]*Transaction{tx, {By: process.Anonymous, Expires: 9}}}, &Archive{[]Block{b}}, &Archived{},
		&Load{For: 2, Blocks: []blocks.Hash{{1}}}, &Replay{Place{Height: 3}},
		&Snapshot{Base: Ledger{Done: c.Done, Spent: []Spent{{4, []signed.Digest{{1}, {2}}}}}})
}

// replica returns one of n that has started, and what it asked for since.
func replica(n int) (*Nakamoto, *process.Output) {
	r := New(process.Config{Self: 1, Effort: 2, Depth: 2}).(*Nakamoto)
	s := &process.State{}
	for i := range n {
		s.Group.Voters = append(s.Group.Voters, process.ID(i+1))
	}
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Start, State: s}, out)
	return r, out
}

func receive(r *Nakamoto, from process.ID, m process.Msg) *process.Output {
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Receive, From: from, Msg: simsig.Sign(m, from)}, out)
	return out
}

// mined returns the sealed block that r works on.
func mined(t *testing.T, out *process.Output) *Template {
	t.Helper()
	for i := len(out.Effects) - 1; i >= 0; i-- {
		if m, ok := out.Effects[i].Msg.(*Template); ok {
			return simsig.Work(m).(*Template)
		}
	}
	t.Fatal("no block is to be sealed")
	return nil
}

// A host that does not know process.Sealed is told so, and does not wait for ever.
func TestAHostThatDoesNotSeal(t *testing.T) {
	r, out := replica(1)
	m := *mined(t, out)
	for m.Block.Header.Sealed() { // half of all nonces are good
		m.Block.Header.Nonce++
	}
	defer func() {
		if x := recover(); !errors.Is(x.(error), process.ErrUnsealed) {
			t.Errorf("an unsealed block: %v", x)
		}
	}()
	receive(r, 1, &m)
}

// A header costs little to make up. Whatever it says, it is taken in only with the work that the rules ask for.
func TestHeadersThatBreakARule(t *testing.T) {
	r, out := replica(2)
	good := mined(t, out).Block.Header
	for name, spoil := range map[string]func(*blocks.Header){
		"unsealed":      func(h *blocks.Header) { h.Nonce++ },
		"easier":        func(h *blocks.Header) { h.Bits = 0x2100ffff },
		"harder":        func(h *blocks.Header) { h.Bits = 0x1f00ffff },
		"too early":     func(h *blocks.Header) { h.Time = 0 },
		"without a way": func(h *blocks.Header) { h.Previous[0]++ },
	} {
		h := good
		spoil(&h)
		for sealed := name == "unsealed"; h.Sealed() == sealed; {
			h.Nonce++
		}
		if receive(r, 2, &Headers{[]blocks.Header{h}}); len(r.nodes) != 1 {
			t.Errorf("%s: it was taken in", name)
		}
	}
	if receive(r, 2, &Headers{[]blocks.Header{good}}); len(r.nodes) != 2 {
		t.Error("a good header was refused")
	}
}

// A flood of cheap branches drives itself out, and leaves the branch with more work.
func TestAFloodOfHeaders(t *testing.T) {
	r, _ := replica(2)
	child := func(parent node, n int) node {
		h := blocks.Header{Version: 1, Previous: parent.Hash, Time: r.median(parent) + 1, Bits: r.bits(&parent)}
		h.Root[0], h.Root[1], h.Root[2] = byte(n), byte(n>>8), byte(n>>16)
		for !h.Sealed() {
			h.Nonce++
		}
		m, ok := r.add(h, 0)
		if !ok {
			t.Fatal("a header was refused")
		}
		return m
	}
	first := r.tip()
	long := child(child(child(first, 1), 2), 3)
	for i := range 3 * maxSide {
		child(first, 10+i)
		r.tree.prune()
	}
	if _, ok := r.nodes[long.Hash]; !ok || len(r.nodes) > maxSide+2 {
		t.Errorf("%d blocks are known, and the longest branch is among them: %v", len(r.nodes), ok)
	}
}

// Who seals blocks and withholds their content keeps nobody from the blocks of others.
func TestWithheldContent(t *testing.T) {
	r, out := replica(3)
	liar := mined(t, out).Block.Header
	liar.Root[0]++ // of a content that nobody will see
	for !liar.Sealed() {
		liar.Nonce++
	}
	receive(r, 2, &Headers{[]blocks.Header{liar}})
	if len(r.path) != 1 {
		t.Fatal("the content is not asked for")
	}
	for range 20 {
		r.Step(process.Input{Kind: process.Timeout, Timer: tickTimer}, &process.Output{})
	}
	if len(r.path) != 0 {
		t.Error("the replica still waits for the content")
	}
	receive(r, 1, mined(t, out))
	if r.tip().Height != 1 {
		t.Error("it does not go on with its own blocks")
	}
}

// A replica that was away while the others dropped old contents takes the state for which the miners voted.
func TestFarBehind(t *testing.T) {
	c := process.Config{Depth: 2, Interval: time.Second, Effort: 2}
	w := world.New(Protocol, world.Config{Replicas: 3, Process: c})
	do := func(err error) {
		t.Helper()
		if cannot := world.Cannot(""); err != nil && !errors.As(err, &cannot) {
			t.Fatal(err)
		}
	}
	settle := func() {
		for moves := true; moves; {
			moves = false
			for id := process.ID(1); id <= 3; id++ {
				do(w.Sync(id, w.Unsynced(id)))
			}
			for _, f := range w.Flights() {
				moves = true
				do(w.Deliver(f.ID))
			}
		}
	}
	for id := process.ID(1); id <= 3; id++ {
		do(w.Restart(id))
	}
	do(w.Crash(3, 0))
	for n := range 2 * keepContents {
		w.Advance(w.Now() + time.Second)
		do(w.Submit(1, []process.Request{{Cmd: fmt.Appendf(nil, "append k %d,", n)}}))
		do(w.Seal(process.ID(n%2 + 1)))
		do(w.Timeout(2, tickTimer))
		settle()
	}
	for id := process.ID(1); id <= 2; id++ {
		do(w.Flush(id))
		do(w.Compact(id))
		if low := w.Process(id).(*Nakamoto).low(); low.Height == 0 {
			t.Fatal("nothing was dropped")
		}
	}
	do(w.Restart(3))
	for n := 0; n < 200 && !w.Converged([]process.ID{1, 2, 3}); n++ {
		w.Advance(w.Now() + time.Second)
		do(w.Seal(process.ID(n%2 + 1)))
		for id := process.ID(1); id <= 3; id++ {
			do(w.Timeout(id, tickTimer))
		}
		settle()
	}
	if !w.Converged([]process.ID{1, 2, 3}) {
		t.Errorf("replica 3 is at %+v, and 1 at %+v: %s", w.Status(3), w.Status(1), w.Explain(3))
	}
}

// grow gives r the sealed block after a parent, with a time and transactions.
func grow(t *testing.T, r *Nakamoto, parent node, time uint32, txs ...*Transaction) node {
	t.Helper()
	b := &Block{By: 2, Txs: txs}
	b.Header = blocks.Header{Version: 1, Previous: parent.Hash, Time: time, Bits: r.bits(&parent)}
	b.Header.Root, _ = b.root()
	for !b.Header.Sealed() {
		b.Header.Nonce++
	}
	n, ok := r.add(b.Header, 0)
	if !ok {
		t.Fatalf("a header after %v was refused", parent.Place)
	}
	r.link(n, b)
	return r.nodes[n.Hash]
}

// Three blocks that are hard to seal weigh more than six of which most are easy.
func TestMostWork(t *testing.T) {
	r := New(process.Config{Self: 1, Effort: 64, Interval: time.Second}).(*Nakamoto)
	first := r.tip()
	hard := grow(t, r, grow(t, r, grow(t, r, first, 1000), 1001), 1002)
	easy := grow(t, r, first, 1000, &Transaction{By: 2})
	for i := range uint32(5) {
		easy = grow(t, r, easy, 1100+i)
	}
	if !easy.work.Less(hard.work) || easy.Height <= hard.Height {
		t.Fatalf("the longer chain has work %v, and the shorter one %v", easy.work, hard.work)
	}
	if r.tip().Place != hard.Place {
		t.Errorf("the chain ends with %v", r.tip().Place)
	}
}

// Of each replica one transaction follows the other, and each is executed once, and only where the block is that it
// relies on.
func TestOnce(t *testing.T) {
	r, _ := replica(2)
	l, here := r.base, r.tip().Place
	tx := func(life, number uint64, since Place) *Transaction {
		return &Transaction{By: 2, Life: life, Number: number, Since: since,
			Reqs: []process.Request{{Cmd: fmt.Appendf(nil, "%d.%d", life, number)}}}
	}
	elsewhere := Place{0, blocks.Hash{1}}
	void := tx(1, 2, elsewhere)
	void.Reqs[0].Cmd = []byte("void")
	b := &Block{Txs: []*Transaction{tx(1, 2, here), tx(1, 1, here), tx(1, 1, here), void, tx(1, 2, here),
		tx(2, 1, here), tx(1, 3, here), {By: 1, Life: 1, Number: 1, Since: here,
			Reqs: []process.Request{{Kind: process.Members}}}}}
	_, es, _ := l.next(b, r.has)
	var got string
	for _, e := range es {
		got += string(e.Req.Cmd) + " "
	}
	if got != "1.1 1.2 2.1 " {
		t.Errorf("executed were %s", got)
	}
}

// A replica that needs a state takes none because somebody sent it.
func TestAForgedState(t *testing.T) {
	r, _ := replica(2)
	n := grow(t, r, r.tip(), 1000)
	r.adrift = &Adrift{Fork: r.at(0).Place}
	forged := &State{By: 2, Checkpoint: Checkpoint{Ledger{Place: n.Place, Index: 9}, []byte("forged")}}
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Receive, From: 2, Msg: forged,
		State: &process.State{Index: 9, Digest: []byte("forged")}}, out)
	for i := range out.Effects {
		if out.Effects[i].Kind == process.LoadState {
			t.Error("it was loaded")
		}
	}
}

// A replica that was down while its blocks were replaced says what is undone, if its application has it.
func TestARestartForgetsNoCommit(t *testing.T) {
	r := New(process.Config{Self: 1, Effort: 2, Depth: 1}).(*Nakamoto)
	state := &process.State{Group: process.Group{Voters: []process.ID{1, 2}}}
	var saved []process.Msg
	step := func(in process.Input) (out process.Output) {
		r.Step(in, &out)
		for _, e := range out.Effects {
			if e.Kind == process.Save || e.Kind == process.Checkpoint {
				saved = append(saved, e.Msg)
			}
		}
		return out
	}
	hear := func(from process.ID, m process.Msg) process.Output {
		return step(process.Input{Kind: process.Receive, From: from, Msg: simsig.Sign(m, from)})
	}
	other, _ := replica(2) // with the same first block
	step(process.Input{Kind: process.Start, State: state})
	hear(1, &Settled{r.settled})
	hear(2, &Locate{})
	out := step(process.Input{Kind: process.Submit, Reqs: []process.Request{{Cmd: []byte("put k v")}}})
	out = hear(1, out.Effects[0].Msg)
	hear(1, mined(t, &out))
	hear(1, &Settled{r.settled})
	if r.applied != 2 {
		t.Fatalf("entry %d is the last one committed", r.applied)
	}
	for n, i := other.tip(), uint32(0); i < 3; i++ {
		n = grow(t, other, n, 1000+i)
		saved = append(saved, &Kept{*n.block})
	}
	r = New(r.cfg).(*Nakamoto)
	for _, m := range saved {
		r.Step(process.Input{Kind: process.Recover, Msg: m}, &process.Output{})
	}
	state.Index = 2
	out = step(process.Input{Kind: process.Start, State: state})
	for _, e := range out.Effects {
		if e.Kind == process.Undone && e.Index == 2 && len(e.Entries) == 1 {
			return
		}
	}
	t.Errorf("nothing is said to be undone: %+v", r.Status())
}

// After all replicas were stopped or suspended, the chain is far behind its schedule. Blocks must not become so easy
// that they come faster than they spread: replicas would commit different ones.
func TestAPauseKeepsBlocksHard(t *testing.T) {
	for _, restart := range []bool{false, true} {
		c := process.Config{Self: 1, Effort: 256, Interval: 4 * time.Second}
		r, out, date := New(c).(*Nakamoto), &process.Output{}, int64(1_800_000_000)
		step := func(in process.Input) { in.Date = date; r.Step(in, out) }
		start := process.Input{Kind: process.Start,
			State: &process.State{Group: process.Group{Voters: []process.ID{1}}}}
		mine := func(blocks int) { // with 64 tries a second
			for range blocks {
				m := mined(t, out)
				if m.Work() < 256/4 {
					t.Fatalf("restart %t: block %d takes %.0f tries", restart, len(r.chain), m.Work())
				}
				for range int(m.Work()/64 + 0.5) {
					date++
					step(process.Input{Kind: process.Timeout, Timer: tickTimer})
				}
				step(process.Input{Kind: process.Receive, From: 1, Msg: m})
			}
		}
		step(start)
		mine(3)
		if date += 600; restart {
			saved := r.snapshot()
			r = New(c).(*Nakamoto)
			step(process.Input{Kind: process.Recover, Msg: saved})
			step(start)
		}
		mine(400)
		if late := date - int64(r.tip().header.Time); late > 10 {
			t.Errorf("restart %t: the time of blocks stays %d s behind", restart, late)
		}
	}
}
