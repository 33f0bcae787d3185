package oraclenode

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"althing/oracle"
	"althing/process"
	"althing/protocol/ocr"
	"althing/server/oraclenode/client"
)

// A deviationTracker counts how each operator has deviated since this one started.
type deviationTracker struct {
	o   *operator
	log *rateLimitedLog

	mu    sync.Mutex
	cases map[charge]tally
}

// A charge has a feed only if it is one of the configuration, so a Byzantine operator cannot make up new ones.
type charge struct {
	by   process.ID
	kind ocr.DeviationKind
	feed string
}

type tally struct {
	times uint64
	last  ocr.Deviation
}

func newDeviationTracker(o *operator) *deviationTracker {
	return &deviationTracker{o: o, log: newRateLimitedLog(o.Log), cases: map[charge]tally{}}
}

// note is called by the loop of the process.
func (s *deviationTracker) note(d *ocr.Deviation) {
	c, name := charge{d.By, d.Kind, d.Agreed.Feed}, s.o.name(d.By)
	s.mu.Lock()
	t := tally{s.cases[c].times + 1, *d}
	s.cases[c] = t
	s.mu.Unlock()
	s.o.metrics.deviations.WithLabelValues(name, string(d.Kind)).Inc()
	message := "an operator deviates"
	if d.Kind.Lie() {
		message = "an operator lies"
	}
	s.log.warn(string(d.Kind)+" "+name, message, "operator", name, "round", d.Round, "how", s.how(d))
	if d.Proof != nil && t.times == 1 {
		s.keep(d)
	}
}

func (s *deviationTracker) how(d *ocr.Deviation) string {
	if d.Leader != 0 {
		return d.String() + ", " + s.o.name(d.Leader)
	}
	return d.String()
}

// keep writes a proof to a file.
func (s *deviationTracker) keep(d *ocr.Deviation) {
	file := filepath.Join(s.o.Dir, "evidence", fmt.Sprintf("operator-%d-round-%d.json", d.By, d.Round))
	text, err := json.MarshalIndent(s.proof(d.Proof), "", "  ")
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, text, 0o644)); err != nil {
		s.o.Log.Error("could not save the equivocation evidence; /v1/deviations has it until the next start",
			"error", err)
		return
	}
	s.o.Log.Warn("saved the equivocation evidence; althing oracle verify checks it",
		"operator", s.o.name(d.By), "file", file)
}

func (s *deviationTracker) proof(c *ocr.Conflict) *oracle.Conflict {
	if c == nil {
		return nil
	}
	return &oracle.Conflict{Format: oracle.Format, Network: s.o.network.ID(), Operator: int(c.First.By),
		Heads: [2]oracle.Head{c.First.Head, c.Second.Head}, Signatures: [2][]byte{c.First.Sig, c.Second.Sig}}
}

// list returns all deviations, by operator, kind and feed.
func (s *deviationTracker) list() []client.Deviation {
	s.mu.Lock()
	tallies := make([]tally, 0, len(s.cases))
	for _, t := range s.cases {
		tallies = append(tallies, t)
	}
	s.mu.Unlock()
	all := make([]client.Deviation, len(tallies))
	for i, t := range tallies {
		d := &t.last
		all[i] = client.Deviation{Operator: s.o.name(d.By), Kind: string(d.Kind), Lie: d.Kind.Lie(),
			Feed: d.Agreed.Feed, Times: t.times, LastRound: d.Round, How: s.how(d), Proof: s.proof(d.Proof)}
	}
	slices.SortFunc(all, func(a, b client.Deviation) int {
		return cmp.Or(cmp.Compare(a.Operator, b.Operator), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Feed, b.Feed))
	})
	return all
}
