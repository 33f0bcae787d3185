package redis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// healing is the time in which nodes exchange all that they have.
const healing = 20 * time.Second

// sides returns clients at nodes 1 and 2 of three, with quorums of one, so that both work when they cannot reach each
// other.
func sides(t *testing.T) (c *objectstest.Cluster, one, two *tester) {
	c = objectstest.New(3)
	var all []*tester
	for i := range 2 {
		s, addr := serve(t, c.Node(i+1), objectstest.NewGuard(nil))
		p := objects.Properties{R: "one", W: "one"}
		change := func(objects.Properties) (objects.Properties, error) { return p, nil }
		if err := s.buckets.Update(t.Context(), bucket, objects.Properties{}, change); err != nil {
			t.Fatal(err)
		}
		all = append(all, dial(t, addr))
	}
	return c, all[0], all[1]
}

// TestPartition: what happens on both sides of a partition to one key, and what all see afterwards.
func TestPartition(t *testing.T) {
	for _, x := range []struct{ before, one, two, ask, want string }{
		{"SET k 60", "INCR k", "INCRBY k 10", "GET k", "71"},
		{"SET k 60", "SET k 0", "INCR k", "GET k", "1"},
		{"INCRBY k 60", "SET k 0", "INCR k", "GET k", "1"},
		{"INCRBY k 60", "DEL k", "INCR k", "GET k", "1"},
		{"INCRBY k 60", "DEL k", "GET k", "GET k", "nil"},
		{"SET k a", "SET k b", "DEL k", "GET k", "b"},
		{"SADD k a b", "SREM k a", "SADD k a c", "SMEMBERS k", "[a b c]"},
		{"SADD k a b", "DEL k", "SADD k c", "SMEMBERS k", "[c]"},
		{"HSET k f 1 g 2", "HDEL k f", "HSET k f 3", "HGETALL k", "[f 3 g 2]"},
		{"HSET k f 1 g 2", "HDEL k f g", "HINCRBY k f 1", "HGETALL k", "[f 1]"},
		{"HSET k f 1", "HINCRBY k f 1", "HINCRBY k f 1", "HGET k f", "3"},
		{"DEL k", "SADD k a", "HSET k f 1", "HGET k f", "1"},
		{"DEL k", "SADD k a", "HSET k f 1", "SMEMBERS k", "[a]"},
		{"DEL k", "SADD k a", "HSET k f 1", "TYPE k", "set"},
	} {
		t.Run(x.one+" and "+x.two, func(t *testing.T) {
			c, one, two := sides(t)
			one.ask(x.before)
			c.Pass(healing)
			c.Cut(1, 2)
			c.Cut(2, 3)
			for _, q := range []struct {
				at  *tester
				ask string
			}{{one, x.one}, {two, x.two}} {
				if got := q.at.ask(q.ask); strings.HasPrefix(got, "-") {
					t.Fatalf("%s: %s", q.ask, got)
				}
			}
			c.Heal()
			c.Pass(healing)
			one.want(x.ask, x.want)
			two.want(x.ask, x.want)
		})
	}
}

// TestLaterWins: of texts that were set on both sides, the later one is left.
func TestLaterWins(t *testing.T) {
	for i := range 4 {
		c, one, two := sides(t)
		c.Cut(1, 2)
		c.Cut(2, 3)
		first, second := one, two
		if i%2 == 1 {
			first, second = two, one
		}
		first.ask("SET k first")
		first.ask("HSET h f first")
		c.Pass(time.Second)
		second.ask("SET k second")
		second.ask("HSET h f second")
		c.Heal()
		c.Pass(healing)
		one.want("GET k", "second")
		two.want("HGET h f", "second")
	}
}

// TestBack: a node that was down removes also what it has missed.
func TestBack(t *testing.T) {
	for _, x := range []struct{ write, undo, ask, want string }{
		{"SADD k x", "SREM k x", "SMEMBERS k", "[]"},
		{"SADD k x", "DEL k", "EXISTS k", "0"},
		{"HSET k f v", "HDEL k f", "HGETALL k", "[]"},
		{"INCR k", "SET k 0", "GET k", "0"},
		{"HINCRBY k f 1", "HSET k f 0", "HGET k f", "0"},
	} {
		c := objectstest.New(3)
		one, two := open(t, c, 1), open(t, c, 2)
		c.Stop(2)
		c.Pass(time.Second)
		one.want(x.write, "1")
		c.Start(2)
		if got := two.ask(x.undo); strings.HasPrefix(got, "-") {
			t.Errorf("%s: %s", x.undo, got)
		}
		c.Pass(healing)
		one.want(x.ask, x.want)
	}
}

// A member that has missed writes replies as if it had them: a rate limiter relies on that.
func TestRepliesOfAStaleMember(t *testing.T) {
	for _, x := range []struct{ before, missed, ask, want string }{
		{"INCR k", "PEXPIRE k 1", "INCR k", "1"},
		{"INCR k", "INCR k", "INCR k", "3"},
		{"SET k v", "PEXPIRE k 1", "SADD k x", "1"},
	} {
		c := objectstest.New(3)
		one, two := open(t, c, 1), open(t, c, 2)
		one.ask(x.before)
		c.Stop(2)
		one.ask(x.missed)
		c.Pass(time.Second)
		c.Start(2)
		two.want(x.ask, x.want)
	}
}

// While an owner is down, its fallback coordinates writes of keys that it does not have.
func TestRepliesOfAFallback(t *testing.T) {
	const keys = 20
	c := objectstest.New(5)
	one := open(t, c, 1)
	for i := range keys {
		one.ask(fmt.Sprint("INCRBY n", i, " 10"))
		one.ask(fmt.Sprint("SADD s", i, " x"))
	}
	c.Stop(5)
	c.Pass(time.Second)
	for i := range keys {
		one.want(fmt.Sprint("INCR n", i), "11")
		one.want(fmt.Sprint("SADD s", i, " x"), "0")
	}
}

// TestTooFew: a member that reaches no quorum says so, and whether something may have happened.
func TestTooFew(t *testing.T) {
	c := objectstest.New(3)
	one := open(t, c, 1)
	one.want("INCR k", "1")
	c.Stop(2)
	c.Stop(3)
	one.want("SET k v", "-UNSURE the outcome is unknown: the write may show later…")
	one.want("GET k", "-NOREPLICAS too few nodes can be reached: …")
	one.want("INCR k", "-NOREPLICAS too few nodes can be reached: …")
	one.want("DEL k", "-NOREPLICAS too few nodes can be reached: …")
	one.want("MSET a 1 b 2", "-NOREPLICAS …")
	one.want("PING", "PONG")
	c.Start(2)
	c.Pass(healing)
	one.want("GET k", "v")
}

// TestErased: nothing is left of a key without a value, once all owners know that it has none.
func TestErased(t *testing.T) {
	c := objectstest.New(3)
	s, addr := serve(t, c.Node(1), objectstest.NewGuard(nil))
	one := dial(t, addr)
	for i := range 3 {
		one.script("SADD k x -> 1\nINCR n -> 1")
		c.Stop(2 + i%2)
		one.script("SREM k x -> 1\nDEL n -> 1\nKEYS * -> []")
		if s.erase([]byte("k")) == nil {
			t.Error("a key was erased before all owners knew that it has no value")
		}
		c.Start(2 + i%2)
		c.Pass(healing)
		for _, key := range []string{"k", "n"} {
			if err := s.erase([]byte(key)); err != nil {
				t.Error(err)
			}
		}
		one.want("KEYS *", "[]")
		for _, key := range []string{"k", "n"} {
			p := s.plan()
			a, err := s.store.Do(t.Context(), &dynamo.Command{Verb: "get", Key: p.name([]byte(key)), Quorums: "r=all"})
			if err != nil || a.Found {
				t.Errorf("something is left of %s: %+v, %v", key, a, err)
			}
		}
	}
}

// TestAcknowledgedChangesSurviveAPartition: with more members than copies, each side of a partition has fallbacks for
// the owners that it cannot reach. A command is refused there, or it knows everything that was acknowledged before it.
func TestAcknowledgedChangesSurviveAPartition(t *testing.T) {
	const keys = 12
	for _, x := range []struct{ write, again, undo, ask, before, after string }{
		{"SET # old", "SET # old", "DEL #", "GET #", "old", "nil"},
		{"INCRBY # 10", "INCRBY # 0", "SET # 0", "GET #", "10", "0"},
		{"SADD # x", "SADD # x", "SREM # x", "SMEMBERS #", "[x]", "[]"},
		{"HSET # f v", "HSET # f v", "HDEL # f", "HGETALL #", "[f v]", "[]"},
	} {
		c := objectstest.New(5)
		small, large := open(t, c, 1), open(t, c, 4)
		ask := func(at *tester, command string, key int) (answer string, ok bool) {
			answer = at.ask(strings.ReplaceAll(command, "#", fmt.Sprint("k", key)))
			return answer, !strings.HasPrefix(answer, "-")
		}
		for k := range keys {
			ask(small, x.write, k)
		}
		for a := 1; a <= 2; a++ {
			for b := 3; b <= 5; b++ {
				c.Cut(a, b)
			}
		}
		c.Pass(time.Second)
		want, undone := make([]string, keys), 0
		for k := range keys {
			for _, side := range []*tester{small, large} {
				if got, ok := ask(side, x.ask, k); ok && got != x.before {
					t.Errorf("%s of k%d during the partition: %s", x.ask, k, got)
				}
			}
			ask(large, x.again, k)
			want[k] = x.before
			if _, ok := ask(small, x.undo, k); ok {
				want[k] = x.after
				undone++
			}
		}
		if undone == 0 || undone == keys {
			t.Errorf("%s: the small side took %d of %d", x.undo, undone, keys)
		}
		c.Heal()
		c.Pass(5 * time.Second)
		for k := range keys {
			if got, _ := ask(large, x.ask, k); got != want[k] {
				t.Errorf("%s of k%d after %s: %s, want %s", x.ask, k, x.undo, got, want[k])
			}
		}
	}
}

// TestReadmeExample: the README stops members 4 and 5 of five, so its key must have two owners among the others.
func TestReadmeExample(t *testing.T) {
	c := objectstest.New(5)
	c.Stop(4)
	c.Stop(5)
	c.Pass(time.Second)
	open(t, c, 1).want("INCR guests", "1")
	open(t, c, 2).want("INCR guests", "2")
	c.Start(4)
	c.Start(5)
	open(t, c, 5).want("GET guests", "2")
}
