package terminal

import (
	"strings"
	"testing"
	"time"
)

func TestProgress(t *testing.T) {
	for interactive, want := range map[bool]string{
		false: "reading: 50%\n",
		true:  "\r" + Bar(1, 2) + "  50% reading\x1b[K\r\x1b[K",
	} {
		var text strings.Builder
		var now time.Time
		p := &Progress{to: &text, interactive: interactive, now: func() time.Time { return now },
			next: now.Add(progressAfter)}
		p.Report("too early", 1, 10)
		now = now.Add(progressAfter)
		p.Report("nothing to do", 0, 0)
		p.Report("reading", 5, 10)
		p.Report("too soon after that", 6, 10)
		if p.End(); text.String() != want {
			t.Errorf("got %q, want %q", text.String(), want)
		}
	}
}
