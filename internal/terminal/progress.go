package terminal

import (
	"fmt"
	"io"
	"time"
)

const (
	// progressAfter is how long a command runs before it shows progress.
	progressAfter = time.Second
	// redrawEvery is the time between two updates on a terminal, and lineEvery between two lines elsewhere.
	redrawEvery, lineEvery = 200 * time.Millisecond, 5 * time.Second
)

// A Progress shows how far a long command is: as a bar on a terminal, and otherwise as a line now and then.
type Progress struct {
	to          io.Writer
	interactive bool
	now         func() time.Time
	next        time.Time
	drawn       bool // the terminal's last line has a bar
}

// Progress returns one that writes to Err. A command that ends within a second shows nothing.
func (o *Output) Progress() *Progress {
	return &Progress{to: o.Err, interactive: Interactive(o.Err), now: time.Now, next: time.Now().Add(progressAfter)}
}

// Report says how much of a task is done. It is cheap enough to call very often.
func (p *Progress) Report(task string, done, total int64) {
	now := p.now()
	if total <= 0 || now.Before(p.next) {
		return
	}
	percent := int(100 * float64(min(done, total)) / float64(total))
	if p.interactive {
		p.next, p.drawn = now.Add(redrawEvery), true
		fmt.Fprintf(p.to, "\r%s %3d%% %s\x1b[K", Bar(percent, 100), percent, task)
		return
	}
	p.next = now.Add(lineEvery)
	fmt.Fprintf(p.to, "%s: %d%%\n", task, percent)
}

// End erases the bar. It must precede any other output.
func (p *Progress) End() {
	if p.drawn {
		p.drawn = false
		fmt.Fprint(p.to, "\r\x1b[K")
	}
}
