package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"althing/oracle/optimistic"
	"althing/oracle/reveal"
)

// private derives an account's key from its name. Anybody can do that, so a real ledger needs random keys.
func private(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func key(name string) optimistic.Key { return optimistic.KeyOf(private(name)) }

// rules must be the same at all members. With several timekeepers, a majority of them advances the time.
var rules = optimistic.Rules{
	Name: "example",
	Balances: map[optimistic.Key]uint64{key("liar"): 100, key("watcher"): 100, key("alice"): 1000, key("bob"): 1000,
		key("carol"): 1000},
	Timekeepers: []optimistic.Key{key("clock")},
	Bond:        100, MinStake: 500, DisputeTicks: 2, PhaseTicks: 2, UnbondTicks: 10, Rounds: 3,
}

var network = rules.Network()

// A session sends requests to one member. It keeps the first error, and does nothing after it.
type session struct {
	url string
	err error
}

func (s *session) call(method, path string, body []byte, answer any) {
	if s.err != nil {
		return
	}
	var r *http.Response
	request := must(http.NewRequest(method, s.url+path, bytes.NewReader(body)))
	if r, s.err = http.DefaultClient.Do(request); s.err != nil {
		return
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(r.Body) // the status is enough without it
		s.err = fmt.Errorf("%s %s: %s: %s", method, path, r.Status, bytes.TrimSpace(why))
	} else if answer != nil {
		s.err = json.NewDecoder(r.Body).Decode(answer)
	}
}

func (s *session) account(name string) (a optimistic.Account) {
	s.call("GET", "/accounts/"+string(key(name)), nil, &a)
	return a
}

func (s *session) do(name string, c optimistic.Command) {
	s.call("POST", "/commands", network.Sign(private(name), s.account(name).Nonce+1, c), nil)
}

func (s *session) now() (tick uint64) {
	s.call("GET", "/now", nil, &tick)
	return tick
}

// endPhase advances the time. A real timekeeper would wait between two ticks.
func (s *session) endPhase() {
	for range rules.PhaseTicks {
		s.do("clock", optimistic.Tick{Next: s.now() + 1})
	}
}

// play disputes a false claim, and has two voters slashed.
func play(url string, out io.Writer) error {
	const claim = "Flight 714 was cancelled."
	s, id := &session{url: url}, network.ID(key("liar"), 1, claim)
	if s.account("alice").Nonce > 0 {
		return errors.New("this ledger was played on: stop the members, remove the directory ledger, and start them")
	}
	show := func(event string) {
		var a optimistic.Assertion
		if s.call("GET", "/assertions/"+string(id), nil, &a); s.err == nil {
			fmt.Fprintf(out, "%-10s  %s\n", a.Status, event)
		}
	}
	voters, openings := []string{"alice", "bob", "carol"}, map[string]optimistic.Reveal{}
	for _, name := range voters {
		s.do(name, optimistic.Stake{Amount: 1000})
	}
	s.do("liar", optimistic.Assert{Claim: claim})
	show("liar bonds 100 on: " + claim)
	s.do("watcher", optimistic.Dispute{ID: id})
	show("watcher disputes it with an equal bond")
	for _, name := range voters {
		commit, opening := network.Vote(key(name), id, 1, optimistic.False, reveal.NewSalt())
		openings[name] = opening
		s.do(name, commit)
	}
	s.endPhase()
	show("alice, bob and carol have committed to their votes")
	s.do("alice", openings["alice"])
	s.do("bob", openings["bob"])
	s.endPhase()
	show("alice and bob have revealed; carol has not, and loses a tenth of her stake")
	s.do("watcher", optimistic.Convict{Accused: key("bob"),
		First:  network.Statement(private("bob"), "flight 715", 1, "cancelled"),
		Second: network.Statement(private("bob"), "flight 715", 1, "on time")})
	show("watcher proves that bob signed two values for one subject; he loses his stake")
	for _, name := range append([]string{"liar", "watcher"}, voters...) {
		if a := s.account(name); s.err == nil {
			fmt.Fprintf(out, "%-8s balance %3d, stake %4d\n", name, a.Balance, a.Stake)
		}
	}
	return s.err
}
