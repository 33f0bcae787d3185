package rig

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"sync"
	"time"
)

// TimelineFile lists the faults, procedures, starts and exits of a run.
const TimelineFile = "timeline.txt"

// A Recorder collects what happens in a run. It writes its files unbuffered, so that they survive a panic.
type Recorder struct {
	Dir string // of the run's files

	began    time.Time
	timeline io.Writer
	failed   chan struct{}

	mu       sync.Mutex
	reached  map[string]int
	failures []string
	patterns map[string]string // events, by the text of a log line that shows them
	waiver   string            // see WaiveIf
	held     []string          // failures that the waiver may still excuse
}

// NewRecorder returns a recorder that writes to an existing directory.
func NewRecorder(dir string) *Recorder {
	r := &Recorder{Dir: dir, began: time.Now(), failed: make(chan struct{}), reached: make(map[string]int),
		patterns: make(map[string]string)}
	r.timeline = r.File(TimelineFile)
	return r
}

// File opens a file of the run for appending. It stays open until the process exits.
func (r *Recorder) File(name string) io.Writer {
	f, err := os.OpenFile(filepath.Join(r.Dir, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		panic(err) // The run cannot report anything without its directory.
	}
	return f
}

func (r *Recorder) dumpGoroutines() {
	_ = pprof.Lookup("goroutine").WriteTo(r.File("goroutines.txt"), 1) // It is a diagnostic.
}

// TempDir returns a new directory of the operating system, for backups and other files outside a data directory.
func (r *Recorder) TempDir() string {
	parent := filepath.Join(r.Dir, "tmp")
	err := os.MkdirAll(parent, 0o700)
	if err == nil {
		parent, err = os.MkdirTemp(parent, "")
	}
	if err != nil {
		panic(err)
	}
	return parent
}

// Elapsed returns the virtual time since the start of the run.
func (r *Recorder) Elapsed() time.Duration { return time.Since(r.began) }

// Logf adds a line to the timeline.
func (r *Recorder) Logf(format string, args ...any) {
	fmt.Fprintf(r.timeline, "%s %s\n", time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// Reach counts a fault, a procedure or a rare path.
func (r *Recorder) Reach(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached[event]++
}

// Expect names events that a campaign must reach, in this run or in another.
func (r *Recorder) Expect(events ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, event := range events {
		r.reached[event] += 0
	}
}

// ReachOnLog counts an event whenever a member logs a line that contains text.
func (r *Recorder) ReachOnLog(event, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.patterns[text] = event
}

func (r *Recorder) scan(line []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for text, event := range r.patterns {
		if bytes.Contains(line, []byte(text)) {
			r.reached[event]++
		}
	}
}

// WaiveIf names an event that voids the mode's guarantees, and that may be reported long after its effects. Failf then
// lets the run continue, and its failures count only if the event is never reached. Call it before the run starts.
func (r *Recorder) WaiveIf(event string) { r.waiver = event }

// Waived reports whether the event of WaiveIf has been reached.
func (r *Recorder) Waived() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reached[r.waiver] > 0
}

// Failf records a violated guarantee. It is Abortf, unless WaiveIf was called.
func (r *Recorder) Failf(format string, args ...any) {
	if r.waiver == "" {
		r.Abortf(format, args...)
		return
	}
	r.Logf("FAILED, unless %q is reached: %s", r.waiver, fmt.Sprintf(format, args...))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = append(r.held, fmt.Sprintf(format, args...))
}

// Abortf records a failure that nothing excuses, which ends the run.
func (r *Recorder) Abortf(format string, args ...any) {
	r.Logf("FAILED: "+format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failures = append(r.failures, fmt.Sprintf(format, args...)); len(r.failures) == 1 {
		close(r.failed)
	}
}

// Failed is closed by the first call of Abortf.
func (r *Recorder) Failed() <-chan struct{} { return r.failed }

// Outcome returns the failures, and how often each event was reached.
func (r *Recorder) Outcome() (failures []string, reached map[string]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reached[r.waiver] == 0 {
		failures = r.held
	}
	return slices.Concat(failures, r.failures), maps.Clone(r.reached)
}
