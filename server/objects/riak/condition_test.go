package riak

import (
	"net/http"
	"testing"
	"time"

	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// stoppedClock is a store whose member always reads the same time.
type stoppedClock struct {
	objects.Store
	now time.Time
}

func (s stoppedClock) Now() time.Time { return s.now }

// TestFutureDates: neither a value nor a client with a date from the future gets 304 for a changed value.
func TestFutureDates(t *testing.T) {
	const path = "/buckets/b/keys/k"
	now := time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC) // a year behind the cluster
	s := serve(t, Options{Store: stoppedClock{objectstest.New(3).Node(1), now}})
	s.want(204, "", "PUT", path, "1")
	shown := s.do("GET", path, "").Header.Get("Last-Modified")
	if shown != now.Format(http.TimeFormat) {
		t.Errorf("Last-Modified: %s", shown)
	}
	s.want(200, "1", "GET", path, "", "If-Modified-Since: "+shown)
	s.want(200, "1", "GET", path, "", "If-Modified-Since: "+now.AddDate(2, 0, 0).Format(http.TimeFormat))
}
