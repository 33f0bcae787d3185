package singleshot

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

var group = signed.Group{1, 2, 3, 4}

// A seat is an honest replica of four. Replica 4 lies.
type seat struct {
	Instance
	self  process.ID
	wants signed.Digest
	sent  []message
	done  *signed.Certificate
	proof signed.Evidence
}

type message struct {
	to   process.ID
	vote *signed.Vote
	lock *signed.Certificate
}

func (s *seat) Group() signed.Group          { return group }
func (s *seat) Self() process.ID             { return s.self }
func (s *seat) Value() (signed.Digest, bool) { return s.wants, true }
func (s *seat) Accepts(d signed.Digest) bool { return d != none }
func (s *seat) Keep(*signed.Certificate)     {}
func (s *seat) Cast(v *signed.Vote, l *signed.Certificate) {
	for _, id := range group {
		s.sent = append(s.sent, message{id, simsig.Sign(v, s.self).(*signed.Vote), l})
	}
}

// decide lets three replicas with different wishes agree, whatever the fourth says and however late messages are.
func decide(seed uint64) error {
	rng := rand.New(rand.NewPCG(seed, 1))
	values := []signed.Digest{{1}, {2}}
	seats := []*seat{{self: 1}, {self: 2}, {self: 3}}
	for _, s := range seats {
		s.N, s.wants = 7, values[rng.IntN(2)]
		s.Begin()
	}
	var net []message
	arrives, lies := 20+rng.IntN(60), 5+rng.IntN(15)
	for step := range 4000 {
		calm := step > 400 // from then on messages arrive before time passes
		s := seats[rng.IntN(len(seats))]
		switch x := rng.IntN(100); {
		case len(net) > 0 && (calm || x < arrives):
			i := rng.IntN(len(net))
			m := net[i]
			net = append(net[:i:i], net[i+1:]...)
			if int(m.to) <= len(seats) {
				to := seats[m.to-1]
				to.Hear(m.vote, m.lock, group, &to.proof)
			}
		case x < 100-lies || calm:
			s.Tick(s)
		default:
			v := &signed.Vote{Phase: signed.Propose + signed.Phase(rng.IntN(3)), By: 4, View: 1 + uint64(rng.IntN(4)),
				N: 7, Digest: values[rng.IntN(2)]}
			net = append(net, message{s.self, simsig.Sign(v, 4).(*signed.Vote), nil})
		}
		ended := 0
		for _, s := range seats {
			if c := s.Advance(s); c != nil && s.done == nil {
				s.done = c
			}
			if net, s.sent = append(net, s.sent...), nil; s.done != nil {
				ended++
			}
		}
		if ended == len(seats) {
			for _, s := range seats {
				if s.done.Digest != seats[0].done.Digest || !group.Valid(s.done, signed.Precommit) {
					return fmt.Errorf("replica %d decides %v, not %v", s.self, s.done.Digest, seats[0].done.Digest)
				}
			}
			return nil
		}
	}
	return fmt.Errorf("no decision; rounds %d, %d, %d", seats[0].Round(), seats[1].Round(), seats[2].Round())
}

func TestAgreement(t *testing.T) {
	for seed := range uint64(1000) {
		if err := decide(seed); err != nil {
			t.Fatalf("run %d: %v", seed, err)
		}
	}
}

// A replica says in its next life what it said before.
func TestTake(t *testing.T) {
	var x Instance
	lock := &signed.Vote{Phase: signed.Precommit, View: 2, Digest: signed.Digest{1}}
	for _, v := range []*signed.Vote{lock, {Phase: signed.Prevote, View: 3}, {Phase: signed.Precommit, View: 3}} {
		x.Take(v)
	}
	if x.Round() != 3 || x.Lock != lock || !x.prevoted() || !x.precommitted() || !x.Began() {
		t.Errorf("%+v", x)
	}
}
