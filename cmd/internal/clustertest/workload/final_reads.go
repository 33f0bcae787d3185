package workload

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/client"
)

// An EndState says how the final reads went.
type EndState struct {
	Readers  int      // nodes whose client has read it
	Settled  bool     // They agree, and have for the test's Settle.
	Unread   []string // for each other node, the reason
	Refusing bool     // One of those is not down.
}

type digest [sha256.Size]byte

// Finish reads the end state through one client of each node, until the reads have agreed for the test's Settle. Only
// the last round enters the history, because each may be as large as all of it. Finish does not wait for the clients
// of nodes that are down.
func (c *Clients) Finish(ctx context.Context, down func(client int) bool, progress Progress) (EndState, error) {
	var agreed digest
	began, last := time.Now(), false
	for since, reported := began, began; ; {
		round := time.Now()
		s, seen, err := c.readRound(ctx, down, last)
		if err != nil || ctx.Err() != nil {
			return EndState{}, err
		}
		if len(seen) != 1 {
			agreed, since = digest{}, round
		} else if seen[0] != agreed {
			agreed, since = seen[0], round
		}
		s.Settled = len(seen) == 1 && round.Sub(since) >= c.test.Settle.Duration
		done := !s.Refusing && (s.Settled || s.Readers == 0) || time.Since(began) > c.test.Recovery.Duration
		if done && last {
			return s, nil
		}
		if last = done; !done {
			sleep(ctx, max(roundPause, c.test.Settle.Duration/3))
		}
		if time.Since(reported) > reportEvery {
			reported = time.Now()
			progress("waiting for the final reads of all clients to agree%s", strings.Join(append([]string{""},
				s.Unread...), "; "))
		}
	}
}

// readRound reads the end state once. It returns one digest if the clients that could read it agree.
func (c *Clients) readRound(ctx context.Context, down func(int) bool, record bool) (s EndState, seen []digest,
	_ error) {
	readers := min(len(c.workers), len(c.workers[0].config.Nodes))
	ops, digests, failures := c.generator.finalReads(), make([]digest, readers), make([]error, readers)
	c.each(func(w *worker) {
		if w.index < readers {
			digests[w.index], failures[w.index] = w.readAll(ctx, ops, record)
		}
	})
	for i, err := range failures {
		switch {
		case isFatal(err):
			return s, nil, err
		case err != nil:
			s.Unread = append(s.Unread, c.workers[i].config.Nodes[0].Name+": "+describe(err))
			s.Refusing = s.Refusing || !down(i)
		default:
			s.Readers, seen = s.Readers+1, append(seen, digests[i])
		}
	}
	return s, slices.Compact(seen), nil
}

// readAll executes the final reads, and returns a digest of their results. Without any, it only probes.
func (w *worker) readAll(ctx context.Context, ops []client.Op, record bool) (d digest, err error) {
	if len(ops) == 0 {
		return digest{1}, w.try(ctx, w.generator.probe())
	}
	if err := w.connect(ctx); err != nil {
		return d, err
	}
	sum := sha256.New()
	for _, op := range ops {
		var result any
		if record {
			result, _, err = w.record(ctx, op, w.patience())
		} else {
			result, _, err = w.do(ctx, op, w.patience())
		}
		if err != nil {
			return d, err
		}
		items := []string{edn(result)}
		if elements, isSet := result.([]any); isSet {
			items = nil
			for _, e := range elements {
				items = append(items, edn(e))
			}
			slices.Sort(items)
		}
		fmt.Fprintln(sum, items)
	}
	return digest(sum.Sum(nil)), nil
}
