package e2e

import (
	"flag"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"althing/internal/freeport"
)

var (
	redisSeeds = flag.Uint64("redis-seeds", 10, "how many sequences TestProgramRedisDifferential compares")
	redisSeed  = flag.Uint64("redis-seed", 1, "the seed of the first of them")
)

// redisDifferences are the deliberate differences from Redis 7.0, besides the commands that are refused altogether and
// the descriptions of the server in INFO, CLIENT, CONFIG and COMMAND. The generator avoids them. Each has the commands,
// and the start of the last reply of Redis and of Althing.
var redisDifferences = []struct{ commands, redis, althing string }{
	{"SET d v NX", "+OK", "-ERR SET NX is not supported"},
	{"SET d v XX", "+OK", "-ERR SET XX is not supported"},
	{"SET d v GET", `$"v"`, "-ERR SET GET is not supported"},
	{"WATCH d; MULTI; EXEC", "*[]", "-EXECABORT"},
	{"MULTI; KEYS x; EXEC", "*[*[]]", "-EXECABORT"},
	{"MULTI; SCAN 0; EXEC", "*[*[", "-EXECABORT"},
	{"MULTI; DBSIZE; EXEC", "*[:", "-EXECABORT"},
	{"MULTI; HELLO 2; EXEC", "*[*[", "-EXECABORT"},
	{"MULTI; AUTH default x; EXEC", "*[+OK]", "-EXECABORT"},
	// The largest deadline stands for "never".
	{"SET d v PXAT 9223372036854775807; PEXPIRETIME d", ":9223372036854775807", ":9223372036854775806"},
	// Redis accepts whatever strtoul does as a cursor.
	{"SCAN -1", "*[", "-ERR invalid cursor"},
	// Redis matches the empty string with *, and not with **.
	{`DEL d; SADD d ""; SSCAN d 0 MATCH **`, `*[$"0" *[]]`, `*[$"0" *[$""]]`},
	// These two are from later versions of Redis.
	{"DEL d; HSET d f v; HSCAN d 0 NOVALUES", "-ERR syntax error", `*[$"0" *[$"f"]]`},
	{"CLIENT SETINFO LIB-NAME x", "-ERR unknown subcommand", "+OK"},
}

// redisHints are the errors whose remainder is deliberately different: it tells the user what to do instead.
var redisHints = []string{"ERR unknown command", "ERR DB index is out of range"}

// TestProgramRedisDifferential sends the same random commands to one member and to redis-server, and compares the
// replies.
func TestProgramRedisDifferential(t *testing.T) {
	needs(t, "redis-server")
	t.Parallel()
	c := planRedisCluster(t, 1)
	c.startAll()
	c.allowCrossKey()
	reference := freeport.Addr(t)
	host, port, _ := net.SplitHostPort(reference)
	run(t, "redis-server", "--bind", host, "--port", port, "--dir", t.TempDir(), "--save", "", "--databases", "1")
	awaitReply(t, reference, "+PONG", "PING")
	addrs := [2]string{reference, c.addrs[0]}

	requireAllCommandsGenerated(t, c.addrs[0])
	for seed := *redisSeed; seed < *redisSeed+*redisSeeds; seed++ {
		if err := compareWithRedis(addrs, seed); err != nil {
			t.Fatalf("-redis-seed %d: %v", seed, err)
		}
	}
	for _, d := range redisDifferences {
		for i, want := range []string{d.redis, d.althing} {
			got, err := lastReply(addrs[i], strings.Split(d.commands, "; ")...)
			if err != nil || !strings.HasPrefix(got.String(), want) {
				t.Errorf("%s: %s, %v; want %s", d.commands, got, err, want)
			}
		}
	}
}

func requireAllCommandsGenerated(t *testing.T, addr string) {
	t.Helper()
	list, err := lastReply(addr, "COMMAND LIST")
	if err != nil || len(list.items) == 0 {
		t.Fatalf("COMMAND LIST: %s, %v", list, err)
	}
	templates := slices.Concat(redisTemplates, redisKeyless, redisOutsideMulti, redisUntested, []string{"MULTI"})
	for _, item := range list.items {
		name := strings.ToUpper(strings.Trim(item.text, `"`))
		if !slices.ContainsFunc(templates, func(template string) bool { return strings.Fields(template)[0] == name }) {
			t.Errorf("the generator lacks a template for %s", name)
		}
	}
}

// A redisComparison has a connection to Redis and one to Althing.
type redisComparison struct {
	conns   [2]*respConn
	began   time.Time
	queued  [][]string // in the current transaction
	history []string
}

// compareWithRedis runs the sequence of one seed, in pipelines of random lengths, and leaves no keys behind.
func compareWithRedis(addrs [2]string, seed uint64) (err error) {
	g, c := newRedisGenerator(seed), &redisComparison{began: time.Now()}
	for i, addr := range addrs {
		if c.conns[i], err = dialRESP(addr); err != nil {
			return err
		}
		defer c.conns[i].Close()
	}
	for range 40 {
		var pipeline [][]string
		for range 1 + g.IntN(20) {
			pipeline = append(pipeline, g.block()...)
		}
		if err := c.compare(g, pipeline); err != nil {
			return err
		}
	}
	for range 20 { // Unbalanced quotes end a connection.
		line := "ECHO " + g.soup(`""''\\ax4n `+"\t\v", 8)
		want, err := lastReply(addrs[0], line)
		if got, failed := lastReply(addrs[1], line); err != nil || got.String() != want.String() {
			return fmt.Errorf("%q: Redis replies %s, %v; Althing %s, %v", line, want, err, got, failed)
		}
	}
	return c.compare(g, [][]string{append([]string{"DEL"}, g.keys...)})
}

func (c *redisComparison) compare(g *redisGenerator, pipeline [][]string) (err error) {
	var encoded strings.Builder
	for _, args := range pipeline {
		encoded.WriteString(g.encode(args))
	}
	var replies [2][]respValue
	for i, conn := range c.conns {
		if replies[i], err = conn.exchange(encoded.String(), len(pipeline)); err != nil {
			return fmt.Errorf("%q: %w", pipeline, err)
		}
	}
	for i, args := range pipeline {
		want, got := replies[0][i], replies[1][i]
		if !c.equal(args, want, got) {
			return fmt.Errorf("after\n%s\n%q\nRedis:   %s\nAlthing: %s",
				strings.Join(c.history[max(0, len(c.history)-40):], "\n"), args, want, got)
		}
		c.history = append(c.history, fmt.Sprintf("%q → %s", args, want))
		if want.String() == "+QUEUED" {
			c.queued = append(c.queued, args)
		} else if args[0] == "MULTI" && want.kind == '+' {
			c.queued = nil
		}
	}
	return nil
}

// equal compares two replies to a command, except for what Redis leaves unspecified.
func (c *redisComparison) equal(args []string, want, got respValue) bool {
	if want.kind != got.kind || len(want.items) != len(got.items) {
		return false
	}
	name, elapsed := args[0], time.Since(c.began)
	switch {
	case want.kind == '-':
		return want.text == got.text || slices.ContainsFunc(redisHints, func(start string) bool {
			return strings.HasPrefix(want.text, start) && strings.HasPrefix(got.text, start)
		})
	case want.kind == '+':
	case name == "EXEC":
		for i, args := range c.queued {
			if !c.equal(args, want.items[i], got.items[i]) {
				return false
			}
		}
		return true
	case name == "TTL" || name == "EXPIRETIME":
		return sameTime(want.text, got.text, time.Second, elapsed, name != "TTL")
	case name == "PTTL" || name == "PEXPIRETIME":
		return sameTime(want.text, got.text, time.Millisecond, elapsed, name != "PTTL")
	case name == "TIME":
		return sameTime(want.items[0].text, got.items[0].text, time.Second, elapsed, false)
	case name == "CLIENT" && args[1] == "ID":
		return true
	}
	return normalized(name, want).String() == normalized(name, got).String()
}

// sameTime reports whether two times differ by no more than the duration of the test so far. Negative replies, and
// deadlines that were given as absolute times, must be equal.
func sameTime(a, b string, unit, elapsed time.Duration, deadline bool) bool {
	x, _ := strconv.ParseInt(strings.Trim(a, `"`), 10, 64)
	y, _ := strconv.ParseInt(strings.Trim(b, `"`), 10, 64)
	if x <= 0 || deadline && x >= farFuture*int64(time.Second/unit) {
		return a == b
	}
	return max(x-y, y-x) <= int64(elapsed/unit)+1
}

// normalized sorts unordered collections, and removes what identifies the server.
func normalized(name string, v respValue) respValue {
	sorted := func(v respValue, stride int) respValue {
		groups := slices.SortedFunc(slices.Chunk(v.items, stride), func(a, b []respValue) int {
			return strings.Compare(a[0].text, b[0].text)
		})
		v.items = append([]respValue{}, slices.Concat(groups...)...)
		return v
	}
	if v.items = slices.Clone(v.items); v.items == nil {
		return v
	}
	switch name {
	case "SMEMBERS", "HKEYS", "HVALS", "KEYS":
		return sorted(v, 1)
	case "HGETALL":
		return sorted(v, 2)
	case "SCAN", "SSCAN": // The collections are so small that one call returns all.
		v.items[1] = sorted(v.items[1], 1)
	case "HSCAN":
		v.items[1] = sorted(v.items[1], 2)
	case "HELLO":
		v.items[3].text, v.items[7].text = "VERSION", "ID"
	}
	return v
}
