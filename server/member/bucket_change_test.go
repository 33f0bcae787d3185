package member

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/server/objects"
)

// riak sends a request to the Riak API, and returns the status and the body.
func (s *seat) riak(t *testing.T, method, path, body string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.client+path, strings.NewReader(body))
	must(t, err)
	r.Header.Set("Content-Type", "text/plain")
	a, err := http.DefaultClient.Do(r)
	must(t, err)
	defer func() { _ = a.Body.Close() }()
	text, err := io.ReadAll(a.Body)
	must(t, err)
	return a.Status[:3] + " " + strings.TrimSpace(string(text))
}

// awaitRiak repeats a request until its response contains want.
func (s *seat) awaitRiak(t *testing.T, method, path, body, want string) {
	t.Helper()
	eventually(t, method+" "+path, func(context.Context) error {
		if got := s.riak(t, method, path, body); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// TestBucketChange: no member acknowledges a write under properties that have been, or are being, replaced.
func TestBucketChange(t *testing.T) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}
	members := foundDynamo(t, seats)
	a, host := seats[0], members[0].current().host
	const twoCopies = `{"props":{"n_val":2}}`
	a.awaitRiak(t, "PUT", "/buckets/agreed/props", twoCopies, "204")
	seats[2].awaitRiak(t, "PUT", "/buckets/agreed/keys/k", "milk", "204")
	a.awaitRiak(t, "GET", "/buckets/agreed/keys/k", "", "200 milk")

	// The instances of an application configure their bucket as they start.
	var instances sync.WaitGroup
	for _, s := range seats {
		instances.Go(func() {
			for _, props := range []string{twoCopies, `{"props":{"r":1}}`} {
				if got := s.riak(t, "PUT", "/buckets/raced/props", props); got != "204 " {
					t.Errorf("%s at %s: %s", props, s.name, got)
				}
			}
		})
	}
	instances.Wait()

	// The member that has set up this fence has failed.
	_, err := a.dial(t, nil).Put(t.Context(), "/althing/buckets/default/fenced",
		`{"Copies":3,"Changing":true,"Default":true}`)
	must(t, err)
	if got := a.riak(t, "PUT", "/buckets/fenced/keys/k", "tea"); !strings.HasPrefix(got, "503") {
		t.Errorf("a write to a fenced bucket: %s", got)
	}
	leader := objects.NewAgreed(host.Group, host.Store, new(objects.Local))
	must(t, leader.LiftAbandonedFences(t.Context(), time.Hour))
	if got := a.riak(t, "GET", "/buckets/fenced/keys/k", ""); !strings.HasPrefix(got, "503") {
		t.Errorf("a new fence was lifted: %s", got)
	}
	must(t, leader.LiftAbandonedFences(t.Context(), 2*time.Hour))
	a.awaitRiak(t, "PUT", "/buckets/fenced/keys/k", "tea", "204")

	// Once a change of the settings is acknowledged, every member has it.
	const plusOn, plusOff = `{"plus_as_space":true}`, `{"plus_as_space":false}`
	a.awaitRiak(t, "PUT", "/buckets/agreed/keys/a%20b", "space", "204")
	a.awaitRiak(t, "PUT", "/settings", plusOn, "204")
	for _, s := range seats {
		if got := s.riak(t, "GET", "/settings", ""); got != "200 "+plusOn {
			t.Errorf("the settings at %s: %s", s.name, got)
		}
	}
	seats[1].awaitRiak(t, "GET", "/buckets/agreed/keys/a+b", "", "200 space")

	must(t, members[2].Close())
	a.awaitRiak(t, "PUT", "/settings", plusOff, "confirm the settings, and these did not: c;")
	a.awaitRiak(t, "GET", "/settings", "", plusOn)
	a.awaitRiak(t, "PUT", "/buckets/missed/props", `{"props":{"ttl":60}}`, "204")
	a.awaitRiak(t, "PUT", "/buckets/missed/props", `{"props":{"r":1}}`, "204")
	a.awaitRiak(t, "PUT", "/buckets/missed/props", twoCopies, "these did not: c;")
	a.awaitRiak(t, "PUT", "/buckets/missed/keys/k", "jam", "204")

	must(t, members[1].Close())
	if got := a.riak(t, "PUT", "/buckets/missed/props", `{"props":{"r":2}}`); !strings.HasPrefix(got, "503") {
		t.Errorf("a change without a majority: %s", got)
	}
}
