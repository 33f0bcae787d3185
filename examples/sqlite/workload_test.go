package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"althing/history"
)

const (
	clients = 6
	// opsPerKey keeps the operations with an unknown outcome on each key few, and so the checker's search narrow.
	opsPerKey = 100
)

// A workload reads, overwrites and appends to rows, and records the history. Each write has a value of its own, and an
// append returns the whole value, so a lost, repeated or reordered write shows.
type workload struct {
	*cluster
	began time.Time

	mu       sync.Mutex
	issued   int
	ops      []history.Op
	answered int
}

// newWorkload creates the table, and ballast that makes snapshots and restores last long enough to be interrupted.
func newWorkload(c *cluster) *workload {
	schema := []statement{
		{SQL: "CREATE TABLE kv (k TEXT PRIMARY KEY, v TEXT NOT NULL)"},
		{SQL: "CREATE TABLE ballast AS SELECT zeroblob(2000000) AS b"},
	}
	c.await("the schema", func() bool {
		return c.members[0].call("POST /execute", "schema", schema, new(outcome)) == nil
	})
	return &workload{cluster: c, began: time.Now()}
}

// run starts the clients, and returns a function that stops them.
func (w *workload) run() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for ctx.Err() == nil {
				w.perform(ctx, w.next(client))
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func keyName(n int) string { return fmt.Sprint("k", n) }

func (w *workload) next(client int) history.Op {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.issued++
	kinds := []history.Kind{history.Get, history.Get, history.Get, history.Append, history.Append, history.Put}
	op := history.Op{Client: client, Kind: kinds[rand.IntN(len(kinds))], Key: keyName(w.issued / opsPerKey)}
	if op.Kind != history.Get {
		op.Arg = fmt.Sprintf("%d;", w.issued)
	}
	return op
}

// perform tries an operation at random members. Even clients write with an idempotency key, and so repeat a write whose
// outcome is unknown. Odd clients leave it open.
func (w *workload) perform(ctx context.Context, op history.Op) {
	key := ""
	if op.Client%2 == 0 {
		key = op.Arg
	}
	for op.Call = time.Since(w.began); ctx.Err() == nil; time.Sleep(pollInterval) {
		err := send(w.members[rand.IntN(len(w.members))], key, &op)
		if err == nil {
			op.Open = false
			w.record(op)
			return
		}
		if r, ok := errors.AsType[*refusal](err); ok && r.status != http.StatusServiceUnavailable {
			w.t.Errorf("%s: %v", &op, err)
		}
		if op.Open = op.Open || op.Kind != history.Get && maybeApplied(err); op.Open && key == "" {
			break
		}
	}
	if op.Open {
		w.record(op)
	}
}

func maybeApplied(err error) bool {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.MaybeApplied
	}
	e, ok := errors.AsType[*net.OpError](err)
	return !ok || e.Op != "dial"
}

// send makes one attempt, and sets the result.
func send(m *member, key string, op *history.Op) error {
	var result table
	if op.Kind == history.Get {
		read := statement{SQL: "SELECT coalesce((SELECT v FROM kv WHERE k = ?), '')", Args: []any{op.Key}}
		if err := m.call("POST /query", "", read, &result); err != nil {
			return err
		}
	} else {
		write := statement{SQL: "REPLACE INTO kv VALUES (?, ?) RETURNING ''", Args: []any{op.Key, op.Arg}}
		if op.Kind == history.Append {
			write.SQL = "INSERT INTO kv VALUES (?, ?) ON CONFLICT DO UPDATE SET v = v || excluded.v RETURNING v"
		}
		var o outcome
		if err := m.call("POST /execute", key, []statement{write}, &o); err != nil {
			return err
		}
		result = o.Results[0]
	}
	return json.Unmarshal(result.Rows[0], &[]any{&op.Result})
}

func (w *workload) record(op history.Op) {
	w.mu.Lock()
	defer w.mu.Unlock()
	op.Return, op.Blind = time.Since(w.began), op.Kind == history.Put && !op.Open
	if w.ops = append(w.ops, op); !op.Open {
		w.answered++
	}
}

func (w *workload) completed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.answered
}

// progress waits for n more operations to complete.
func (w *workload) progress(n int) {
	w.t.Helper()
	goal := w.completed() + n
	w.await("the clients to make progress", func() bool { return w.completed() >= goal })
}

// must performs an operation at one member, until it is answered.
func (w *workload) must(m *member, key string, op history.Op) history.Op {
	w.t.Helper()
	op.Call = time.Since(w.began)
	w.await("an answer from "+m.name, func() bool { return send(m, key, &op) == nil })
	return op
}

// readAll reads every key at every member, which reveals the loss of a write that no client has read again.
func (w *workload) readAll() {
	for _, m := range w.members {
		for n := range w.issued/opsPerKey + 1 {
			w.record(w.must(m, "", history.Op{Kind: history.Get, Key: keyName(n)}))
		}
	}
}
