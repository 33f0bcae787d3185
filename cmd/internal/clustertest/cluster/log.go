package cluster

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"althing/internal/printable"
)

const (
	// maxLogBytes bounds a log, because a node that loops on an error can fill a disk.
	maxLogBytes = 256 << 20
	// maxLineBytes bounds a line; longer ones are split.
	maxLineBytes = 16 << 10
	// endingLines is the length of the ending that an error shows.
	endingLines = 20
	// stampLayout is the time of arrival at the start of each line.
	stampLayout = "2006-01-02T15:04:05.000Z07:00"
)

// A Log is a file that gets the output of a node or an adapter, with the time of each line.
type Log struct {
	mu      sync.Mutex
	file    *os.File
	partial []byte
	written int
	last    []string
}

// CreateLog creates or truncates a log.
func CreateLog(path string) (*Log, error) {
	f, err := os.Create(path)
	return &Log{file: f}, err
}

// Write never fails: a full disk must not block or kill a node.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for piece := range bytes.Lines(b) {
		l.partial = append(l.partial, piece...)
		if bytes.HasSuffix(piece, []byte("\n")) || len(l.partial) >= maxLineBytes {
			l.flush()
		}
	}
	return len(b), nil
}

func (l *Log) flush() {
	if len(l.partial) == 0 {
		return
	}
	line := strings.TrimRight(string(l.partial), "\r\n")
	l.partial = l.partial[:0]
	l.last = append(l.last[max(len(l.last)+1-endingLines, 0):], line)
	l.append(line)
}

func (l *Log) append(line string) {
	if l.written >= maxLogBytes {
		return
	}
	if l.written += len(stampLayout) + len(line); l.written >= maxLogBytes {
		line = fmt.Sprintf("[althing] the log has reached %d MiB: the rest is discarded", maxLogBytes>>20)
	}
	fmt.Fprintln(l.file, time.Now().Format(stampLayout), line)
}

// Note adds a line about what was done to the node.
func (l *Log) Note(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	l.append("[althing] " + text)
}

// Ending describes the last lines, for an error.
func (l *Log) Ending() string {
	time.Sleep(pollInterval) // The output of a process that has just ended may still be in its pipe.
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.flush(); len(l.last) == 0 {
		return l.file.Name() + " has no output"
	}
	text := "the end of " + l.file.Name() + ":"
	for _, line := range l.last {
		text += fmt.Sprintf("\n  %.400s", printable.String(strings.ReplaceAll(line, "\t", " ")))
	}
	return text
}

// Close writes the last line, and closes the file.
func (l *Log) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	l.file.Close()
}

// ReadLog calls visit with each line of a log, and the time of its arrival.
func ReadLog(path string, visit func(at time.Time, line string)) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		stamp, line, _ := strings.Cut(lines.Text(), " ")
		if at, err := time.Parse(stampLayout, stamp); err == nil {
			visit(at, line)
		}
	}
	return lines.Err()
}
