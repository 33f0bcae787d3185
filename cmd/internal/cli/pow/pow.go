// Package pow implements the commands for proof-of-work chains: "check headers", "check timestamp", and the attack and
// propagation simulations of "sim".
package pow

import (
	"fmt"
	"io"
	"os"
	"time"

	"althing/internal/terminal"
)

// open returns a file and its size; - is standard input. The size is 0 if it is not known.
func open(name string) (f *os.File, size int64, err error) {
	if name == "-" {
		return os.Stdin, 0, nil
	}
	if f, err = os.Open(name); err != nil {
		return nil, 0, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		size = info.Size()
	}
	return f, size, nil
}

// A meter shows on a terminal how far a file has been read.
type meter struct {
	io.Reader
	to         io.Writer // nil if nobody looks
	done, size int64
	said       time.Time
}

func newMeter(r io.Reader, size int64, to *terminal.Output) *meter {
	m := &meter{Reader: r, size: size, said: time.Now()}
	if terminal.Interactive(to.Err) {
		m.to = to.Err
	}
	return m
}

// Read reads on, and shows the progress ten times a second.
func (m *meter) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	m.done += int64(n)
	if m.to != nil && time.Since(m.said) > 100*time.Millisecond {
		m.said = time.Now()
		if m.size > 0 {
			fmt.Fprintf(m.to, "\r%d%% of %d MB ", 100*m.done/m.size, m.size>>20)
		} else {
			fmt.Fprintf(m.to, "\r%d MB ", m.done>>20)
		}
	}
	return n, err
}

// end removes the progress from the terminal.
func (m *meter) end() {
	if m.to != nil {
		fmt.Fprint(m.to, "\r                    \r")
	}
}
