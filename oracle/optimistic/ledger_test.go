package optimistic

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"althing/internal/wire"
	"althing/oracle/reveal"
)

// The accounts of the tests. The first three keep the time, and the stranger has no account.
const (
	ann = iota
	bob
	cy
	asserter
	disputer
	stranger
)

var privates, keys = func() (ps []ed25519.PrivateKey, ks []Key) {
	for i := range byte(stranger + 1) {
		ps = append(ps, ed25519.NewKeyFromSeed(bytes.Repeat([]byte{i}, 32)))
		ks = append(ks, KeyOf(ps[i]))
	}
	return ps, ks
}()

func testRules(unit uint64) Rules {
	r := Rules{Balances: map[Key]uint64{}, Timekeepers: keys[:3], Bond: 101 * unit, MinStake: 100 * unit,
		AccountFee: unit, DisputeTicks: 3, PhaseTicks: 2, UnbondTicks: 5, Rounds: 2}
	for _, k := range keys[:stranger] {
		r.Balances[k] = 1000 * unit
	}
	return r
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A game is a ledger whose invariants are checked after each command.
type game struct {
	t testing.TB
	*Ledger
}

func newGame(t testing.TB) game { return game{t, must(NewLedger(testRules(1)))} }

func (g game) image() []byte { return replica{ledger: g.Ledger}.image().data }

func (g game) sign(by int, c Command) []byte {
	return g.network.Sign(privates[by], g.Account(keys[by]).Nonce+1, c)
}

func (g game) try(by int, c Command) error {
	g.t.Helper()
	before := must(readImage(bytes.NewReader(g.image()), g.rules)).ledger
	if !reflect.DeepEqual(before.books, g.books) {
		g.t.Fatalf("the image of %+v is %+v", g.books, before.books)
	}
	err := g.Apply(g.sign(by, c))
	if a := before.books.Accounts[keys[by]]; a != nil {
		a.Nonce++
	}
	if err != nil && !reflect.DeepEqual(before.books, g.books) {
		g.t.Fatalf("%#v was refused (%v), and did not change just the nonce", c, err)
	}
	if err := g.Audit(); err != nil {
		g.t.Fatalf("after %#v: %v", c, err)
	}
	return err
}

func (g game) do(by int, c Command, want error) {
	g.t.Helper()
	if err := g.try(by, c); !errors.Is(err, want) {
		g.t.Fatalf("%#v: %v, want %v", c, err, want)
	}
}

func (g game) wait(ticks int) {
	g.t.Helper()
	for range ticks {
		next := Tick{g.Now() + 1}
		g.do(ann, next, nil)
		g.do(bob, next, nil)
	}
}

func (g game) assert() ID {
	g.do(asserter, Assert{"it rained"}, nil)
	return g.network.ID(keys[asserter], g.Account(keys[asserter]).Nonce, "it rained")
}

// dispute begins a vote of ann, bob and cy with weights 100, 200 and 300.
func (g game) dispute() ID {
	for by := range 3 {
		g.do(by, Stake{uint64(by+1) * 100}, nil)
	}
	id := g.assert()
	g.do(disputer, Dispute{id}, nil)
	return id
}

func (g game) vote(by int, id ID, round uint64, side Status) (Commit, Reveal) {
	return g.network.Vote(keys[by], id, round, side, reveal.Salt{byte(by)})
}

func (g game) evidence(against int) Convict {
	p := privates[against]
	return Convict{keys[against], g.network.Statement(p, "ETH", 1, "10"), g.network.Statement(p, "ETH", 1, "20")}
}

// expect compares the status of an assertion, and what each account has won or lost.
func (g game) expect(id ID, want string) {
	g.t.Helper()
	a, _ := g.Assertion(id)
	got := string(a.Status)
	for _, k := range keys[:stranger] {
		got += fmt.Sprint(" ", int(g.Account(k).Balance+g.Account(k).Stake)-1000)
	}
	if got != want {
		g.t.Fatalf("got %q, want %q", got, want)
	}
}

func TestDeadline(t *testing.T) {
	g := newGame(t)
	first, second := g.assert(), g.assert()
	g.wait(2)
	g.do(disputer, Dispute{first}, nil)
	g.do(cy, Dispute{first}, ErrTime)
	g.do(disputer, Tick{3}, ErrDenied)
	g.do(cy, Tick{9}, ErrTime)
	g.do(cy, Tick{3}, nil)
	g.do(cy, Tick{3}, nil)
	g.expect(second, "asserted 0 0 0 -202 -101")
	g.do(ann, Tick{3}, nil)
	g.do(disputer, Dispute{second}, ErrTime)
	g.expect(second, "true 0 0 0 -101 -101")
}

func TestPayouts(t *testing.T) {
	// Each voter votes true or false, withholds its vote, or is absent.
	for votes, want := range map[string]string{
		"ttt": "true 4 8 12 50 -101",
		"tff": "false 0 10 15 -101 50",
		"twt": "true 6 -20 18 50 -101",
		"ttf": "undecided 0 0 0 0 0",
		"t--": "undecided 0 0 0 0 0",
		"ffw": "undecided 0 0 -30 0 0",
	} {
		g := newGame(t)
		id, openings := g.dispute(), map[int]Reveal{}
		for by, v := range votes {
			commit, opening := g.vote(by, id, 1, map[rune]Status{'t': True, 'f': False}[v])
			if v != '-' {
				g.do(by, commit, nil)
			}
			if opening.Side != "" {
				openings[by] = opening
			}
		}
		g.wait(2)
		for by, opening := range openings {
			g.do(by, opening, nil)
		}
		g.wait(6)
		g.expect(id, want)
	}
}

func TestVoting(t *testing.T) {
	g := newGame(t)
	id := g.dispute()
	commit, opening := g.vote(ann, id, 1, True)
	other, otherOpening := g.vote(ann, id, 1, False)
	g.do(ann, Stake{900}, nil) // too late to count in this round
	g.do(asserter, Stake{100}, nil)
	g.do(asserter, commit, ErrDenied)
	g.do(bob, commit, nil) // a copy
	g.do(bob, Unstake{}, nil)
	g.do(ann, commit, nil)
	g.do(ann, other, ErrDenied)
	g.do(ann, opening, ErrTime)
	g.wait(2)
	late, _ := g.vote(cy, id, 1, True)
	g.do(cy, late, ErrTime)
	g.do(ann, otherOpening, ErrDenied)
	g.do(ann, opening, nil)
	g.do(bob, opening, ErrDenied)
	g.wait(2)
	g.expect(id, "committing 0 -20 0 -101 -101")
	g.do(cy, late, ErrTime)
	g.do(bob, Commit{ID: id, Round: 2}, ErrDenied)
	g.do(bob, Withdraw{}, ErrTime)
	commit, opening = g.vote(ann, id, 2, False)
	g.do(ann, commit, nil)
	g.wait(2)
	g.do(bob, Withdraw{}, nil)
	g.do(ann, opening, nil)
	g.wait(2)
	g.expect(id, "false 25 -20 0 -101 50")
}

func TestEvidence(t *testing.T) {
	g := newGame(t)
	id, valid := g.dispute(), g.evidence(cy)
	for _, harmless := range []Statement{
		valid.First,
		g.network.Statement(privates[cy], "ETH", 2, "20"),
		g.network.Statement(privates[cy], "BTC", 1, "20"),
		g.network.Statement(privates[bob], "ETH", 1, "20"),
		Network{}.Statement(privates[cy], "ETH", 1, "20"),
		{"ETH", 1, "20", valid.First.Signature},
	} {
		g.do(bob, Convict{keys[cy], valid.First, harmless}, ErrEvidence)
		g.do(bob, Convict{keys[cy], harmless, valid.First}, ErrEvidence)
	}
	g.do(cy, Unstake{}, nil)
	g.do(bob, valid, nil)
	g.do(bob, valid, ErrDenied)
	g.do(bob, g.evidence(stranger), ErrDenied)
	g.do(cy, Stake{100}, ErrDenied)
	g.do(cy, Commit{ID: id, Round: 1}, ErrDenied)
	g.expect(id, "committing 0 30 -300 -101 -101")
}

func TestCommandsAreAuthentic(t *testing.T) {
	g := newGame(t)
	pay := Transfer{keys[stranger], 10}
	signed, other := g.sign(ann, pay), testRules(2)
	for i := range signed {
		changed := bytes.Clone(signed)
		changed[i] ^= 1
		if g.Apply(changed) == nil || g.Apply(signed[:i]) == nil {
			t.Fatalf("byte %d is not needed", i)
		}
	}
	for i, c := range [][2]error{
		{g.Apply(other.Network().Sign(privates[ann], 1, pay)), ErrSignature},
		{g.Apply(g.network.Sign(privates[ann], 2, pay)), ErrNonce},
		{g.try(stranger, pay), ErrNoAccount},
		{g.try(bob, Transfer{keys[stranger], math.MaxUint64}), ErrFunds},
		{g.try(bob, Transfer{Key(strings.ToUpper(string(keys[cy]))), 1}), ErrDenied},
		{g.Apply(signed), nil},
		{g.Apply(signed), ErrNonce},
	} {
		if !errors.Is(c[0], c[1]) {
			t.Errorf("case %d: %v, want %v", i, c[0], c[1])
		}
	}
	g.expect("", " -11 0 0 0 0")
}

func TestRules(t *testing.T) {
	valid := testRules(1)
	for want, change := range map[string]func(*Rules){
		"64 bits":      func(r *Rules) { r.Balances[keys[ann]] = math.MaxUint64 },
		"hexadecimal":  func(r *Rules) { r.Balances["ann"] = 1 },
		"each once":    func(r *Rules) { r.Timekeepers = []Key{keys[ann], keys[bob], keys[ann]} },
		"Bond":         func(r *Rules) { r.Bond = 3 },
		"MinStake":     func(r *Rules) { r.MinStake = 4 },
		"DisputeTicks": func(r *Rules) { r.DisputeTicks = 1 },
		"UnbondTicks":  func(r *Rules) { r.UnbondTicks = 4 },
		"Rounds":       func(r *Rules) { r.Rounds = 0 },
	} {
		r := testRules(1)
		change(&r)
		if _, err := NewLedger(r); !strings.Contains(fmt.Sprint(err), want) || r.Network() == valid.Network() {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// TestLimits fills a ledger, without signatures, and requires that its image can still be read.
func TestLimits(t *testing.T) {
	r := testRules(1e6)
	r.Bond, r.AccountFee = 4, 0
	l := must(NewLedger(r))
	fill := func(c func(int) Command) {
		for i := 0; !errors.Is(c(i).apply(l, keys[ann]), ErrFull); i++ {
			if i > MaxAccounts {
				t.Fatalf("no limit for %T", c(i))
			}
		}
	}
	fill(func(i int) Command { return Transfer{To: Key(fmt.Sprintf("%064x", i))} })
	for range MaxSettled/MaxOpen + 2 {
		l.books.Now += 3
		l.passDeadlines()
		fill(func(i int) Command { return Assert{fmt.Sprint(l.Now(), i)} })
	}
	b := must(readImage(bytes.NewReader(game{t, l}.image()), r)).ledger.books
	if len(b.Accounts) != MaxAccounts || len(b.Open) != MaxOpen || b.Settled[0].Claim != "6 0" {
		t.Errorf("%d accounts, %d open, the oldest is %+v", len(b.Accounts), len(b.Open), b.Settled[0])
	}
}

// random returns a command that often makes sense.
func (g game) random(r *rand.Rand) (by int, c Command) {
	by, amount := r.IntN(len(keys)), r.Uint64N(3*g.rules.MinStake)
	switch n := r.IntN(200); {
	case n == 0:
		return by, g.evidence(r.IntN(len(keys)))
	case n < 20:
		return by, []Command{Stake{amount}, Stake{amount}, Stake{amount}, Unstake{}, Withdraw{},
			Transfer{keys[r.IntN(len(keys))], amount}}[r.IntN(6)]
	case n < 70:
		return by % 3, Tick{g.Now() + 1}
	case n < 74 || len(g.books.Open) == 0:
		return by, Assert{"it rained"}
	}
	a := g.Open()[0]
	commit, opening := g.vote(by, a.ID, a.Round, []Status{True, False}[a.ID[by/4]%2])
	return by, map[Status]Command{Asserted: Dispute{a.ID}, Committing: commit, Revealing: opening}[a.Status]
}

// TestRandomCommands checks the invariants of try, with small amounts and with amounts near 2⁶⁴.
func TestRandomCommands(t *testing.T) {
	votes := map[Status]int{}
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := game{t, must(NewLedger(testRules(max(1, seed%2*math.MaxUint64/5000))))}
		for range 400 {
			g.try(g.random(r))
		}
		for _, a := range g.books.Settled {
			votes[a.Status] += int(a.Round)
		}
	}
	if min(votes[True], votes[False], votes[Undecided]) == 0 {
		t.Errorf("the runs miss an outcome: %v", votes)
	}
}

func FuzzCommand(f *testing.F) {
	g := newGame(f)
	id := g.dispute()
	commit, opening := g.vote(ann, id, 1, True)
	for _, c := range []Command{Transfer{keys[ann], 1}, Stake{1}, Unstake{}, Withdraw{}, Tick{1}, Assert{"a"},
		Dispute{id}, commit, opening, g.evidence(ann)} {
		f.Add(c.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		d := wire.Decoder{B: b}
		if c := decode(&d); d.Done() {
			if !bytes.Equal(c.encode(), b) {
				t.Fatalf("%#v has two encodings", c)
			}
			game{t, must(readImage(bytes.NewReader(g.image()), g.rules)).ledger}.try(ann, c)
		}
	})
}
