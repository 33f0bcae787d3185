package nakamoto

import (
	"testing"

	"althing/blocks"
	"althing/process"
	"althing/process/simsig"
)

const smallFrame = 16 << 10

func smallFrames() *Nakamoto {
	r, _ := replica(3)
	r.cfg.FrameBytes = smallFrame
	return r
}

func txOf(by process.ID, number uint64, size int) *Transaction {
	return &Transaction{By: by, Life: 1, Number: number, Reqs: []process.Request{{Cmd: make([]byte, size)}}}
}

// fit checks the messages that a replica sends, and returns those to itself.
func fit(t *testing.T, out *process.Output) (own []process.Msg) {
	t.Helper()
	for _, e := range out.Effects {
		if e.Kind != process.Send {
			continue
		}
		if b, _ := e.Msg.AppendBinary(nil); len(b)+process.MaxSignatureBytes > smallFrame {
			t.Fatalf("a %s of %d bytes", e.Msg.Kind(), len(b))
		}
		if _, ok := e.Msg.(*Transaction); ok {
			own = append(own, e.Msg)
		}
	}
	return own
}

// A Byzantine member's transactions never become executable. They must leave room for those of others.
func TestShareOfThePool(t *testing.T) {
	r := smallFrames()
	fit(t, receive(r, 2, &Relay{By: 2, Txs: []*Transaction{txOf(2, 2, smallFrame-100)}}))
	for number := range uint64(50) {
		fit(t, receive(r, 2, &Relay{By: 2, Txs: []*Transaction{txOf(2, 3+number, 1000)}}))
	}
	before := r.pool.size
	receive(r, 3, &Relay{By: 3, Txs: []*Transaction{txOf(3, 1, 2000)}})
	if before > smallFrame || r.pool.size == before {
		t.Errorf("the pool had %d bytes of one member, and has %d now", before, r.pool.size)
	}
}

func TestLargeRequests(t *testing.T) {
	r, out := smallFrames(), &process.Output{}
	reqs := []process.Request{{Cmd: make([]byte, smallFrame)}}
	for range 10 {
		reqs = append(reqs, process.Request{Cmd: make([]byte, smallFrame/3)})
	}
	r.Step(process.Input{Kind: process.Submit, Reqs: reqs}, out)
	refused := map[process.Reason]int{}
	for _, e := range out.Effects {
		refused[e.Why] += len(e.Reqs)
	}
	own := fit(t, out)
	if refused[process.Invalid] != 1 || refused[process.Busy] == 0 || len(own) < 2 {
		t.Errorf("%d transactions, refused: %v", len(own), refused)
	}
	for _, m := range own {
		fit(t, receive(r, 1, m))
	}
	for range 8 { // blocks and repetitions
		out.Reset()
		r.Step(process.Input{Kind: process.Timeout, Timer: tickTimer}, out)
		fit(t, out)
	}
}

// A block that could not be passed on would split the network, and one that nobody asked for may have cost no work.
func TestBlocksThatAreNotKept(t *testing.T) {
	for name, size := range map[string]int{"fills a frame": smallFrame - 200, "beside the chain": 1} {
		r := smallFrames()
		first := r.tip()
		if size == 1 {
			grow(t, r, grow(t, r, first, 1000), 1001)
		}
		b := Block{By: 2, Txs: []*Transaction{txOf(2, 1, size)},
			Header: blocks.Header{Version: 1, Previous: first.Hash, Time: 1000, Bits: r.bits(&first)}}
		b.Header.Root, _ = b.root()
		b = simsig.Work(&Template{b}).(*Template).Block
		receive(r, 2, &Headers{[]blocks.Header{b.Header}})
		receive(r, 2, &Content{By: 2, Block: b})
		if n, known := r.nodes[b.Header.Hash()]; !known || n.block != nil {
			t.Errorf("%s: header known: %t, content kept: %t", name, known, n.block != nil)
		}
	}
}

// With fewer peers, the miners of a group of ten or so may form separate networks.
func TestEachMinerChoosesEnoughPeers(t *testing.T) {
	var group []process.ID
	for id := range process.ID(3 * maxChosen) {
		group = append(group, id+1)
		r := New(process.Config{Self: 1}).(*Nakamoto)
		r.group = group
		r.choosePeers(&process.Output{Chooser: func(int) int { return 0 }})
		if want := min(len(group)-1, maxChosen); len(r.peers) != want {
			t.Errorf("in a group of %d, a miner has %d peers, want %d", len(group), len(r.peers), want)
		}
	}
}
