package pnyx

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"althing/policy"
	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

func FuzzDecode(f *testing.F) {
	t := &Transaction{ID: NewID(2, 7), Ops: []Op{{Set, "k", []byte("v")}, {At, "k", []byte("3")}},
		Sig: signed.Signature("s")}
	e := &Endorsement{By: 1, ID: t.ID, Digest: t.Digest(), Conds: []ID{NewID(3, 9)}, Deps: []ID{1, 2}}
	c := &Case{Transaction: t, Endorsements: []*Endorsement{e}}
	v := &signed.Vote{Phase: signed.Pledge, By: 1, N: uint64(t.ID), Digest: drop}
	proof := &signed.Certificate{Phase: signed.Pledge, N: 7, Votes: []signed.Voter{{By: 1}}}
	image := &Image{Barriers: 1, Upto: []ID{1}, Beyond: []ID{2}, Barrier: 3, Data: contents{"k": {[]byte("v"), 2}}}
	state := &State{By: 1, Image: image, Proof: proof}
	d := &Decision{By: 1, ID: t.ID, Case: c, Proof: proof}
	next := &Configuration{Era: 2, Voters: []process.ID{1, 3}, Document: []byte("text")}
	change := &Transaction{ID: 5, Upto: []ID{1, 2}, Next: next}
	later := opening(image, []*Configuration{{Era: 1, Voters: []process.ID{1, 2}}, next})
	processtest.Fuzz(f, Protocol, change, &State{By: 1, Image: later, Proof: proof},
		&Approval{By: 1, Era: 1, Serial: 2, Next: next}, &Approval{By: 1, Era: 1, Serial: 3},
		&Lacks{By: 1, Eras: []uint64{1, 2}, Barriers: 3, Image: true},
		&Link{Decision: &Decision{By: 1, ID: 5, Case: &Case{Transaction: change}, Proof: proof}},
		t, e, v, d, state, &Transaction{ID: 5, Upto: []ID{1, 2}},
		&Decision{By: 1, Proof: proof},
		&Report{By: 1, Case: c, Votes: []*signed.Vote{v}}, &Proposal{Vote: v, Lock: proof, Case: c, Promises: proof},
		&Refusal{By: 1, ID: 3, After: 4, Why: "why"}, &Status{By: 1, Upto: []ID{1}, Beyond: []ID{2}, Barriers: 3},
		&Endorsed{Transaction: t, Endorsement: e}, &Stored{Answer: 3},
		&Fetch{By: 1, Digest: drop, Offset: 2}, &Chunk{By: 1, Digest: drop, Size: 9, Offset: 2, Data: []byte("data")},
		&Snapshot{Group: signed.Group{1, 2}, Number: 3, Since: []ID{4},
			Lines: []line{{by: 1, upto: 2, beyond: []uint64{4}}}, Data: image.Data,
			Decided: []*Decision{d}, Stable: state, Mark: image, Open: []process.Msg{t, v}})
}

// A network has replicas whose messages arrive immediately, and a clock that the test moves.
type network struct {
	*testing.T
	replicas []process.Process
	group    []process.ID
	down     map[process.ID]bool
	answers  []string
}

func newNetwork(t *testing.T, n int, p process.Protocol) *network {
	w := &network{T: t, down: map[process.ID]bool{}}
	for id := process.ID(1); int(id) <= n; id++ {
		w.group = append(w.group, id)
		w.replicas = append(w.replicas, p.New(process.Config{Self: id}))
	}
	for _, id := range w.group {
		w.step(id, process.Input{Kind: process.Start, State: &process.State{Group: process.Group{Voters: w.group}}})
	}
	return w
}

func (w *network) step(id process.ID, in process.Input) {
	var out process.Output
	w.replicas[id-1].Step(in, &out)
	for _, e := range out.Effects {
		switch e.Kind {
		case process.Send:
			if !w.down[e.To] {
				w.step(e.To, process.Input{Kind: process.Receive, From: id, Msg: simsig.Sign(e.Msg, id)})
			}
		case process.Reply:
			w.answers = append(w.answers, string(e.Data))
		case process.Refuse:
			w.answers = append(w.answers, e.Why.String()+": "+string(e.Data))
		}
	}
}

// ask returns the answers that a client has got when so many ticks have passed.
func (w *network) ask(id process.ID, cmd string, ticks int) string {
	w.answers = nil
	w.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{{Cmd: []byte(cmd)}}})
	for range ticks {
		for _, id := range w.group {
			if !w.down[id] {
				w.step(id, process.Input{Kind: process.Timeout, Timer: tick})
			}
		}
	}
	return strings.Join(w.answers, "; ")
}

func (w *network) want(id process.ID, cmd, want string) {
	w.Helper()
	if got := w.ask(id, cmd, 0); !strings.Contains(got, want) || want == "" && got != "" {
		w.Errorf("%s: %q, want %q", cmd, got, want)
	}
}

func TestRequests(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	for _, c := range []struct{ cmd, want string }{
		{"get k", "0@k"}, {"put k a b", "1@k"}, {"get k", `1@k "a b"`}, {"set k 1@k c", "2@k"},
		{"set k 1@k d", "Invalid: k was written since"}, {"get k 3@k", "Behind"}, {"get k 2@k", `"c"`},
		{"get x 2@k", "0@x"},
		{`do equal k c ; set "a b" "c ;" ; append k x`, "1@a b"}, {"get k", `3@k "cx"`},
		{"do equal k c ; set k d", "k is not as required"},
		{"do add n 0.1 ; add n 0.2 ; multiply n -2", "3@n"}, {"get n", `"-0.6"`},
		{"do insert s b ; insert s a ; insert s b ; remove s b", "4@s"}, {"get s", `"\"a\""`},
		{"do at new 0 ; set new x", "1@new"}, {"do at new 0 ; set new x", "Invalid: new was written since"},
		{"", "Invalid"}, {"get", "Invalid"}, {"put k", "Invalid"}, {"set k x y", "Invalid"},
		{"do", "there is no operation"},
		{"do put k v", `"put" is no operation: expected one of set`},
		{"do set k", "expected an operation, a key and a value"},
		{"do add k x", "makes no sense"}, {`do set k "x`, "does not end"}, {`do set "k"x y`, "expected a space"},
	} {
		got := w.ask(1, c.cmd, 0)
		if strings.HasPrefix(c.cmd, "do equal k c ; set k d") {
			got = w.ask(1, c.cmd, 3*patience)
		}
		if !strings.Contains(got, c.want) || got == "" {
			t.Errorf("%s: %q, want %q", c.cmd, got, c.want)
		}
	}
	for _, p := range w.replicas[1:] {
		if a, b := w.replicas[0].(*Replica), p.(*Replica); !bytes.Equal(a.AppendContents(nil), b.AppendContents(nil)) {
			t.Errorf("replica %d has other data", b.cfg.Self)
		}
	}
}

// People write operations in lines, with spaces as they like; and Text is read as it was meant.
func TestParseCommand(t *testing.T) {
	for _, text := range []string{"set a b ; add c 1", "set a b\nadd c 1\n", "\r\n set  a\tb\r\n\r\nadd c 1",
		`set "a" "b" ; ; add c 1 ;`} {
		ops, err := ParseCommand(text)
		if got := (&Transaction{Ops: ops}).Text(); err != nil || got != "set a b ; add c 1" {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, value := range []string{"", " ", ";", "a b", "a\nb", `"`, "é", "\xff", "\t", `\`} {
		o := Op{Set, "k" + value, []byte(value)}
		ops, err := ParseCommand((&Transaction{Ops: []Op{o}}).Text())
		if err != nil || len(ops) != 1 || ops[0].Key != o.Key || string(ops[0].Value) != value {
			t.Errorf("%q: %v, %v", value, ops, err)
		}
	}
}

// What commutes leads to the same value in any order; and for each pair that does not, there is a case where the
// order shows.
func TestCommutes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	values := []string{"", "1", "-2.50", "0.001", "text", `"a" "b"`, `"b"`, "3"}
	numbers := []string{"1", "-2.50", "0.001", "0", "3"}
	differs := map[[2]Verb]bool{}
	draw := func() Op {
		o := Op{Verb: Set + Verb(rng.IntN(int(Remove-Set)+1)), Key: "k"}
		o.Value = []byte(pick(rng, []string{"a", "b", "1", `"b"`}))
		if o.Verb == Add || o.Verb == Multiply {
			o.Value = []byte(pick(rng, numbers))
		}
		return o
	}
	for range 50_000 {
		a, b, v := draw(), draw(), []byte(pick(rng, values))
		one, other := b.apply(a.apply(v)), a.apply(b.apply(v))
		switch same := bytes.Equal(one, other); {
		case commutes(&a, &b) != commutes(&b, &a):
			t.Fatalf("%v, %v: it depends on who asks", a, b)
		case commutes(&a, &b) && !same:
			t.Fatalf("%s %s and %s %s on %q: %q and %q", a.Verb, a.Value, b.Verb, b.Value, v, one, other)
		case !same:
			differs[[2]Verb{a.Verb, b.Verb}] = true
		}
	}
	for a := Set; a <= Remove; a++ {
		for b := Set; b <= Remove; b++ {
			x, y := Op{a, "k", []byte("1")}, Op{b, "k", []byte("1")}
			if !commutes(&x, &y) && !differs[[2]Verb{a, b}] {
				t.Errorf("%v and %v never differ", a, b)
			}
		}
	}
}

// Floats would lose the last digits of this sum in one order, and not in the other.
func TestExactNumbers(t *testing.T) {
	sum := func(all ...string) string {
		v := []byte("")
		for _, n := range all {
			o := Op{Add, "k", []byte(n)}
			v = o.apply(v)
		}
		return string(v)
	}
	const large = "10000000000000000"
	if a, b := sum(large, "1", "1.5"), sum("1.5", "1", large); a != b || a != "10000000000000002.5" {
		t.Errorf("%s and %s", a, b)
	}
	for _, text := range []string{".", "1.", ".5", "--1", "1e5", "0x1", " 1", "1/2", "-"} {
		if _, ok := parseDecimal([]byte(text)); ok {
			t.Errorf("%q is a number", text)
		}
	}
}

// An asset that only its owner may hand over, by a member that lies.
func TestCheatingMember(t *testing.T) {
	p, err := policy.Parse([]byte("members: {a: 1, b: 2, c: 3, d: 4}\npolicies:\n  - keys: asset\n    owner: true\n" +
		"  - keys: audited\n    endorse: a and d\n"))
	if err != nil {
		t.Fatal(err)
	}
	w := newNetwork(t, 4, Under(Policed(p)))
	w.want(1, "do at asset 0 ; set asset a", "1@asset")
	w.want(1, "put asset b", "Invalid: set asset: the policy for asset lets only the owner")

	// Replica 4 does not ask its own policies. It claims to be the owner, and then to be nobody.
	for n, ops := range [][]Op{{{Equal, "asset", []byte("d")}, {Set, "asset", []byte("d")}},
		{{Set, "asset", []byte("d")}},
		{{Equal, "asset", []byte("a")}, {Set, "asset", []byte("d")}}} {
		theft := simsig.Sign(&Transaction{ID: NewID(4, uint64(n+1)), Ops: ops}, 4)
		lie := &Endorsement{By: 4, ID: theft.(*Transaction).ID, Digest: theft.(*Transaction).Digest()}
		for _, id := range w.group[:3] {
			w.step(id, process.Input{Kind: process.Receive, From: 4, Msg: theft})
			w.step(id, process.Input{Kind: process.Receive, From: 4, Msg: simsig.Sign(lie, 4)})
		}
	}
	w.ask(1, "get asset", 4*patience)
	w.want(1, "get asset", `1@asset "a"`)
	w.want(1, "do equal asset a ; set asset b", "2@asset")
	w.want(3, "get asset", `2@asset "b"`)

	// A quorum is not enough where the policy wants a certain member.
	w.down[4] = true
	if got := w.ask(1, "put other x", 0); got != "1@other" {
		t.Errorf("with three members: %q", got)
	}
	if got := w.ask(1, "put audited x", 2*patience); strings.Contains(got, "@") {
		t.Errorf("without d it is done: %q", got)
	}
	w.down[4] = false
	w.want(1, "put audited y", "")
	w.ask(1, "get audited", 6*patience)
	w.want(2, "get audited", `"`)
}

// A barrier lets all forget, and a replay is not done again.
func TestForgets(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	first := w.replicas[0].(*Replica)
	w.want(1, "do add n 1", "1@n")
	old := first.decided[NewID(1, 1)]
	for i := range barrierEvery {
		w.want(process.ID(i%4+1), fmt.Sprintf("put k%d v", i%9), "@k")
	}
	w.ask(1, "get n", 8*patience*4)
	if first.barriers == 0 || len(first.decided) > barrierEvery/2 || first.stable == nil {
		t.Fatalf("%d barriers, %d decisions, stable: %v", first.barriers, len(first.decided), first.stable != nil)
	}
	for _, m := range []process.Msg{old, old.Case.Transaction} {
		for _, id := range w.group {
			w.step(id, process.Input{Kind: process.Receive, From: 1, Msg: m})
		}
	}
	w.want(2, "get n", `1@n "1"`)
}

// TestFarBehind: a replica that was down until the others had forgotten what it lacks gets their data.
func TestFarBehind(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	w.down[4] = true
	w.want(1, "do add n 1", "1@n")
	for i := range 2 * barrierEvery {
		w.want(process.ID(i%3+1), fmt.Sprintf("put k%d v", i%9), "@k")
	}
	w.ask(1, "get n", 8*patience*4)
	if first := w.replicas[0].(*Replica); first.decided[NewID(1, 1)] != nil {
		t.Fatal("nothing was forgotten")
	}
	w.down[4] = false
	w.ask(1, "get n", 8*patience*4)
	w.want(4, "get n", `1@n "1"`)
}

func TestExplain(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	w.down[3], w.down[4] = true, true
	r := w.replicas[0].(*Replica)
	if got := r.Explain(0); got != "" {
		t.Errorf("idle: %q", got)
	}
	w.ask(1, "put k v", 0)
	if got := r.Explain(0); !strings.HasPrefix(got, "transaction 1.1 is endorsed by 2 of 3; replica 1; replica 2") {
		t.Errorf("%q", got)
	}
	w.ask(2, "put k w", 0)
	w.down[3], w.down[4] = false, false
	w.ask(1, "get k", 8*patience)
	if got := r.Explain(0); got != "" {
		t.Errorf("in the end: %q", got)
	}
}

// Who signs two pledges is found.
func TestAccusations(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	w.down[3], w.down[4] = true, true
	w.ask(1, "put k v", 0)
	r := w.replicas[0].(*Replica)
	for _, d := range []signed.Digest{drop, r.open[0].transaction.Digest()} {
		v := &signed.Vote{Phase: signed.Pledge, By: 3, N: uint64(r.open[0].id), Digest: d}
		w.step(1, process.Input{Kind: process.Receive, From: 3, Msg: simsig.Sign(v, 3)})
	}
	if all := r.Accusations(); len(all) != 1 || all[0].Liar != 3 || !simsig.Holds(all[0].Msg, 3) {
		t.Errorf("accused: %v", all)
	}
}

// A liar that names distant numbers fills no memory.
func TestWindow(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	r := w.replicas[0].(*Replica)
	for i := range uint64(1000) {
		for _, m := range []process.Msg{&Transaction{ID: NewID(2, 1+i), Ops: []Op{{Set, "k", nil}}},
			&signed.Vote{Phase: signed.Pledge, By: 2, N: uint64(NewID(3, i)), Digest: drop},
			&signed.Vote{Phase: signed.Stable, By: 2, N: i},
			&signed.Vote{Phase: signed.Prevote, By: 2, View: i, N: 1 << 60}} {
			r.Step(process.Input{Kind: process.Receive, From: 2, Msg: simsig.Sign(m, 2)}, &process.Output{})
		}
	}
	if len(r.open) > 2*window || len(r.marks) > 4 {
		t.Errorf("%d matters, %d votes", len(r.open), len(r.marks))
	}
}

// Endorsers may have seen different transactions that commute, and all may find what another one requires. When its
// turn comes, it is looked at again.
func TestRequirementsAreLookedAtTwice(t *testing.T) {
	c := contents{"n": {[]byte("2"), 2}}
	if c.apply(&Transaction{Ops: []Op{{Set, "other", nil}, {At, "n", []byte("1")}, {Set, "n", nil}}}) || len(c) != 1 ||
		string(c["n"].value) != "2" {
		t.Errorf("%v", c)
	}
}

// Somebody else may have the key of a replica, or an old copy of its disk: then a number is given to two
// transactions.
func TestNumberGivenTwice(t *testing.T) {
	w := newNetwork(t, 4, Protocol)
	w.down[2], w.down[3], w.down[4] = true, true, true
	w.ask(1, "put k v", 0)
	w.down[2], w.down[3], w.down[4] = false, false, false
	other := simsig.Sign(&Transaction{ID: NewID(1, 1), Ops: []Op{{Set, "other", []byte("x")}}}, 1)
	for _, id := range w.group[1:] {
		w.step(id, process.Input{Kind: process.Receive, From: 1, Msg: other})
	}
	w.ask(2, "get other", 4*patience)
	w.want(1, "get other", `"x"`)
	w.want(1, "get k", `1@k "v"`) // it was submitted again
}

// A transaction that was decided, and changed nothing because of what it requires, is not called done.
func TestVoidIsNotDone(t *testing.T) {
	r := newNetwork(t, 4, Protocol).replicas[0].(*Replica)
	for n := range uint64(maxFailures + 1) {
		x := &Transaction{ID: NewID(2, n+1), Ops: []Op{{At, "n", []byte("1")}, {Set, "k", nil}}}
		r.finish(r.matter(x.ID), &Decision{ID: x.ID, Case: &Case{Transaction: x}, Proof: &signed.Certificate{}}, nil)
		if a := r.Account(x.ID); a.Outcome != "void" || a.Receipt != nil {
			t.Fatalf("%+v", a)
		}
	}
	if n := len(r.Troubled()); n != maxFailures {
		t.Errorf("%d failures are kept", n)
	}
}

// A group goes on with the values and the versions of another one.
func TestFounded(t *testing.T) {
	old := newNetwork(t, 4, Protocol)
	old.want(1, "do add n 1 ; add n 2", "2@n")
	items := old.replicas[2].(*Replica).Items()
	p, err := Founded(Protocol, items)
	if empty, _ := Founded(Protocol, nil); err != nil || p.Variant == empty.Variant {
		t.Fatalf("%q, %v", p.Variant, err)
	}
	w := newNetwork(t, 7, p)
	w.want(7, "do at n 2 ; add n 1", "3@n")
	w.want(1, "get n", `3@n "4"`)
	if _, err := Founded(Protocol, append(items, items...)); err == nil {
		t.Error("a key was accepted twice")
	}
}
