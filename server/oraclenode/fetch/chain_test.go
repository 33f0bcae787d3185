package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/oracle/feeds"
)

// A mockChain is a node. At block n, each balance is n·10¹⁶ wei, and a call returns the words n and -n.
type mockChain struct {
	sync.Mutex
	times     []int64 // of the blocks
	finalized int
	fork      int // is part of each hash
	requests  int
}

func (m *mockChain) hash(n int) string { return fmt.Sprintf("0x%032x%032x", m.fork, max(n, 0)) }

func (m *mockChain) chainID(context.Context) (quantity, error) { m.requests++; return 5, nil }

func (m *mockChain) blockHeader(_ context.Context, tag string) (header, error) {
	m.requests++
	n := m.finalized
	if number, err := strconv.ParseInt(tag, 0, 64); err == nil {
		n = int(number)
	}
	return header{quantity(n), quantity(m.times[n]), m.hash(n), m.hash(n - 1)}, nil
}

func (m *mockChain) serve(w http.ResponseWriter, r *http.Request) {
	m.Lock()
	defer m.Unlock()
	var call struct {
		Method string
		Params []any
	}
	if json.NewDecoder(r.Body).Decode(&call) != nil || r.FormValue("key") != secret {
		fmt.Fprintf(w, `{"error":{"code":-32000,"message":"bad key %s"}}`, r.FormValue("key"))
		return
	}
	var result any
	switch call.Method {
	case "eth_chainId":
		id, _ := m.chainID(r.Context())
		result = fmt.Sprintf("%#x", id)
	case "eth_getBlockByNumber":
		h, _ := m.blockHeader(r.Context(), call.Params[0].(string))
		result = map[string]string{"number": fmt.Sprintf("%#x", h.Number), "hash": h.Hash, "parentHash": h.ParentHash,
			"timestamp": fmt.Sprintf("%#x", h.Timestamp)}
	default:
		m.requests++
		n, _ := strconv.ParseUint(call.Params[1].(map[string]any)["blockHash"].(string)[34:], 16, 64)
		if result = fmt.Sprintf("%#x", n*1e16); call.Method == "eth_call" {
			ones := ^uint64(0)
			result = fmt.Sprintf("0x%064x%x%x%x%x", n, ones, ones, ones, -n)
		}
	}
	json.NewEncoder(w).Encode(map[string]any{"result": result})
}

func TestChainSources(t *testing.T) {
	m := &mockChain{finalized: 96}
	for n := range int64(101) { // block 100 is of noon
		m.times = append(m.times, noon.Unix()+12*(n-100))
	}
	url := serve(t, "127.0.0.1:0", m.serve)
	const address = "0x00000000219ab540356cBB839Cbe05303d7705Fa"
	source := func(query, rule, read string) string {
		return fmt.Sprintf("url: '%s?key=%s', evm: {%s, %s}", url, query, rule, read)
	}
	const rule, balance = "chain_id: 5, lag: 1m", "balance: " + address + ", decimals: 16"
	call := "decimals: 1, call: {to: " + address + ", data: 0x01020304, word: 1, signed: true}"
	o := newObserver(t, source("${KEY}", rule, balance), source("${KEY}", rule, call))
	o.expect(noon.Add(-time.Millisecond), "94.0", "-9.40")
	o.expect(noon, "95.0", "-9.50")
	m.Lock()
	before := m.requests
	m.Unlock()
	o.expect(noon.Add(11*time.Second), "95.0", "-9.50")
	m.Lock()
	if m.requests != before {
		t.Errorf("%d requests for the same block", m.requests-before)
	}
	m.Unlock()
	o.expect(noon.Add(12*time.Second), "!not finalized", "!not finalized") // block 96 is, but 97 could have its time
	m.Lock()
	m.finalized++
	m.Unlock()
	o.expect(noon.Add(13*time.Second), "96.0", "-9.60")

	newObserver(t, source("${KEY}", "chain_id: 1, lag: 1m", balance), source("x${KEY}", rule, balance),
		source("${KEY}", rule+", interval: 5m", balance), source("${KEY}", "chain_id: 5, lag: 1h", balance),
		"max_age: 61s, "+source("${KEY}", rule, balance),
	).expect(noon.Add(5*time.Second), "!on chain 5", `!"bad key x${KEY}"`, "75.0", "!first block is later",
		"!stale: 1m5s old by the time of block 95")
}

// TestBlockSearch compares a new operator, and one that has followed the rounds, with a plain search. It bounds their
// requests.
func TestBlockSearch(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		gaps        []int64 // between blocks, at random
		first, next int     // the most requests
	}{
		"regular":       {[]int64{12}, 8, 4},
		"missed slots":  {[]int64{12, 12, 12, 12, 12, 12, 12, 12, 12, 24}, 14, 8},
		"four a second": {[]int64{0, 0, 0, 1}, 24, 20},
		"bursts":        {append(make([]int64, 200), 5000), 40, 40},
	} {
		m := &mockChain{times: []int64{0, noon.Unix()}, finalized: 99_999}
		for n := 2; n <= m.finalized; n++ {
			m.times = append(m.times, m.times[n-1]+c.gaps[dice.IntN(len(c.gaps))])
		}
		rule := feeds.BlockRule{ChainID: 5, Lag: time.Minute, Interval: time.Second}
		follower, cutoff := newBlockFinder(rule), m.times[m.finalized]-3000
		for i := range 200 {
			if cutoff += 10; i == 100 {
				cutoff -= 500 // the clock is set back
			}
			want, _ := slices.BinarySearch(m.times, cutoff+1)
			for _, b := range []*blockFinder{newBlockFinder(rule), follower} {
				m.requests = 0
				most := c.first
				if b == follower && i%100 != 0 {
					most = c.next
				}
				got, err := b.find(t.Context(), m, time.Unix(cutoff+60, 0))
				if err != nil || int(got.Number) != want-1 || m.requests > most {
					t.Fatalf("%s, round %d: block %d after %d requests, %v; expected %d", name, i, got.Number,
						m.requests, err, want-1)
				}
			}
		}
	}
}

// TestReplacedChain: blocks that were kept from a node's earlier answers must not be mixed with those of another chain.
func TestReplacedChain(t *testing.T) {
	m := &mockChain{times: []int64{10, 20, 30, 40, 50}, finalized: 4}
	b := newBlockFinder(feeds.BlockRule{ChainID: 5, Interval: time.Second})
	if h, err := b.find(t.Context(), m, time.Unix(20, 0)); err != nil || h.Number != 1 {
		t.Fatal(h, err)
	}
	m.fork++
	if h, err := b.find(t.Context(), m, time.Unix(30, 0)); !errors.Is(err, errInconsistent) {
		t.Fatal(h, err)
	}
	if h, err := b.find(t.Context(), m, time.Unix(31, 0)); err != nil || h.Hash != m.hash(2) {
		t.Fatal(h, err)
	}
}

// A node that once gave a block from the future is asked again.
func TestBlockFromTheFuture(t *testing.T) {
	m := &mockChain{finalized: 1, times: []int64{noon.Unix() - 100, noon.Unix() + 86400}}
	url := serve(t, "127.0.0.1:0", m.serve)
	o := newObserver(t, "url: '"+url+"?key=${KEY}', evm: {chain_id: 5, lag: 1m, decimals: 16, balance: 0x"+
		strings.Repeat("1", 40)+"}")
	o.expect(noon, "0.")
	m.Lock()
	m.finalized, m.times = 2, []int64{noon.Unix() - 100, noon.Unix() - 90, noon.Unix()}
	m.Unlock()
	o.expect(noon.Add(time.Second), "1.")
}
