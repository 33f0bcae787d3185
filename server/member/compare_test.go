package member

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
)

// TestCompareAtStart: a member whose store has another value than the others does not start, and names the
// command that replaces it.
func TestCompareAtStart(t *testing.T) {
	seats, founders, members := make(map[string]*seat), make(map[string][]string), make(map[string]*Member)
	for _, n := range []string{"a", "b", "c"} {
		seats[n] = newSeat(t, n)
		founders[n] = seats[n].peerURLs()
	}
	for n, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Founders, c.CompareAtStart = founders, true })
		must(t, err)
		members[n] = m
	}
	put := func(n, key, value string) {
		client := seats[n].dial(t, nil)
		eventually(t, "put", func(ctx context.Context) error { _, err := client.Put(ctx, key, value); return err })
	}
	put("a", "a", "1")
	var odd, other string
	unnamed := func(m kv.Member) bool { return m.Name == "" } // until it has published its name
	eventually(t, "a leader and two with the same", func(context.Context) error {
		for n, m := range members {
			switch st, _ := m.Status(); {
			case st.Leader == 0 || slices.ContainsFunc(m.current().host.Store.Members(), unnamed) ||
				m.current().host.Store.State().Index != members["a"].current().host.Store.State().Index:
				return errors.New("not yet")
			case st.Leader == m.current().host.Self.Replica():
				other = n
			default:
				odd = n
			}
		}
		return nil
	})
	must(t, members[odd].Close())
	put(other, "k", "right")
	store, err := kv.Open(kv.Options{Dir: filepath.Join(seats[odd].dir, storeDir)})
	must(t, err)
	at := store.State()
	wrong := process.Request{Cmd: kv.Encode(&kv.Put{Key: []byte("k"), Value: []byte("wrong")})}
	store.Apply([]process.Entry{{Index: at.Index + 1, Epoch: at.Epoch, Req: wrong}}, func(int, any) {})
	_, err = store.Sync()
	must(t, errors.Join(err, store.Close()))
	_, err = seats[odd].start(t, func(c *Config) { c.CompareAtStart = true })
	if !errors.Is(err, etcd.ErrDiffers) || !strings.Contains(err.Error(), "althing member replace "+odd) {
		t.Errorf("a member with other data starts, or does not say what to do: %v", err)
	}
}
