package member

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"althing/server/kv"
)

// requireListed fails unless the member's own list shows it as started.
func requireListed(t *testing.T, m *Member, after string) {
	t.Helper()
	all := m.current().host.Store.Members()
	if !slices.ContainsFunc(all, func(r kv.Member) bool { return r.Name == m.Name() && len(r.ClientURLs) > 0 }) {
		t.Errorf("%s is not listed as started after %s: %+v", m.Name(), after, all)
	}
}

// Scripts look a member up by name as soon as it reports that it is ready, by any of these signals.
func TestReadyMeansListed(t *testing.T) {
	probe := func(path string) func(*seat, *Member) {
		return func(s *seat, _ *Member) {
			eventually(t, path, func(context.Context) error {
				if got := s.get(t, path); !strings.HasPrefix(got, "200") {
					return errors.New(got)
				}
				return nil
			})
		}
	}
	for signal, await := range map[string]func(*seat, *Member){
		"/health": probe("/health"),
		"/readyz": probe("/readyz?exclude=non_learner"),
		"AwaitListed": func(_ *seat, m *Member) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			if !m.AwaitListed(ctx) {
				t.Fatalf("%s is never listed", m.Name())
			}
		},
	} {
		a, b := newSeat(t, "a"), newSeat(t, "b")
		founder, err := a.start(t, func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} })
		must(t, err)
		await(a, founder)
		requireListed(t, founder, signal)
		_, err = a.dial(t, nil).MemberAddAsLearner(t.Context(), b.peerURLs())
		must(t, err)
		joiner, err := b.start(t, func(c *Config) { c.Join = []string{"http://" + a.client} })
		must(t, err)
		await(b, joiner)
		requireListed(t, joiner, signal)
	}
}
