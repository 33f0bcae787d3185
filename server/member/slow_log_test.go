package member

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestSlowLog(t *testing.T) {
	var b bytes.Buffer
	log, now := slog.New(slog.NewTextHandler(&b, nil)), time.Unix(1, 0)
	s := &slowLog{threshold: time.Second, exempt: map[string]bool{"/Watch": true}}
	s.ended(log, "/Put", time.Second-1, now)
	s.ended(log, "/Watch", time.Hour, now)
	if b.Len() > 0 {
		t.Errorf("logged %s", &b)
	}
	for range 3 {
		s.ended(log, "/Put", time.Second, now)
	}
	s.ended(log, "/Range", 2*time.Second, now.Add(slowInterval))
	text := b.String()
	if strings.Count(text, "\n") != 2 || !strings.Contains(text, "method=/Put took=1s") ||
		!strings.Contains(text, `method=/Range took=2s "more since the last line"=2`) {
		t.Errorf("logged %s", text)
	}
}
