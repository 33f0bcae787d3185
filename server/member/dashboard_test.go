package member

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// shows waits until the page of a member says something.
func (s *seat) shows(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.metric+"/page/events", nil)
	must(t, err)
	r, err := http.DefaultClient.Do(q)
	must(t, err)
	defer r.Body.Close()
	last := r.Status
	lines := bufio.NewScanner(r.Body)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		if strings.Contains(lines.Text(), want) {
			return
		}
		if lines.Text() != "" {
			last = lines.Text()
		}
	}
	t.Fatalf("the page of %s never says %q, and last: %s", s.name, want, last)
}

// notes waits until a member remembers an event.
func (s *seat) notes(t *testing.T, want string) {
	t.Helper()
	eventually(t, "notes of "+s.name, func(context.Context) error {
		if got := s.get(t, "/page/member"); !strings.Contains(got, want) {
			return fmt.Errorf("%q is not in %s", want, got)
		}
		return nil
	})
}
