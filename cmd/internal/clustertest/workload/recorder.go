package workload

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/testfile"
)

// The files of a history, in the directory of the results.
const (
	JSONFile = "history.jsonl"
	EDNFile  = "history.edn"
)

// An Outcome is how an attempt ended.
type Outcome uint8

// The outcomes.
const (
	OK      Outcome = iota
	Refused         // a normal answer without an effect, such as a failed comparison
	Failed          // an error without an effect, such as a connection that was not established
	Unknown         // an error after which the operation may have taken effect
)

// Answered reports whether the system was available to the attempt.
func (o Outcome) Answered() bool { return o == OK || o == Refused }

// An Attempt is an operation of the workload, or a failure to connect. Final reads are not attempts.
type Attempt struct {
	Client       int
	Call, Return time.Duration
	Outcome      Outcome
	F            string // "" for a failure to connect
	Write        bool
	Error        string
}

// An event is a line of a history.
type event struct {
	Index   int           `json:"index"`
	Time    time.Duration `json:"time"`
	Process any           `json:"process"` // a number, or "nemesis"
	Type    string        `json:"type"`
	client.Op
	Node  string `json:"node,omitempty"`
	Error string `json:"error,omitempty"`
}

// A Recorder writes the history as it happens, and keeps the attempts.
type Recorder struct {
	Began time.Time // time zero of the history

	workload  string
	mu        sync.Mutex
	files     []*os.File
	json, edn *bufio.Writer
	events    int
	attempts  []Attempt
	counts    [Unknown + 1]int
}

// NewRecorder creates the files of a history in a directory.
func NewRecorder(dir, workload string) (*Recorder, error) {
	r := &Recorder{workload: workload}
	for _, name := range []string{JSONFile, EDNFile} {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		r.files = append(r.files, f)
	}
	r.json, r.edn = bufio.NewWriter(r.files[0]), bufio.NewWriter(r.files[1])
	return r, nil
}

// Now returns the time of the history.
func (r *Recorder) Now() time.Duration { return time.Since(r.Began) }

// Close completes the files, and returns the first error of any write.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.json.Flush(), r.edn.Flush(), r.files[0].Close(), r.files[1].Close())
}

// Mark records the start or the end of a fault.
func (r *Recorder) Mark(f, description string) {
	r.record(event{Process: "nemesis", Type: "info", Op: client.Op{F: f, Value: description}})
}

// record takes the time under the lock, so that the order of the lines is the order in time, as EDN requires.
func (r *Recorder) record(e event) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Index, e.Time = r.events, r.Now()
	r.events++
	_ = json.NewEncoder(r.json).Encode(&e) // The writer keeps its error for Close.
	fmt.Fprintln(r.edn, e.edn(r.workload == testfile.Register))
	return e.Time
}

func (r *Recorder) add(a Attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts = append(r.attempts, a)
	r.counts[a.Outcome]++
}

// Counts returns the number of attempts with each outcome.
func (r *Recorder) Counts() [Unknown + 1]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// Attempts returns all attempts, in the order of their ends.
func (r *Recorder) Attempts() []Attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.attempts)
}

// edn formats an event as Jepsen does. Registers have the pairs of key and value of jepsen.independent.
func (e *event) edn(keyed bool) string {
	process, value := fmt.Sprint(e.Process), e.Value
	if process == "nemesis" {
		process = ":nemesis"
	} else if keyed {
		value = []any{e.Key, value}
	}
	s := fmt.Sprintf("{:index %d, :time %d, :process %s, :type :%s, :f :%s, :value %s", e.Index, e.Time, process,
		e.Type,
		e.F, edn(value))
	if e.Error != "" {
		s += ", :error " + edn(e.Error)
	}
	return s + "}"
}

func edn(value any) string {
	var items []string
	switch v := value.(type) {
	case nil:
		return "nil"
	case client.Swap:
		return fmt.Sprintf("[%d %d]", v[0], v[1])
	case client.Transfer:
		return fmt.Sprintf("{:from %s, :to %s, :amount %d}", v.From, v.To, v.Amount)
	case client.Balances:
		for _, account := range slices.Sorted(maps.Keys(v)) {
			if slices.Contains(client.Accounts, account) {
				items = append(items, account+" "+edn(v[account]))
			} else {
				items = append(items, edn(account)+" "+edn(v[account]))
			}
		}
		return "{" + strings.Join(items, ", ") + "}"
	case []client.Action:
		for _, a := range v {
			items = append(items, fmt.Sprintf("[:%s %d %s]", a[0], a[1], edn(a[2])))
		}
	case []any:
		for _, item := range v {
			items = append(items, edn(item))
		}
	default:
		b, _ := json.Marshal(v) // Numbers and strings are the same in both formats.
		return string(b)
	}
	return "[" + strings.Join(items, " ") + "]"
}
