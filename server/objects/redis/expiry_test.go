package redis

import (
	"cmp"
	"context"
	"math"
	"testing"
	"time"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

func TestDeadline(t *testing.T) {
	const now = 50_000
	for _, x := range []struct {
		unit timeUnit
		n    int64
		want dynamo.Instant // 0: it overflows
	}{
		{seconds, 2, now + 2000}, {milliseconds, 1, now + 1},
		{seconds, 0, longAgo}, {milliseconds, math.MinInt64, longAgo},
		{unixSeconds, 51, 51_000}, {unixSeconds, 50, now - 1}, {unixMilliseconds, 7, 7}, {unixSeconds, -1, longAgo},
		{milliseconds, math.MaxInt64 - now, math.MaxInt64}, {milliseconds, math.MaxInt64 - now + 1, 0},
		{unixSeconds, math.MaxInt64/1000 + 1, 0}, {seconds, math.MinInt64/1000 - 1, 0},
	} {
		if got, ok := x.unit.deadline(x.n, now); ok != (x.want != 0) || ok && got != x.want {
			t.Errorf("%d of %+v: %d, %v; want %d", x.n, x.unit, got, ok, x.want)
		}
	}
}

// TestExpiry lets time pass, which the comparison with redis-server in internal/e2e does not.
func TestExpiry(t *testing.T) {
	c := objectstest.New(3)
	one, two := open(t, c, 1), open(t, c, 2)
	one.script(`
		SET text a EX 2 -> OK
		SET text b KEEPTTL -> OK
		PSETEX number 2000 5 -> OK
		INCR number -> 6
		SADD set a -> 1
		EXPIRE set 2 XX -> 0
		EXPIRE set 9 NX -> 1
		EXPIRE set 2 GT -> 0
		PEXPIRE set 1500 LT -> 1
		TTL set -> 2
		PTTL set -> 1500
		GETEX set EX 100` + wrongType + "GETEX set PERSIST" + wrongType + `
		HSET hash f v -> 1
		EXPIRE hash 2 -> 1
		SETEX extended 2 a -> OK
		GETEX extended EX 100 -> a
		SETEX persisted 2 a -> OK
		PERSIST persisted -> 1
		PERSIST persisted -> 0
		SETEX replaced 2 a -> OK
		SET replaced b -> OK
		SET past a -> OK
		GETEX past EXAT 1 -> a
		EXPIRE past 100 -> 0
		SET past a EX 0 -> -ERR invalid expire time in 'set' command
		DBSIZE -> 7`)
	c.Pass(3 * time.Second)
	two.script(`
		EXISTS text number set hash past -> 0
		TTL text -> -2
		MGET extended persisted replaced -> [a a b]
		KEYS [tnsh]* -> []
		DBSIZE -> 3
		INCR number -> 1
		TTL number -> -1
		SADD hash x -> 1
		EXPIRE hash 0 -> 1
		TYPE hash -> none`)
}

// A fastClock is a store whose member is an hour ahead.
type fastClock struct{ objects.Store }

func (f fastClock) Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	timed := *c
	timed.Now = cmp.Or(c.Now, dynamo.InstantOf(f.Now().Add(time.Hour)))
	return f.Store.Do(ctx, &timed)
}

// A key that waits for the reaper may be written again.
func TestReaperIgnoresItsClock(t *testing.T) {
	c := objectstest.New(3)
	fast, addr := serve(t, fastClock{c.Node(1)}, objectstest.NewGuard(nil))
	two := open(t, c, 2)
	two.want("SET k v EX 60", "OK")
	dial(t, addr).want("GET k", "nil")
	if err := fast.erase([]byte("k")); err != nil {
		t.Fatal(err)
	}
	two.want("GET k", "v")
}

// A member that was down changes the deadline of a key that it has missed.
func TestExpiryReadsFirst(t *testing.T) {
	for _, x := range []struct{ ask, reply, ttl string }{
		{"EXPIRE k 50", "1", "50"}, {"PERSIST k", "1", "-1"},
		{"GETEX k EX 50", "v", "50"}, {"SET k w KEEPTTL", "OK", "100"},
	} {
		c := objectstest.New(3)
		one, two := open(t, c, 1), open(t, c, 2)
		c.Stop(2)
		one.want("SET k v EX 100", "OK")
		c.Start(2)
		two.want(x.ask, x.reply)
		one.want("TTL k", x.ttl)
	}
}
