package dynamo

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/process"
	"althing/world"
)

// A cluster is a World whose messages arrive and whose disks write whenever a client waits.
type cluster struct {
	t   *testing.T
	w   *world.World
	seq uint64
}

func newCluster(t *testing.T, nodes int) *cluster {
	return clusterOf(t, world.Config{Replicas: nodes, Wire: true})
}

func clusterOf(t *testing.T, config world.Config) *cluster { return clusterWith(t, Protocol, config) }

func clusterWith(t *testing.T, p process.Protocol, config world.Config) *cluster {
	c := &cluster{t: t, w: world.New(p, config)}
	for id := 1; id <= config.Replicas; id++ {
		c.do(c.w.Restart(process.ID(id)))
	}
	c.still()
	return c
}

// do fails the test if an event was a violation, or was not possible.
func (c *cluster) do(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// still lets disks and messages move until nothing does.
func (c *cluster) still() {
	c.t.Helper()
	for moved := true; moved; {
		moved = false
		for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
			for c.w.Up(id) && c.w.Fetching(id) > 0 {
				moved = true
				c.do(c.w.Fetch(id, 0))
			}
			if c.w.Up(id) && c.w.Unsynced(id) > 0 {
				c.do(c.w.Sync(id, c.w.Unsynced(id)))
			}
		}
		for _, f := range c.w.Flights() {
			moved = true
			c.do(c.w.Deliver(f.ID))
		}
	}
}

// tick lets so many ticks pass at all nodes, with all that comes of them.
func (c *cluster) tick(n int) {
	c.t.Helper()
	for range n {
		c.w.Advance(c.w.Now() + 60*time.Millisecond)
		for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
			if c.w.Up(id) {
				c.do(c.w.Timeout(id, tick))
			}
		}
		c.still()
	}
}

// begin submits a command.
func (c *cluster) begin(node process.ID, cmd string) {
	c.t.Helper()
	c.seq++
	kind := process.Command
	if strings.HasPrefix(cmd, "get") {
		kind = process.Read
	}
	c.w.News.Reset()
	c.do(c.w.Submit(node, []process.Request{{Kind: kind, Client: 1, Seq: c.seq, Cmd: []byte(cmd)}}))
}

// answer waits for the answer of the last command, a second of ticks at most: its token and its
// values, or why there is none.
func (c *cluster) answer() (token, values string) {
	c.t.Helper()
	result, why := c.reply()
	token, values, _ = strings.Cut(result, " ")
	return token, values + why
}

// reply waits for the answer of the last command, or for the reason why there is none.
func (c *cluster) reply() (result, why string) {
	c.t.Helper()
	for range callTicks + 1 {
		c.still()
		for _, a := range c.w.News.Answers {
			switch {
			case a.Req.Seq != c.seq:
			case a.Outcome == world.Refused:
				return "", fmt.Sprintf("%v: %s", a.Why, a.Result)
			case a.Outcome == world.Unsure:
				return "", "unsure: " + string(a.Result)
			default:
				return string(a.Result), ""
			}
		}
		c.tick(1)
	}
	c.t.Fatal("no answer")
	return "", ""
}

func (c *cluster) ask(node process.ID, cmd string) (token, values string) {
	c.t.Helper()
	c.begin(node, cmd)
	return c.answer()
}

// want asks, and compares the values or the reason.
func (c *cluster) want(node process.ID, cmd, want string) (token string) {
	c.t.Helper()
	token, got := c.ask(node, cmd)
	if got != want {
		c.t.Errorf("%s at %d: %s instead of %s", cmd, node, got, want)
	}
	return token
}

// split cuts all links between two sides, and lets both find out.
func (c *cluster) split(side ...process.ID) {
	c.t.Helper()
	for a := process.ID(1); int(a) <= c.w.Replicas(); a++ {
		for b := process.ID(1); int(b) <= c.w.Replicas(); b++ {
			if slices.Contains(side, a) != slices.Contains(side, b) {
				if err := c.w.Cut(a, b); err != nil && !errors.As(err, new(world.Cannot)) {
					c.t.Fatal(err)
				}
			}
		}
	}
	c.tick(downTicks + 1)
}

// heal mends all links, and gives the nodes time to exchange what they have.
func (c *cluster) heal() {
	c.t.Helper()
	c.do(c.w.Heal())
	c.tick(60)
	all := process.Group{}
	for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
		if c.w.Up(id) {
			all.Voters = append(all.Voters, id)
		}
	}
	if !c.w.Converged(all.Voters) {
		c.t.Error("the nodes have not converged")
	}
}

// keyAt returns a key of a bucket that these own, among so many nodes.
func keyAt(t *testing.T, prefix string, nodes int, owners ...process.ID) string {
	t.Helper()
	var members []process.ID
	for id := range nodes {
		members = append(members, process.ID(id+1))
	}
	r := newRing(Partitions, members)
	for n := range 100_000 {
		name := fmt.Sprintf("%sk%d", prefix, n)
		k, err := parseKey(name, Partitions)
		if err != nil {
			t.Fatal(err)
		}
		at := r.owners(k.place)
		if !slices.ContainsFunc(owners, func(id process.ID) bool { return !slices.Contains(at, id) }) {
			return name
		}
	}
	t.Fatalf("%v own no key together", owners)
	return ""
}
