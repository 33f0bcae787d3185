package maelstrom_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"althing/history"
	"althing/history/txn"
)

// TestTransactions: whatever is lost, repeated or late, the transactions happened one after the other.
func TestTransactions(t *testing.T) {
	t.Parallel()
	b := start(t, 3, 0.1, "--workload", "txn-list-append")
	const clients, each = 4, 40
	c := txn.Collector{Model: txn.ListAppend}
	var mu sync.Mutex
	var all sync.WaitGroup
	answered := 0
	begin := time.Now()
	tell := func(process int, kind history.Type, actions any) {
		mu.Lock()
		defer mu.Unlock()
		if kind == history.Done {
			answered++
		}
		if err := c.Add(&history.Event{Process: process, Type: kind, F: "txn", Value: valueOf(actions)}); err != nil {
			t.Error(err)
		}
	}
	for client := range clients {
		all.Go(func() {
			for i := 0; i < each && time.Since(begin) < patience/3; i++ {
				n := client*each + i // what is open may run beside its client's next
				actions := []any{[]any{"r", rand.IntN(3), nil}, []any{"append", rand.IntN(3), n},
					[]any{"r", rand.IntN(3), nil}}
				tell(n, history.Invoke, actions)
				switch r := b.call(name(rand.IntN(3)), fields{"type": "txn", "txn": actions}, patience/30); {
				case r["type"] == "txn_ok":
					tell(n, history.Done, r["txn"])
				case r["code"] == 11.0:
					tell(n, history.Fail, nil)
				}
			}
		})
	}
	all.Wait()
	txns := c.Txns()
	if answered < len(txns)/4 {
		t.Errorf("%d of %d transactions were answered, too few to judge by", answered, len(txns))
	}
	r := txn.Check(txns, txn.ListAppend, txn.StrictSerializable, 10*time.Second)
	if r.Verdict != history.OK {
		t.Errorf("%v: %s %s\n%v", r.Verdict, r.Anomaly, r.Reason, txn.Tell(txns, r.Cycle))
	}
}

// valueOf makes the value of an event of what JSON has.
func valueOf(x any) history.Value {
	switch x := x.(type) {
	case nil:
		return history.Value{}
	case []any:
		v := history.Value{List: []history.Value{}}
		for _, item := range x {
			v.List = append(v.List, valueOf(item))
		}
		return v
	case string:
		return history.Value{Text: x, Some: true}
	}
	text, err := json.Marshal(x)
	if err != nil {
		panic(fmt.Sprintf("encode %v: %v", x, err))
	}
	return history.Value{Text: string(text), Some: true}
}
