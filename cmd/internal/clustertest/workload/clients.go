package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/testfile"
	"althing/internal/printable"
)

// retryPause follows an error, so that a refused connection does not spin.
const retryPause = 100 * time.Millisecond

// Clients are the concurrent clients of a test.
type Clients struct {
	test      *testfile.Test
	recorder  *Recorder
	generator *generator
	workers   []*worker
	connected atomic.Bool
}

// A worker is one client. It has one operation at a time.
type worker struct {
	*Clients
	index   int
	process int // In a history, a process is one session. After an error, the client continues as a new one.
	config  *client.Config
	open    Opener
	conn    client.Conn // nil after an error
	token   any         // of the lock that it holds
}

// An Opener connects a client, like client.Open.
type Opener func(context.Context, *client.Config) (client.Conn, error)

// New returns a client for each configuration.
func New(t *testfile.Test, configs []*client.Config, open Opener, r *Recorder) *Clients {
	c := &Clients{test: t, recorder: r, generator: newGenerator(t.Workload)}
	for i, config := range configs {
		c.workers = append(c.workers, &worker{Clients: c, index: i, process: i, config: config, open: open})
	}
	return c
}

// each calls f for all workers concurrently.
func (c *Clients) each(f func(*worker)) {
	var all sync.WaitGroup
	for _, w := range c.workers {
		all.Go(func() { f(w) })
	}
	all.Wait()
}

// Close disconnects all clients.
func (c *Clients) Close() { c.each((*worker).disconnect) }

// Homes returns the node of each client. Process p of the history is client p modulo their number.
func (c *Clients) Homes() (nodes []string) {
	for _, w := range c.workers {
		nodes = append(nodes, w.config.Nodes[0].Name)
	}
	return nodes
}

// Connected reports whether any client has ever been connected.
func (c *Clients) Connected() bool { return c.connected.Load() }

// Clean deletes the data of the test, through the first client that can.
func (c *Clients) Clean(ctx context.Context) (err error) {
	for _, w := range c.workers {
		if err = w.connect(ctx); err == nil {
			if err = w.conn.(client.Cleaner).Clean(ctx); err == nil {
				break
			}
		}
	}
	return err
}

// Run executes operations until ctx ends. Those in progress then finish. It returns early with a client.Fatal error.
func (c *Clients) Run(ctx context.Context) error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	c.each(func(w *worker) {
		if err := w.run(ctx); err != nil {
			abort(err)
		}
	})
	if isFatal(context.Cause(ctx)) {
		return context.Cause(ctx)
	}
	return nil
}

func isFatal(err error) bool {
	_, fatal := errors.AsType[client.Fatal](err)
	return fatal
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func (w *worker) run(ctx context.Context) error {
	r := rand.New(rand.NewPCG(w.test.Seed, uint64(w.index)+1))
	mean := float64(time.Second) * float64(len(w.workers)) / float64(*w.test.Workload.Rate)
	// Every second client of a node only reads, so that reads continue while the node blocks writes.
	reader := w.index/len(w.config.Nodes)%2 == 1
	for next := time.Now(); sleep(ctx, time.Until(next)); {
		next = time.Now().Add(time.Duration(r.ExpFloat64() * mean))
		a := Attempt{Client: w.index, Call: w.recorder.Now(), Outcome: Failed}
		err := w.connect(ctx)
		if err != nil && ctx.Err() != nil {
			break
		}
		if a.Return = w.recorder.Now(); err == nil {
			op := w.generator.next(r, reader, w.token)
			var result any
			result, a, err = w.record(context.WithoutCancel(ctx), op, w.config.Timeout.Duration)
			if w.token = nil; op.F == "acquire" && err == nil {
				w.token = result
			}
		}
		if !a.Outcome.Answered() {
			a.Error, next = describe(err), time.Now().Add(retryPause)
		}
		if w.recorder.add(a); isFatal(err) {
			return err
		}
	}
	return nil
}

func (w *worker) connect(ctx context.Context) error {
	if w.conn != nil {
		return nil
	}
	conn, err := w.open(ctx, w.config)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	w.conn = conn
	w.connected.Store(true)
	return nil
}

func (w *worker) disconnect() {
	if w.conn != nil {
		w.conn.Close()
		w.conn, w.process = nil, w.process+len(w.workers)
	}
}

// do executes an operation on the open connection, and closes that after an error.
func (w *worker) do(ctx context.Context, op client.Op, timeout time.Duration) (any, Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := w.conn.Do(ctx, op)
	switch _, failed := errors.AsType[client.Failure](err); {
	case err == nil:
		return result, OK, nil
	case errors.Is(err, client.ErrRefused):
		return nil, Refused, err
	case failed:
		w.disconnect()
		return nil, Failed, err
	}
	if w.disconnect(); ctx.Err() != nil && !isFatal(err) {
		err = errors.New("timeout")
	}
	return nil, Unknown, err
}

// record is do, with the invocation and the completion in the history.
func (w *worker) record(ctx context.Context, op client.Op, timeout time.Duration) (result any, a Attempt, err error) {
	e := event{Process: w.process, Type: "invoke", Op: op, Node: w.config.Nodes[0].Name}
	a = Attempt{Client: w.index, F: op.F, Write: writes(op), Call: w.recorder.record(e)}
	result, a.Outcome, err = w.do(ctx, op, timeout)
	e.Type = [...]string{OK: "ok", Refused: "fail", Failed: "fail", Unknown: "info"}[a.Outcome]
	if a.Outcome == OK && (op.F == "read" || op.F == "txn" || op.F == "acquire") {
		e.Value = result
	}
	if !a.Outcome.Answered() {
		e.Error = describe(err)
	}
	a.Return = w.recorder.record(e)
	return result, a, err
}

// describe returns an error as one short line.
func describe(err error) string {
	return fmt.Sprintf("%.300s", printable.String(strings.Join(strings.Fields(err.Error()), " ")))
}
