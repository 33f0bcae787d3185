package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"althing/protocol/pnyx"
)

// fakeMember returns a client of a member that answers each request with the same status and body.
func fakeMember(t *testing.T, status int, body string) *Client {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return &Client{URL: s.URL}
}

func TestSubmit(t *testing.T) {
	for _, c := range []struct {
		status        int
		body, outcome string
		err           string
		rejected      bool
	}{
		{http.StatusOK, `{"id": "1.1", "outcome": "done"}`, "done", "", false},
		{http.StatusConflict, `{"outcome": "refused", "text": "no\u001b"}`, "refused",
			"the transaction is refused: no", false},
		{http.StatusBadRequest, "bad\x1b operation\n", "", "bad operation", true},
		{http.StatusUnauthorized, "log in", "", ErrLoginRequired.Error(), true},
	} {
		a, err := fakeMember(t, c.status, c.body).Submit(t.Context(), "set a b")
		text := ""
		if err != nil {
			text = err.Error()
		}
		if a.Outcome != c.outcome || text != c.err || errors.As(err, new(RequestError)) != c.rejected {
			t.Errorf("%q: outcome %q, error %#v", c.body, a.Outcome, err)
		}
	}
}

// With the members' keys, the word of one member is not enough for a write or for a read.
func TestUnprovedAnswersFail(t *testing.T) {
	c := fakeMember(t, http.StatusOK, `{"id": "1.1", "outcome": "done", "key": "a", "value": "b", "version": 1}`)
	if item, err := c.Get(t.Context(), "a"); err != nil || string(item.Value) != "b" {
		t.Errorf("Get without keys: %+v, %v", item, err)
	}
	c.MemberKeys = map[string]PublicKey{"n1": {}}
	if _, err := c.Submit(t.Context(), "set a b"); err == nil || !strings.Contains(err.Error(), "has not proved it") {
		t.Errorf("Submit: %v", err)
	}
	if _, err := c.Get(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), "no quorum has confirmed") {
		t.Errorf("Get: %v", err)
	}
}

func TestWaitReturnsLatestAnswerWhenCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 2 {
			cancel()
		}
		fmt.Fprint(w, `{"id": "1.1", "outcome": "open"}`)
	}))
	defer s.Close()
	if a, err := (&Client{URL: s.URL}).Wait(ctx, "1.1"); a.Outcome != "open" || !errors.Is(err, context.Canceled) {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestConfigurationWithKeysInAName(t *testing.T) {
	c := fakeMember(t, http.StatusOK, `{"members": [{"name": "a=K1,n4"}]}`)
	if _, err := c.Configuration(t.Context()); err == nil || !strings.Contains(err.Error(), "equals signs") {
		t.Error(err)
	}
}

// The longest history fits in base64, and an answer that is too long is not taken for a malformed one.
func TestResponseLimits(t *testing.T) {
	for _, path := range []string{historyPath, "/tx/1.1/receipt"} {
		if limit := limitOf(path); limit <= pnyx.MaxChainBytes/3*4 {
			t.Errorf("%s is limited to %d bytes", path, limit)
		}
	}
	c := fakeMember(t, http.StatusOK, strings.Repeat(" ", maxResponseBytes+1))
	if _, err := c.Troubled(t.Context()); err == nil || !strings.Contains(err.Error(), "is longer than") {
		t.Error(err)
	}
}
