package pnyx

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"althing/internal/testsuite"
	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

// A consortium is a few honest replicas and liars that know all that was ever said. Messages arrive in any order, and
// timers run out at any time.
type consortium struct {
	rng     *rand.Rand
	honest  []process.Process // replicas 1 to len
	liars   []process.ID
	group   []process.ID
	net     []flight
	monitor process.Monitor

	// What liars have heard.
	transactions []*Transaction
	endorsements []*Endorsement
	pledges      []*signed.Vote
}

type flight struct {
	from, to process.ID
	msg      process.Msg
}

func newConsortium(n int, rng *rand.Rand) *consortium {
	c := &consortium{rng: rng, monitor: newMonitor()}
	for id := process.ID(1); int(id) <= n; id++ {
		c.group = append(c.group, id)
	}
	honest := n - (n-1)/3
	c.liars = c.group[honest:]
	for _, id := range c.liars {
		c.monitor.(interface{ Lies(process.ID) }).Lies(id)
	}
	for _, id := range c.group[:honest] {
		c.honest = append(c.honest, Protocol.New(process.Config{Self: id, Trailing: 4}))
	}
	return c
}

func (c *consortium) step(id process.ID, in process.Input) error {
	p, out := c.honest[id-1], process.Output{}
	p.Step(in, &out)
	if err := c.monitor.Stepped(id, p, &in, out.Effects); err != nil {
		return err
	}
	for _, e := range out.Effects {
		if e.Kind == process.Send {
			m := simsig.Sign(e.Msg, id)
			c.overhear(m)
			c.net = append(c.net, flight{id, e.To, m})
		}
	}
	return nil
}

// overhear lets the liars know what was said.
func (c *consortium) overhear(m process.Msg) {
	switch m := m.(type) {
	case *Transaction:
		if !slices.ContainsFunc(c.transactions, func(t *Transaction) bool { return t.ID == m.ID }) {
			c.transactions = append(c.transactions, m)
		}
	case *Endorsement:
		c.endorsements = append(c.endorsements, m)
	case *signed.Vote:
		c.pledges = append(c.pledges, m)
	case *Report:
		c.pledges = append(c.pledges, m.Votes...)
	}
}

// deliver lets any message arrive; a few are lost.
func (c *consortium) deliver(loss int) error {
	i := c.rng.IntN(len(c.net))
	f := c.net[i]
	last := len(c.net) - 1
	c.net[i] = c.net[last]
	c.net = c.net[:last]
	if int(f.to) > len(c.honest) || f.from != f.to && c.rng.IntN(100) < loss {
		return nil
	}
	return c.step(f.to, process.Input{Kind: process.Receive, From: f.from, Msg: f.msg})
}

func (c *consortium) tick(id process.ID) error {
	return c.step(id, process.Input{Kind: process.Timeout, Timer: tick})
}

func pick[T any](rng *rand.Rand, all []T) T { return all[rng.IntN(len(all))] }

// lie sends something that is wrong in a way that could matter to some replicas.
func (c *consortium) lie() {
	by, rng := pick(c.rng, c.liars), c.rng
	t := pick(rng, c.transactions)
	var m process.Msg
	vote := func(p signed.Phase, view uint64, d signed.Digest) *signed.Vote {
		return &signed.Vote{Phase: p, By: by, View: view, N: uint64(t.ID), Digest: d}
	}
	digest := pick(rng, []signed.Digest{t.Digest(), drop, {}})
	switch rng.IntN(5) {
	case 0:
		e := &Endorsement{By: by, ID: t.ID, Digest: t.Digest()}
		if o := pick(rng, c.transactions); rng.IntN(2) == 0 && o != t {
			e.Conds = []ID{o.ID}
		} else if rng.IntN(2) == 0 && o != t {
			e.Deps = []ID{o.ID}
		}
		e = simsig.Sign(e, by).(*Endorsement)
		c.endorsements = append(c.endorsements, e)
		m = e
	case 1:
		m = vote(signed.Pledge, 0, pick(rng, []signed.Digest{t.Digest(), drop}))
	case 2:
		m = vote(pick(rng, []signed.Phase{signed.Prevote, signed.Precommit}), 1+uint64(rng.IntN(3)), digest)
	case 3: // what others said, whether it is settled or not
		m = &Report{By: by, Case: c.assemble(t), Votes: []*signed.Vote{vote(signed.Pledge, 0, t.Digest())}}
	default:
		p := &Proposal{Vote: vote(signed.Propose, 1+uint64(rng.IntN(4)), pick(rng, []signed.Digest{t.Digest(), drop}))}
		if p.Case = c.assemble(t); p.Vote.Digest == drop {
			p.Case, p.Promises = nil, c.promises(t)
		}
		m = p
	}
	m = simsig.Sign(m, by)
	for id := range c.honest {
		if rng.IntN(2) == 0 {
			c.net = append(c.net, flight{by, process.ID(id + 1), m})
		}
	}
}

// assemble puts together a certificate of endorsements that somebody signed.
func (c *consortium) assemble(t *Transaction) *Case {
	x := &Case{Transaction: t}
	for _, id := range c.group {
		var theirs []*Endorsement
		for _, e := range c.endorsements {
			if e.By == id && e.ID == t.ID {
				theirs = append(theirs, e)
			}
		}
		if len(theirs) > 0 {
			x.Endorsements = append(x.Endorsements, pick(c.rng, theirs))
		}
	}
	return x
}

func (c *consortium) promises(t *Transaction) *signed.Certificate {
	x := &signed.Certificate{Phase: signed.Pledge, N: uint64(t.ID), Digest: drop}
	for _, id := range c.group {
		i := slices.IndexFunc(c.pledges, func(v *signed.Vote) bool {
			return v.By == id && v.N == x.N && v.Phase == x.Phase && v.Digest == drop
		})
		if i >= 0 {
			x.Votes = append(x.Votes, signed.Voter{By: id, Sig: c.pledges[i].Sig})
		}
	}
	return x
}

// request makes up a transaction. Any two conflict with some probability: there is a key for each pair.
func (c *consortium) request(i, of int, conflicts [][]bool) string {
	text := fmt.Sprintf("do set own%d %d", i, i)
	for j := range of {
		if a, b := min(i, j), max(i, j); a != b && conflicts[a][b] {
			text += fmt.Sprintf(" ; set k%d.%d %d", a, b, i)
		}
	}
	return text
}

// play lets a consortium of n do so many transactions, and then come to an end without liars, losses and haste.
func play(seed uint64, n, transactions int) (err error) {
	rng := rand.New(rand.NewPCG(seed, uint64(n)))
	c := newConsortium(n, rng)
	for i := range c.honest {
		begin := process.Input{Kind: process.Start, State: &process.State{Group: process.Group{Voters: c.group}}}
		if err := c.step(process.ID(i+1), begin); err != nil {
			return err
		}
	}
	conflicts := make([][]bool, transactions)
	for i := range conflicts {
		conflicts[i] = make([]bool, transactions)
		for j := range conflicts[i] {
			conflicts[i][j] = rng.IntN(3) > 0
		}
	}
	hasty, lies := rng.IntN(70), rng.IntN(12)
	asked := 0
	for range 60 * transactions * len(c.honest) / 3 {
		id := process.ID(1 + rng.IntN(len(c.honest)))
		switch x := rng.IntN(100); {
		case asked < transactions && x < 12:
			q := process.Request{Cmd: []byte(c.request(asked, transactions, conflicts))}
			err = c.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
			asked++
		case len(c.transactions) > 0 && x < 12+lies:
			c.lie()
		case x < 24+hasty:
			err = c.tick(id)
		case len(c.net) > 0:
			err = c.deliver(5)
		}
		if err != nil {
			return err
		}
	}
	return c.end()
}

// end lets all messages arrive, and time pass, until the replicas have the same data and nothing waits.
func (c *consortium) end() error {
	for range 400 {
		for len(c.net) > 0 {
			if err := c.deliver(0); err != nil {
				return err
			}
		}
		waits := ""
		first := c.honest[0].(*Replica)
		for _, p := range c.honest {
			r := p.(*Replica)
			if len(r.clients) > 0 || !bytes.Equal(r.AppendContents(nil), first.AppendContents(nil)) ||
				slices.ContainsFunc(r.open, func(m *pendingTxn) bool { return m.transaction != nil }) {
				waits += fmt.Sprintf(" [%d: %d open, %s]", r.cfg.Self, len(r.open), r.Explain(0))
			}
		}
		if waits == "" {
			return nil
		}
		for i := range c.honest {
			if err := c.tick(process.ID(i + 1)); err != nil {
				return err
			}
		}
	}
	var all []string
	for _, p := range c.honest {
		all = append(all, p.(*Replica).Explain(0))
	}
	return fmt.Errorf("no end: %q", all)
}

// TestRandomSchedules holds the rules against liars that sign whatever could help them. mutants.txt has the
// mistakes that it finds: to leave out dependencies, conditions, promises or locks.
func TestRandomSchedules(t *testing.T) {
	for _, c := range []struct{ n, transactions, runs int }{{4, 3, 600}, {4, 4, 200}, {7, 3, 40}} {
		for seed := range uint64(c.runs / testsuite.Size(5, 1)) {
			if err := play(seed, c.n, c.transactions); err != nil {
				t.Fatalf("%d replicas, %d transactions, run %d: %v", c.n, c.transactions, seed, err)
			}
		}
	}
}
