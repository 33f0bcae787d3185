package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"althing"
	"althing/althingtest"
	"althing/internal/freeport"
	"althing/oracle/optimistic"
)

func TestMachine(t *testing.T) {
	commands := []optimistic.Command{optimistic.Stake{Amount: 500}, optimistic.Assert{Claim: "x"},
		optimistic.Dispute{ID: network.ID(key("liar"), 1, "x")}, optimistic.Tick{Next: 1}}
	althingtest.Check(t, althingtest.Spec[*machine]{New: newMachine, Runs: 4,
		Command: func(r *rand.Rand) []byte {
			by := []string{"liar", "watcher", "alice", "clock"}[r.IntN(4)]
			return network.Sign(private(by), 1+r.Uint64N(3), commands[r.IntN(len(commands))])
		},
		Invariant: func(m *machine) error { return m.ledger.Audit() },
		View:      func(m *machine) any { return []any{m.Digest(), m.ledger.Now()} },
	})
}

// TestDisputeSurvivesRestarts plays at one member, and reads the outcome from the other two, after a restart of both.
func TestDisputeSurvivesRestarts(t *testing.T) {
	dir, port, peers := t.TempDir(), freeport.Block(t, 3), map[string]string{}
	for i, name := range []string{"a", "b", "c"} {
		peers[name] = fmt.Sprint("127.0.0.1:", port+i)
	}
	start := func(names ...string) (url string, stop func()) {
		var stops []func() error
		for _, name := range names {
			m := newMachine()
			replica := must(althing.Open(althing.Config{Name: name, Dir: filepath.Join(dir, name), Peers: peers,
				SnapshotEvery: 5, Timeout: time.Minute}, m))
			server := httptest.NewServer(routes(replica, m))
			t.Cleanup(server.Close)
			url, stops = server.URL, append(stops, replica.Close)
		}
		return url, func() {
			for _, stop := range stops {
				must(0, stop())
			}
		}
	}
	url, stop := start("a", "b", "c")
	var out strings.Builder
	err := play(url, &out)
	stop()
	const want = `false       watcher proves that bob signed two values for one subject; he loses his stake
liar     balance   0, stake    0
watcher  balance 250, stake    0
alice    balance  12, stake 1000
bob      balance  12, stake    0
carol    balance   0, stake  900
`
	if err != nil || !strings.HasSuffix(out.String(), want) {
		t.Fatal(out.String(), err)
	}
	url, stop = start("a", "b")
	defer stop()
	s := &session{url: url}
	if a := s.account("watcher"); a.Balance != 250 || !s.account("bob").Convicted {
		t.Errorf("after the restart: %+v, %v", a, s.err)
	}
	if s.do("bob", optimistic.Stake{Amount: 500}); s.err == nil || !strings.Contains(s.err.Error(), "convicted") {
		t.Errorf("a convicted account stakes: %v", s.err)
	}
	if play(url, io.Discard) == nil {
		t.Error("a second play on the same ledger has no error")
	}
}
