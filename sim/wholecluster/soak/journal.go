package soak

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// A Journal lists the seeds that a binary has passed, one JSON object a line, so that a campaign can be resumed. A nil
// Journal knows and records nothing.
type Journal struct {
	file   *os.File
	passed map[job]Outcome
}

type job struct {
	row  string
	seed uint64
}

// OpenJournal opens the journal of a binary in a directory. Each build has its own, because a result says nothing
// about other code.
func OpenJournal(dir, binary string) (*Journal, error) {
	code, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(dir, fmt.Sprintf("passed-%.6x.jsonl", sha256.Sum256(code)))
	j := &Journal{passed: make(map[job]Outcome)}
	if j.file, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return nil, err
	}
	text, err := io.ReadAll(j.file)
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}
	for line := range bytes.Lines(text) {
		var o Outcome
		if json.Unmarshal(line, &o) == nil && len(o.Failures) == 0 { // The seed of a torn line runs again.
			j.passed[job{o.Row, o.Seed}] = o
		}
	}
	return j, nil
}

// Passed returns the outcome of a seed that had passed before the journal was opened.
func (j *Journal) Passed(row string, seed uint64) (Outcome, bool) {
	if j == nil {
		return Outcome{}, false
	}
	o, ok := j.passed[job{row, seed}]
	return o, ok
}

// Add records a seed that has passed.
func (j *Journal) Add(o Outcome) error {
	if j == nil {
		return nil
	}
	return json.NewEncoder(j.file).Encode(o)
}

// Close closes the file.
func (j *Journal) Close() error { return j.file.Close() }
