// Package workload drives the clients of a test, and records their history.
package workload

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/testfile"
	"althing/history/judge"
)

const (
	// registerWrites is the number of writes after which a register is retired. It keeps the checker's search short.
	registerWrites = 100
	// activeLists are in use at a time. Each is retired after listLength appends, which bounds the size of a read.
	activeLists, listLength = 5, 32
	// maxActions bounds a transaction.
	maxActions = 4
	// setReadBudget is the number of elements that reads may return for each add, which keeps the history linear.
	setReadBudget = 50
	// openingBalance is low enough for transfers to hit the limit.
	openingBalance = 20
	// leaseMilliseconds is the shortest lease that etcd grants by default.
	leaseMilliseconds = 2000
)

// A generator chooses the operations of all clients. Every written value is unique, so that each read names its write.
type generator struct {
	testfile.Workload
	mu       sync.Mutex
	values   int64 // written so far
	register int   // the current one
	latest   int64 // the last value that was sent to it
	lists    []list
	nextList int64
	bank     string
}

type list struct{ key, length int64 }

func newGenerator(w testfile.Workload) *generator {
	g := &generator{Workload: w, bank: "bank1", nextList: activeLists}
	for key := range int64(activeLists) {
		g.lists = append(g.lists, list{key: key})
	}
	return g
}

func (g *generator) value() int64 {
	g.values++
	return g.values
}

func registerKey(n int) string { return fmt.Sprint("r", n) }

func read(key string) client.Op { return client.Op{F: "read", Key: key} }

// next returns an operation. A reader only reads, in the workloads that have concurrent reads. token is that of the
// lock which the client holds, or nil.
func (g *generator) next(r *rand.Rand, reader bool, token any) client.Op {
	g.mu.Lock()
	defer g.mu.Unlock()
	reads := reader || r.IntN(4) == 0
	switch g.Type {
	case testfile.Register:
		return g.nextOnRegister(r, reads)
	case testfile.Set:
		if g.Consistency == judge.Linearizable && r.Int64N(max(g.values, 10*setReadBudget)) < setReadBudget {
			return read("set")
		}
		return client.Op{F: "add", Key: "set", Value: g.value()}
	case testfile.Counter:
		if reads {
			return read("counter")
		}
		return client.Op{F: "add", Key: "counter", Value: int64(1)}
	case testfile.Bank:
		if reads {
			return read(g.bank)
		}
		pair := r.Perm(len(client.Accounts))
		return client.Op{F: "transfer", Key: g.bank, Value: client.Transfer{From: client.Accounts[pair[0]],
			To: client.Accounts[pair[1]], Amount: 1 + r.Int64N(5)}}
	case testfile.Lock:
		if token != nil {
			return client.Op{F: "release", Key: "lock", Value: token}
		}
		return client.Op{F: "acquire", Key: "lock", Value: int64(leaseMilliseconds)}
	}
	return g.nextTransaction(r)
}

func (g *generator) nextOnRegister(r *rand.Rand, reads bool) client.Op {
	if reads {
		return read(registerKey(g.register))
	}
	if g.values > 0 && g.values%registerWrites == 0 {
		g.register, g.latest = g.register+1, 0
	}
	previous := g.latest
	g.latest = g.value()
	if *g.CAS && previous != 0 && r.IntN(2) == 0 {
		return client.Op{F: "cas", Key: registerKey(g.register), Value: client.Swap{previous, g.latest}}
	}
	return client.Op{F: "write", Key: registerKey(g.register), Value: g.latest}
}

func (g *generator) nextTransaction(r *rand.Rand) client.Op {
	actions := make([]client.Action, 1+r.IntN(maxActions))
	for i := range actions {
		l := &g.lists[r.IntN(len(g.lists))]
		if actions[i] = (client.Action{"r", l.key, nil}); r.IntN(2) == 0 {
			continue
		}
		actions[i] = client.Action{"append", l.key, g.value()}
		if l.length++; l.length == listLength {
			*l = list{key: g.nextList}
			g.nextList++
		}
	}
	return client.Op{F: "txn", Value: actions}
}

// finalReads returns operations that read the whole state. A lock has none.
func (g *generator) finalReads() (ops []client.Op) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch g.Type {
	case testfile.Register:
		for n := range g.register + 1 {
			ops = append(ops, read(registerKey(n)))
		}
	case testfile.Set, testfile.Counter:
		ops = append(ops, read(g.Type))
	case testfile.Bank:
		ops = append(ops, read(g.bank))
	case testfile.ListAppend:
		for first := int64(0); first < g.nextList; first += maxActions {
			var actions []client.Action
			for key := first; key < min(first+maxActions, g.nextList); key++ {
				actions = append(actions, client.Action{"r", key, nil})
			}
			ops = append(ops, client.Op{F: "txn", Value: actions})
		}
	}
	return ops
}

// probe returns an operation that shows whether a client is served, and does not affect the history.
func (g *generator) probe() client.Op {
	if g.Type == testfile.Lock {
		return client.Op{F: "acquire", Key: "probe", Value: int64(leaseMilliseconds)}
	}
	return g.finalReads()[0]
}

// opening returns the operation that creates a bank. Each attempt has a key of its own, because an earlier one may
// still take effect.
func (g *generator) opening(attempt int) client.Op {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bank = fmt.Sprint("bank", attempt)
	balances := client.Balances{}
	for _, account := range client.Accounts {
		balances[account] = int64(openingBalance)
	}
	return client.Op{F: "init", Key: g.bank, Value: balances}
}

// writes reports whether an operation changes anything.
func writes(op client.Op) bool {
	actions, isTransaction := op.Value.([]client.Action)
	for _, a := range actions {
		if a[0] == "append" {
			return true
		}
	}
	return !isTransaction && op.F != "read"
}
