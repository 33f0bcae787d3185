package oraclerelay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/oracle/evm"
	"althing/server/ethrpc"
)

// A ledger is the state of a fake chain after a block.
type ledger struct {
	nonces   map[evm.Address]uint64
	versions map[string]uint64
	receipts map[string]*ethrpc.Receipt
}

type poolKey struct {
	from  evm.Address
	nonce uint64
}

// A world is a chain with go-ethereum's rules for replacements, and operators. It has no pending state, so only the
// relays' own rules keep them from paying twice.
type world struct {
	ledger
	t                   *testing.T
	now                 time.Time
	pool                map[poolKey]ethrpc.Transaction
	want                map[string]uint64
	price               uint64 // the least tip that is mined; the node always suggests 10
	down, lossy, broke  bool
	unindexed           bool // the node refuses to look up receipts
	delivered, reverted int
}

var testPolicy = Policy{MaxFee: 1000, BumpAfter: 3 * time.Second, Takeover: 10 * time.Second}

func newWorld(t *testing.T) *world {
	return &world{t: t, now: time.Unix(1, 0), pool: map[poolKey]ethrpc.Transaction{},
		ledger: ledger{map[evm.Address]uint64{}, map[string]uint64{}, map[string]*ethrpc.Receipt{}},
		want:   map[string]uint64{"a": 1, "b": 1, "c": 1}}
}

func (w *world) relay(account byte) *Relay {
	return &Relay{Chain: w, Source: w, Account: ethrpc.Account{Address: evm.Address{account}}, Policy: testPolicy,
		Log: slog.New(slog.DiscardHandler)}
}

func (w *world) snapshot() ledger {
	return ledger{maps.Clone(w.nonces), maps.Clone(w.versions), maps.Clone(w.receipts)}
}

func (w *world) report() {
	for job := range w.want {
		w.want[job]++
	}
}

// run has the relays step, and mines a block, in each of some seconds. It returns the last error.
func (w *world) run(seconds int, relays ...*Relay) (err error) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		for _, r := range relays {
			err = r.Step(w.t.Context(), w.now)
		}
		for _, from := range []evm.Address{{1}, {2}} {
			for w.mine(poolKey{from, w.nonces[from]}) {
			}
		}
	}
	return err
}

func hashOf(from evm.Address, tx ethrpc.Transaction) ethrpc.Bytes {
	return fmt.Appendf(nil, "%d %d %v %s", from[0], tx.Nonce, tx.Fees, tx.Data)
}

func (w *world) mine(key poolKey) bool {
	tx, ok := w.pool[key]
	if !ok || tx.Tip < w.price {
		return false
	}
	delete(w.pool, key)
	w.nonces[key.from]++
	receipt := &ethrpc.Receipt{Status: 1}
	w.receipts[string(hashOf(key.from, tx))] = receipt
	var job string
	var version uint64
	if _, err := fmt.Sscan(string(tx.Data), &job, &version); err != nil {
		return true
	} else if version > w.versions[job] {
		w.versions[job] = version
		w.delivered++
	} else {
		receipt.Status = 0
		w.reverted++
	}
	return true
}

func (w *world) requireCurrent() {
	w.t.Helper()
	if !maps.Equal(w.versions, w.want) {
		w.t.Fatalf("the chain has %v, want %v; pool: %v", w.versions, w.want, w.pool)
	}
}

func (w *world) outage() error {
	if w.down {
		return errors.New("connection refused")
	}
	return nil
}

func (w *world) Jobs(context.Context, ethrpc.Block) (jobs []Job, err error) {
	for _, name := range slices.Sorted(maps.Keys(w.want)) {
		jobs = append(jobs, Job{name, w.versions[name], w.want[name]})
	}
	return jobs, nil
}

func (w *world) Data(_ context.Context, job string) ([]byte, uint64, error) {
	if job == "0-unsigned" {
		return nil, 0, errors.New("no quorum")
	}
	return fmt.Append(nil, job, " ", w.want[job]), w.want[job], nil
}

func (w *world) Head(context.Context) (ethrpc.Block, error) { return ethrpc.Block{}, w.outage() }

func (w *world) Fees(context.Context, ethrpc.Block) (ethrpc.Fees, error) {
	return ethrpc.Fees{Max: 20, Tip: 10}, nil
}

func (w *world) Nonce(_ context.Context, a evm.Address, at ethrpc.Tag) (uint64, error) {
	nonce := w.nonces[a]
	for at == ethrpc.Pending && w.pool[poolKey{a, nonce}].Max > 0 {
		nonce++
	}
	return nonce, w.outage()
}

func (w *world) Estimate(context.Context, evm.Address, ethrpc.Transaction, ethrpc.Tag) (uint64, error) {
	return 21000, nil
}

func (w *world) Receipt(_ context.Context, hash ethrpc.Bytes) (*ethrpc.Receipt, error) {
	if w.unindexed {
		return nil, &ethrpc.Error{Message: "transaction indexing is in progress"}
	}
	return w.receipts[string(hash)], nil
}

func (w *world) Send(_ context.Context, from ethrpc.Account, tx ethrpc.Transaction) (ethrpc.Bytes, error) {
	if tx.Max > testPolicy.MaxFee || tx.Tip > tx.Max {
		w.t.Fatalf("the fees %v exceed the limit", tx.Fees)
	}
	key, hash := poolKey{from.Address, tx.Nonce}, hashOf(from.Address, tx)
	switch old, taken := w.pool[key]; {
	case w.broke:
		return hash, &ethrpc.Error{Message: "insufficient funds for gas * price + value"}
	case tx.Nonce < w.nonces[from.Address]:
		return hash, &ethrpc.Error{Message: "nonce too low"}
	case taken && slices.Equal(hashOf(from.Address, old), hash):
		return hash, &ethrpc.Error{Message: "already known"}
	case taken && (10*tx.Max < 11*old.Max || 10*tx.Tip < 11*old.Tip):
		return hash, &ethrpc.Error{Message: "replacement transaction underpriced"}
	}
	if w.pool[key] = tx; w.lossy {
		return hash, errors.New("connection reset")
	}
	return hash, nil
}

// In each case, three updates reach the chain and none is paid for twice.
func TestFaults(t *testing.T) {
	for name, fault := range map[string]func(*world, *Relay){
		"lost responses": func(w *world, _ *Relay) { w.lossy = true },
		"no receipts":    func(w *world, _ *Relay) { w.unindexed = true },
		"stuck fee":      func(w *world, _ *Relay) { w.price = 50 },
		"above the limit": func(w *world, r *Relay) {
			w.price = 5000
			w.run(200, r)
			w.price = 500
		},
		"dropped": func(w *world, r *Relay) {
			w.price = 50
			w.run(1, r)
			clear(w.pool)
		},
		"restart with a gap": func(w *world, r *Relay) {
			w.price = 50
			w.run(10, r)
			delete(w.pool, poolKey{r.Account.Address, 0})
			*r = *w.relay(1)
		},
		"restart with high fees pending": func(w *world, r *Relay) {
			w.price = 300
			w.run(40, r)
			*r = *w.relay(1)
		},
		"nonce taken": func(w *world, r *Relay) {
			w.price = 11
			w.run(1, r)
			w.pool[poolKey{r.Account.Address, 0}] = ethrpc.Transaction{Fees: ethrpc.Fees{Max: 99, Tip: 99}}
		},
		"reorganization": func(w *world, r *Relay) {
			before := w.snapshot()
			w.run(3, r)
			w.ledger, w.delivered = before, 0
		},
		"outage": func(w *world, r *Relay) {
			if w.down = true; w.run(5, r) == nil {
				w.t.Error("no error")
			}
			w.down = false
		},
		"empty account": func(w *world, r *Relay) {
			w.broke = true
			if err := w.run(5, r); err == nil || !strings.Contains(err.Error(), "send ether to 0x01") {
				w.t.Errorf("got %v", err)
			}
			w.broke = false
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			r := w.relay(1)
			fault(w, r)
			err := w.run(60, r)
			w.requireCurrent()
			if err != nil || w.delivered != 3 || w.reverted != 0 || len(w.pool) > 0 || !r.CaughtUp() {
				t.Errorf("%d delivered, %d reverted, %d pending; %v", w.delivered, w.reverted, len(w.pool), err)
			}
		})
	}
}

func TestFailingJobBlocksNoOther(t *testing.T) {
	w := newWorld(t)
	w.want["0-unsigned"] = 1
	r := w.relay(1)
	if err := w.run(1, r); err == nil || w.delivered != 3 || r.CaughtUp() {
		t.Errorf("%d delivered; %v", w.delivered, err)
	}
}

func TestTwoRelays(t *testing.T) {
	for second, wasted := range map[byte]int{1: 0, 2: 3} { // Only the first updates of another key are paid twice.
		w := newWorld(t)
		a, b := w.relay(1), w.relay(second)
		for range 50 {
			w.report()
			w.run(2, a, b)
			w.requireCurrent()
		}
		w.report()
		w.run(12, b)
		w.requireCurrent()
		w.report()
		w.run(1, b) // It has taken over, and waits no more.
		w.requireCurrent()
		if w.reverted != wasted {
			t.Errorf("with account %d, %d transactions reverted, want %d", second, w.reverted, wasted)
		}
	}
}

func TestRandomFaults(t *testing.T) {
	for seed := range uint64(100) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		for i := range 2 * maxInFlight * int(seed%2) {
			w.want[fmt.Sprint("feed", i)] = 1
		}
		relays, saved := []*Relay{w.relay(1), w.relay(1), w.relay(2)}, w.snapshot()
		for range 60 {
			switch random.IntN(10) {
			case 0:
				w.price = random.Uint64N(1500)
			case 1:
				delete(w.pool, poolKey{evm.Address{1}, w.nonces[evm.Address{1}] + random.Uint64N(3)})
			case 2:
				relays[random.IntN(2)] = w.relay(1)
			case 3:
				saved = w.snapshot()
			case 4:
				w.ledger = saved
				saved = w.snapshot()
			case 5:
				w.down, w.lossy, w.broke = random.IntN(3) == 0, random.IntN(3) == 0, random.IntN(3) == 0
			default:
				w.report()
			}
			w.run(1, relays...)
		}
		w.down, w.lossy, w.broke, w.price = false, false, false, 0
		w.run(40, relays[random.IntN(3)])
		w.requireCurrent()
	}
}

// An outsider submits one old report after the other, each just before the takeover.
func TestOldReportsDoNotDelayTheTakeover(t *testing.T) {
	var p progress
	policy, now := Policy{Takeover: time.Minute}, time.Unix(1000, 0)
	for have := range uint64(3) {
		p = p.observe(Job{Have: 1 + have, Want: 100 + 60*have}, now)
		if due := p.due(policy, now); due != (have == 2) {
			t.Errorf("after %d old reports, due is %t", have, due)
		}
		now = now.Add(policy.Takeover - time.Second)
	}
}
