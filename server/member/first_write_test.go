package member

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
)

// The Dynamo store needs no leader, so it could acknowledge a write before the election that lets members publish.
func TestFirstWriteMeansListed(t *testing.T) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b")}
	founders := map[string][]string{"a": seats[0].peerURLs(), "b": seats[1].peerURLs()}
	var last *Member
	began := time.Now()
	for i, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Protocol, c.Founders = dynamo.Protocol, founders })
		must(t, err)
		if quorum, all := m.Reaches(); i == 0 && (quorum || all || !m.Founds()) {
			t.Errorf("the first of two founders: quorum %v, all %v, founds %v", quorum, all, m.Founds())
		}
		last = m
	}
	eventually(t, "write", func(context.Context) error {
		r, err := http.Post("http://"+seats[1].client+"/buckets/b/keys/k", "text/plain", strings.NewReader("v"))
		if err != nil {
			return err
		}
		defer r.Body.Close()
		if r.StatusCode != http.StatusNoContent {
			return errors.New(r.Status)
		}
		return nil
	})
	const listingGrace = 10 * time.Second // After this time, the member serves in any case.
	if time.Since(began) < listingGrace {
		requireListed(t, last, "a write")
	}
}
