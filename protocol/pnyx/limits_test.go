package pnyx

import (
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

// setOf returns a transaction of replica 4 that sets a key to a value of some size.
func setOf(number uint64, key string, size int) *Transaction {
	return &Transaction{ID: NewID(4, number), Ops: []Op{{Set, key, make([]byte, size)}}}
}

// withByzantine returns a cluster with small frames, in which the test speaks for replica 4.
func withByzantine(t *testing.T, trailing uint64) *cluster {
	c := newCluster(t, 4, process.Config{FrameBytes: smallFrame, Trailing: trailing})
	c.down[4] = true
	return c
}

// staysSmall checks that no honest replica's state exceeds a few frames.
func (c *cluster) staysSmall(frames int) {
	c.Helper()
	for _, id := range c.group[:3] {
		if n := len(c.replicas[id].AppendState(nil)); n > frames*smallFrame {
			c.Fatalf("replica %d holds %d bytes", id, n)
		}
	}
}

// An honest replica would have to quote these messages in a larger one.
func TestMessagesThatFillAFrame(t *testing.T) {
	c := withByzantine(t, 0)
	c.submit(1, "put k first")
	c.send(4, setOf(1, "k", smallFrame-100), 1, 2, 3)
	next := &Transaction{ID: NewID(1, 2), Ops: []Op{{Set, "k", []byte(strings.Repeat("v", 2000))}}}
	e := &Endorsement{By: 4, ID: next.ID, Digest: next.Digest(), Deps: slices.Repeat(IDs{NewID(1, 1)}, 5000)}
	c.send(4, e, 1, 2, 3)
	c.send(4, &Refusal{By: 4, ID: NewID(1, 3), Why: strings.Repeat("x", smallFrame-100)}, 1)
	c.submit(1, "put k %s", next.Ops[0].Value)
	c.tick(4 * patience)
	c.agree("k", string(next.Ops[0].Value))
	c.staysSmall(1)
}

// A certificate that quotes a Byzantine endorsement must not grow with it.
func TestCaseWithARepeatedEndorsement(t *testing.T) {
	c := withByzantine(t, 0)
	for number := range uint64(window) {
		x := simsig.Sign(setOf(number+1, "k", 1), 4).(*Transaction)
		e := simsig.Sign(&Endorsement{By: 4, ID: x.ID, Digest: x.Digest()}, 4).(*Endorsement)
		c.send(4, &Report{By: 4, Case: &Case{x, slices.Repeat([]*Endorsement{e}, 300)}}, 1)
	}
	c.staysSmall(1)
}

func TestShareOfASubmitter(t *testing.T) {
	for name, key := range map[string]func(uint64) string{
		"open":        func(uint64) string { return "k" },
		"after a gap": func(n uint64) string { return string(rune('a' + n%2)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := withByzantine(t, 0)
			for number := uint64(2); number <= window; number++ {
				to := c.group[:3]
				if name == "open" {
					to = to[number%3:][:1] // each has different ones, and no room for those of the others
				}
				c.send(4, setOf(number, key(number), smallFrame/5), to...)
				c.staysSmall(3)
			}
			c.submit(1, "put k honest")
			c.tick(16 * patience)
			c.agree("k", "honest")
			c.staysSmall(3)
			kept := 0
			for _, f := range c.replicas[1].failures {
				kept += f.transaction.size()
			}
			if kept > smallFrame {
				t.Errorf("%d bytes of transactions are kept to explain their failure", kept)
			}
		})
	}
}

func TestLargeRequestsOfClients(t *testing.T) {
	c := newCluster(t, 4, process.Config{FrameBytes: smallFrame})
	c.submit(1, "put k %s", strings.Repeat("v", smallFrame/2))
	if got := strings.Join(c.answers, ""); !strings.Contains(got, "Invalid: the transaction has") {
		t.Errorf("a request that is too large: %q", got)
	}
	c.answers = nil
	value, reqs := strings.Repeat("v", smallFrame/5), []process.Request(nil)
	for _, key := range "abcdefghijklmnopqrst" {
		reqs = append(reqs, process.Request{Cmd: []byte("put " + string(key) + " " + value)})
	}
	c.step(1, process.Input{Kind: process.Submit, Reqs: reqs})
	c.deliver()
	c.tick(8 * patience)
	if c.agree("t", value); len(c.answers) != len(reqs) || strings.Contains(strings.Join(c.answers, ""), ":") {
		t.Errorf("answers: %q", c.answers)
	}
	if c.replicas[1].barriers == 0 {
		t.Error("several frames of transactions brought no barrier")
	}
}

// Decisions are kept until a barrier covers them, also those that drop a transaction.
func TestDroppedTransactionsBringABarrier(t *testing.T) {
	c := withByzantine(t, 8)
	for number := range uint64(40) {
		c.send(4, &Transaction{ID: NewID(4, number+1), Ops: []Op{{Equal, "k", []byte("never")}}}, 1, 2, 3)
		c.tick(patience)
	}
	if r := c.replicas[1]; r.line(4).upto < 30 || len(r.decided) > 20 {
		t.Errorf("%d of %d decisions are kept", len(r.decided), r.line(4).upto)
	}
}

// A Byzantine replica that submits every barrier, each covering nothing, would keep all decisions in memory.
func TestStaleBarrierIsRefused(t *testing.T) {
	c := withByzantine(t, 4)
	for number := range uint64(40) {
		c.submit(1, "put k %s", strings.Repeat("v", smallFrame/5))
		c.submit(1, "put other x")
		c.send(4, &Transaction{ID: NewID(4, number+1), Upto: []ID{1, 2, 3, 4}}, 1, 2, 3)
		c.tick(2)
	}
	c.staysSmall(6)
}

// The submitter's own check does not bind a Byzantine one.
func TestFullStore(t *testing.T) {
	c := withByzantine(t, 0)
	c.submit(1, "do set k value ; append k s ; set other x")
	for _, id := range c.group[:3] {
		c.restart(id)
		if r := c.replicas[id]; r.size != r.data.size() {
			t.Errorf("replica %d counts %d bytes of %d", id, r.size, r.data.size())
		}
		c.replicas[id].size = maxSize + 1
	}
	c.send(4, setOf(1, "k", 1), 1, 2, 3)
	c.submit(1, "put k more")
	c.tick(2 * patience)
	if c.agree("k", "values"); !strings.HasPrefix(c.answers[1], "Busy: the store is full") {
		t.Errorf("answers: %q", c.answers)
	}
}

// A part that shared the bytes of a large message would keep all of them in memory.
func TestSmallPartsOfLargeMessagesAreCopied(t *testing.T) {
	v := &signed.Vote{Sig: []byte("v")}
	b := encode(&Proposal{Vote: v, Lock: &signed.Certificate{Votes: []signed.Voter{{Sig: []byte("l")}}},
		Case: &Case{setOf(1, "k", maxShared), []*Endorsement{{Sig: []byte("e")}}}})
	m, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	clear(b)
	p := m.(*Proposal)
	if got := slices.Concat(p.Vote.Sig, p.Lock.Votes[0].Sig, p.Case.Endorsements[0].Sig); string(got) != "vle" {
		t.Errorf("signatures: %q", got)
	}
	b = encode(&Report{Case: &Case{Transaction: &Transaction{Ops: []Op{{Set, "k", []byte("value")}}}},
		Sig: make([]byte, maxShared)})
	if m, err = Decode(b); err != nil {
		t.Fatal(err)
	}
	if clear(b); string(m.(*Report).Case.Transaction.Ops[0].Value) != "value" {
		t.Error("a small transaction shares the bytes of a large message")
	}
}
