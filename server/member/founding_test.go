package member

import (
	"context"
	"testing"
)

// A member takes part just before it records its first start. If it stops in between, its store may have applied
// entries, and its peers know its data.
func TestInterruptedFirstStartOfUnboundRestore(t *testing.T) {
	file, _ := save(t)
	seats, founders := []*seat{newSeat(t, "a"), newSeat(t, "b")}, make(map[string][]string)
	for _, s := range seats {
		founders[s.name] = s.peerURLs()
		r := Restoration{File: file, Dir: s.dir, Name: "default", DefaultName: true, DefaultFounders: true,
			Founders: map[string][]string{"default": {"http://localhost:2380"}}}
		_, err := r.Run()
		must(t, err)
	}
	start := func(s *seat) *Member {
		m, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
		return m
	}
	put := func() {
		client := seats[1].dial(t, nil)
		eventually(t, "write", func(ctx context.Context) error {
			_, err := client.Put(ctx, "new", "x")
			return err
		})
	}
	start(seats[0])
	m := start(seats[1])
	put()
	must(t, m.Close())
	id := m.current().host.Self.Identity()
	id.Started = false
	must(t, id.Save(osDir(seats[1].dir)))
	if again := start(seats[1]); again.current().host.Self.Identity().Incarnation != id.Incarnation {
		t.Fatal("its peer would take it for a member that has lost its data")
	}
	put()
}
