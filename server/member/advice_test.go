package member

import (
	"net/http/httptest"
	"testing"

	"althing/internal/freeport"
	"althing/server/member/core"
)

// TestAdviceNamesARunningMember: the first member in the list may have moved, left or failed.
func TestAdviceNamesARunningMember(t *testing.T) {
	running, gone := httptest.NewServer(nil), "http://"+freeport.Addr(t)
	defer running.Close()
	if got := firstListening(new(core.Env), []string{gone, running.URL}); got != running.URL {
		t.Errorf("%s is recommended, and only %s listens", got, running.URL)
	}
	if got := firstListening(new(core.Env), []string{gone}); got != gone {
		t.Errorf("%q is recommended, and only %s is known", got, gone)
	}
}
