package tendermint

import (
	"testing"
	"time"

	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

func FuzzDecode(f *testing.F) {
	batch := batchOf(1, "x")
	c := &Certificate{Phase: signed.Prevote, View: 2, N: 7,
		Votes: []signed.Voter{{By: 1, Sig: Signature("s")}, {By: 2}}}
	state := &State{By: 1, Proof: c,
		Checkpoint: signed.Checkpoint{Content: []byte("c"),
			Summary: Summary{N: 16, Index: 20, Done: []signed.Mark{{By: 1, Life: 2, Number: 3}}}}}
	valid := &Certified{By: 1, Proof: c, Batch: batch, Sig: Signature("s")}
	vote := &Vote{Phase: signed.Precommit, By: 2, N: 16, Sig: Signature("s")}
	processtest.Fuzz(f, Protocol, batch[0], vote, c, state, valid, &Started{Life: 3},
		&Proposal{By: 1, N: 2, Round: 3, Batch: batch, Lock: c, Sig: Signature("s")},
		&Status{By: 1, N: 2, Round: 3, Lock: 1, Proposed: true},
		&Snapshot{Cast: Cast{Prevote: vote, Lock: vote}, Valid: valid, Stable: state, Log: []*Certified{valid}})
}

func batchOf(by process.ID, cmd string) []*Bundle {
	b := &Bundle{By: by, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: []byte(cmd)}}}
	return []*Bundle{simsig.Sign(b, by).(*Bundle)}
}

// A tester has one replica of four, number 1, and speaks for the others. At height 1 replica 3 proposes
// in the first round, then 4, then 1 itself.
type tester struct {
	*testing.T
	r     *Tendermint
	saved []process.Msg
}

func newTester(t *testing.T) *tester {
	s := &tester{T: t}
	s.restart()
	return s
}

// restart starts the replica from what it has saved.
func (t *tester) restart() {
	t.r = New(process.Config{Self: 1}).(*Tendermint)
	for _, m := range t.saved {
		t.r.Step(process.Input{Kind: process.Recover, Msg: m}, &process.Output{})
	}
	state := &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3, 4}}}
	t.step(process.Input{Kind: process.Start, State: state})
}

// step returns the votes that the replica sends, and gives them to itself.
func (t *tester) step(in process.Input) (votes []*Vote) {
	var out process.Output
	t.r.Step(in, &out)
	for i := range out.Effects {
		e := &out.Effects[i]
		if e.Kind == process.Save {
			t.saved = append(t.saved, e.Msg)
		}
		if v, ok := e.Msg.(*Vote); ok && e.Kind == process.Send && e.To == 1 {
			votes = append(votes, v)
		}
	}
	for _, v := range votes[:len(votes):len(votes)] {
		votes = append(votes, t.receive(1, v)...)
	}
	return votes
}

func (t *tester) receive(from process.ID, m process.Msg) []*Vote {
	m = simsig.Sign(m, from)
	if !simsig.Holds(m, from) {
		t.Fatalf("%s is not signed by %d", m.Kind(), from)
	}
	return t.step(process.Input{Kind: process.Receive, From: from, Msg: m})
}

// votes gives the replica the equal votes of others.
func (t *tester) votes(p signed.Phase, round uint64, d Digest, by ...process.ID) (votes []*Vote) {
	for _, id := range by {
		votes = append(votes, t.receive(id, &Vote{Phase: p, By: id, View: round, N: 1, Digest: d})...)
	}
	return votes
}

func (t *tester) propose(by process.ID, round uint64, batch []*Bundle, lock *Certificate) []*Vote {
	return t.receive(by, &Proposal{By: by, N: 1, Round: round, Batch: batch, Lock: lock})
}

func (t *tester) timeout(timer process.Timer) []*Vote {
	if !t.r.running[timer] {
		t.Fatalf("timer %d does not run", timer)
	}
	return t.step(process.Input{Kind: process.Timeout, Timer: timer})
}

// want checks the only vote that the replica cast.
func (t *tester) want(votes []*Vote, p signed.Phase, round uint64, d Digest) {
	t.Helper()
	if len(votes) != 1 || votes[0].Phase != p || votes[0].View != round || votes[0].Digest != d {
		t.Fatalf("votes %v, want a %v of %v in round %d", votes, p, d, round)
	}
}

func (t *tester) silent(votes []*Vote) {
	t.Helper()
	if len(votes) != 0 {
		t.Fatalf("votes %v, want none", votes)
	}
}

// certificate returns the Prevotes of all but replica 1.
func certificate(round uint64, d Digest) *Certificate {
	c := &Certificate{Phase: signed.Prevote, View: round, N: 1, Digest: d}
	for _, by := range []process.ID{2, 3, 4} {
		v := simsig.Sign(&Vote{Phase: c.Phase, By: by, View: round, N: 1, Digest: d}, by).(*Vote)
		c.Votes = append(c.Votes, signed.Voter{By: by, Sig: v.Sig})
	}
	return c
}

var a, b = batchOf(2, "a"), batchOf(3, "b")

// locked returns a replica that is locked on batch a since round 1, and in round 2.
func locked(t *testing.T) *tester {
	s := newTester(t)
	s.want(s.propose(3, 1, a, nil), signed.Prevote, 1, signed.DigestOf(a))
	s.silent(s.votes(signed.Prevote, 1, signed.DigestOf(a), 2))
	s.want(s.votes(signed.Prevote, 1, signed.DigestOf(a), 3), signed.Precommit, 1, signed.DigestOf(a))
	s.silent(s.votes(signed.Precommit, 1, none, 2, 3))
	s.silent(s.timeout(precommitTimer))
	if s.r.round != 2 {
		t.Fatalf("in round %d", s.r.round)
	}
	return s
}

// Lines 22 to 27
func TestALockedReplicaPrevotesNothingElse(t *testing.T) {
	s := locked(t)
	s.want(s.propose(4, 2, b, nil), signed.Prevote, 2, none)
	s = locked(t)
	s.want(s.propose(4, 2, a, nil), signed.Prevote, 2, signed.DigestOf(a))
}

// Lines 28 to 33: a certificate of the round of the lock, or of a later one, ends the lock.
func TestACertificateEndsALock(t *testing.T) {
	s := locked(t)
	s.silent(s.votes(signed.Precommit, 2, none, 2, 3)) // two are no quorum, but f+1 have reached the round
	s.silent(s.votes(signed.Precommit, 4, none, 2, 3))
	s.want(s.propose(2, 4, b, certificate(3, signed.DigestOf(b))), signed.Prevote, 4, signed.DigestOf(b))

	s = locked(t)
	s.r.cast.Lock.View = 2 // as if it had locked later
	s.silent(s.votes(signed.Precommit, 4, none, 2, 3))
	s.want(s.propose(2, 4, b, certificate(1, signed.DigestOf(b))), signed.Prevote, 4, none)
}

// A quorum that prevotes nothing does not end a lock. Lines 44 to 46
func TestOnlyACertificateEndsALock(t *testing.T) {
	s := locked(t)
	s.want(s.propose(4, 2, b, nil), signed.Prevote, 2, none)
	s.want(s.votes(signed.Prevote, 2, none, 2, 3), signed.Precommit, 2, none)
	s.silent(s.votes(signed.Precommit, 4, none, 2, 3))
	s.want(s.propose(2, 4, b, nil), signed.Prevote, 4, none)
}

// A certificate that is not what it claims to be makes no proposal.
func TestAProposalNeedsItsCertificate(t *testing.T) {
	d := signed.DigestOf(b)
	few, later, other := certificate(1, d), certificate(2, d), certificate(1, signed.DigestOf(a))
	few.Votes = few.Votes[1:]
	for _, c := range []*Certificate{few, later, other, {Phase: signed.Prevote, View: 1, N: 1, Digest: d}} {
		s := locked(t)
		s.silent(s.propose(4, 2, b, c))
	}
}

func TestAReplicaVotesOnceInARound(t *testing.T) {
	s := newTester(t)
	s.want(s.propose(3, 1, a, nil), signed.Prevote, 1, signed.DigestOf(a))
	s.silent(s.propose(3, 1, b, nil))
	s.silent(s.propose(4, 1, b, nil)) // it is not the proposer

	// It says the same in its next life.
	s.restart()
	s.silent(s.propose(3, 1, b, nil))
	if v := s.r.cast.Prevote; v == nil || v.Digest != signed.DigestOf(a) {
		t.Errorf("after a restart it prevotes %v", v)
	}
}

// Lines 38 and 39: the lock, and the batch with its certificate, are there in the next life.
func TestALockOutlivesACrash(t *testing.T) {
	s := locked(t)
	s.restart()
	if s.r.valid == nil || s.r.round != 1 {
		t.Fatalf("valid %v, in round %d", s.r.valid, s.r.round)
	}
	s.silent(s.votes(signed.Precommit, 2, none, 2, 3)) // f+1 have reached round 2: lines 55 and 56
	s.want(s.propose(4, 2, b, nil), signed.Prevote, 2, none)
}

// Lines 15 and 16: a proposer proposes the valid batch, with its certificate.
func TestTheValidBatchIsProposedAgain(t *testing.T) {
	s := locked(t)
	var out process.Output
	for _, id := range []process.ID{2, 3} { // replica 1 proposes in round 3
		v := &Vote{Phase: signed.Precommit, By: id, View: 3, N: 1}
		s.r.Step(process.Input{Kind: process.Receive, From: id, Msg: simsig.Sign(v, id)}, &out)
	}
	for _, e := range out.Effects {
		if p, ok := e.Msg.(*Proposal); ok && e.To == 2 {
			if p.Round != 3 || signed.DigestOf(p.Batch) != signed.DigestOf(a) || p.Lock == nil || p.Lock.View != 1 {
				t.Errorf("it proposes %+v", p)
			}
			return
		}
	}
	t.Error("it proposes nothing")
}

// Lines 44 to 46, 57 to 64
func TestTimeouts(t *testing.T) {
	s := newTester(t)
	s.silent(s.votes(signed.Prevote, 1, none, 2)) // another one takes part: the timer for the proposal runs
	s.want(s.timeout(proposeTimer), signed.Prevote, 1, none)
	s.want(s.votes(signed.Prevote, 1, none, 4), signed.Precommit, 1, none)

	s = newTester(t)
	s.want(s.propose(3, 1, a, nil), signed.Prevote, 1, signed.DigestOf(a))
	s.silent(s.votes(signed.Prevote, 1, none, 2))
	if s.r.running[prevoteTimer] {
		t.Error("two votes are no quorum")
	}
	s.silent(s.votes(signed.Prevote, 1, signed.DigestOf(a), 4))
	s.want(s.timeout(prevoteTimer), signed.Precommit, 1, none)
	// Line 42: the batch becomes valid, but the replica does not lock it any more.
	s.silent(s.votes(signed.Prevote, 1, signed.DigestOf(a), 3))
	if s.r.valid == nil || s.r.cast.Lock != nil {
		t.Errorf("valid %v, lock %v", s.r.valid, s.r.cast.Lock)
	}
}

// A timeout that was on its way when its timer was stopped makes no second vote.
func TestALateTimeout(t *testing.T) {
	s := newTester(t)
	s.receive(2, a[0])
	s.want(s.propose(3, 1, a, nil), signed.Prevote, 1, signed.DigestOf(a))
	for timer := proposeTimer; timer < statusTimer; timer++ {
		s.silent(s.step(process.Input{Kind: process.Timeout, Timer: timer}))
	}
	if s.r.round != 1 {
		t.Errorf("in round %d", s.r.round)
	}
}

// Lines 49 to 54: Precommits of an earlier round decide, too.
func TestAnyRoundDecides(t *testing.T) {
	s := locked(t)
	s.want(s.propose(4, 2, b, nil), signed.Prevote, 2, none)
	m := &Certified{By: 2, Proof: certificate(1, signed.DigestOf(a)), Batch: a}
	m.Proof.Phase = signed.Precommit
	for i, v := range m.Proof.Votes {
		x := &Vote{Phase: signed.Precommit, View: 1, N: 1, Digest: m.Proof.Digest}
		m.Proof.Votes[i].Sig = simsig.Sign(x, v.By).(*Vote).Sig
	}
	for _, wrong := range []*Certified{{By: 2, Proof: m.Proof, Batch: b},
		{By: 2, Proof: &Certificate{Phase: signed.Precommit, View: 1, N: 1, Digest: m.Proof.Digest}, Batch: a}} {
		if s.receive(2, wrong); s.r.height() != 1 {
			t.Fatalf("%+v decides", wrong)
		}
	}
	if s.receive(2, m); s.r.height() != 2 || s.r.led.Applied() != 1 || s.r.cast != (Cast{}) || s.r.valid != nil {
		t.Errorf("at height %d, %d entries", s.r.height(), s.r.led.Applied())
	}
	s.restart()
	if s.r.height() != 2 || s.r.led.Applied() != 1 {
		t.Errorf("after a restart at height %d, %d entries", s.r.height(), s.r.led.Applied())
	}
}

// What makes no sense is not accepted: no request, one of nobody, one that is done.
func TestSenselessBatches(t *testing.T) {
	for _, batch := range [][]*Bundle{nil, batchOf(9, "a")} {
		s := newTester(t)
		s.want(s.propose(3, 1, batch, nil), signed.Prevote, 1, none)
	}
	s := newTester(t)
	s.r.led.At.Done = []signed.Mark{a[0].Mark()}
	s.want(s.propose(3, 1, a, nil), signed.Prevote, 1, none)
}

// A liar that claims distant heights and rounds fills no memory, and moves nobody.
func TestALiarIsFarAhead(t *testing.T) {
	s := newTester(t)
	for i := range uint64(1_000) {
		for _, m := range []process.Msg{
			&Vote{Phase: signed.Prevote, By: 2, View: 1 + i, N: 1 + i}, &Status{By: 2, N: i, Round: ^uint64(0)},
			&Vote{Phase: signed.Precommit, By: 2, View: ^i, N: 1}, &Vote{Phase: signed.Stable, By: 2, N: 16 * i},
			&Proposal{By: 2, N: 1 + i, Round: 1 + (4-i%4)%4, Batch: a}} {
			s.silent(s.receive(2, m))
		}
	}
	size := len(s.r.AppendState(nil))
	if s.r.round != 1 || size > 5_000 {
		t.Errorf("in round %d, with %d bytes", s.r.round, size)
	}
}

// Both twins of a proposer are heard, and both votes of another liar.
func TestAccusations(t *testing.T) {
	s := newTester(t)
	s.propose(3, 1, a, nil)
	s.propose(3, 1, b, nil)
	s.votes(signed.Prevote, 1, signed.DigestOf(a), 2)
	s.propose(1, 3, b, nil) // it has no certificate: nothing to compare
	m := &Certified{By: 4, Proof: certificate(1, signed.DigestOf(b)), Batch: b}
	s.receive(4, m)
	all := s.r.Accusations()
	if len(all) != 2 || all[0].Liar != 3 || all[1].Liar != 2 {
		t.Fatalf("accused: %v", all)
	}
	for _, p := range all {
		if !simsig.Holds(p.Msg, p.Liar) {
			t.Errorf("no proof: %s", p.Text)
		}
	}
}

func TestExplain(t *testing.T) {
	s := newTester(t)
	const now = 14 * time.Second
	explain := func(want string) {
		t.Helper()
		for _, id := range []process.ID{2, 3} {
			s.step(process.Input{Kind: process.Receive, From: id, Now: now, Msg: simsig.Sign(&Status{By: id}, id)})
		}
		if got := s.r.Explain(now); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	explain("")
	s.receive(2, a[0])
	const silent = "; nothing heard of replica 4 for 14s"
	explain("height 1, round 1, waits for a proposal of replica 3" + silent)
	s.propose(3, 1, a, nil)
	explain("height 1, round 1, has 1 of 3 equal Prevotes, and 1 in all" + silent)
	s.votes(signed.Prevote, 1, signed.DigestOf(a), 2, 3)
	explain("height 1, round 1, has 1 of 3 equal Precommits, and 1 in all" + silent)
	s.votes(signed.Precommit, 1, signed.DigestOf(a), 2, 3)
	explain("")
}
