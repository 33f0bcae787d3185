package redis

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"althing/server/objects/objectstest"
)

const wrongType = " -> -WRONGTYPE Operation against a key holding the wrong kind of value\n"

// TestCommands has what Redis 7.0 answers, but for commands that are refused.
func TestCommands(t *testing.T) {
	for name, script := range map[string]string{
		"strings": `
			GET k -> nil
			SET k 10 -> OK
			GET k -> 10
			INCR k -> 11
			INCRBY k 5 -> 16
			DECR k -> 15
			DECRBY k 20 -> -5
			INCRBY k x -> -ERR value is not an integer or out of range
			DECRBY k -9223372036854775808 -> -ERR decrement would overflow
			STRLEN k -> 2
			SET k abc KEEPTTL -> OK
			INCR k -> -ERR value is not an integer or out of range
			SET k 9223372036854775807 -> OK
			INCR k -> -ERR increment or decrement would overflow
			MSET a 1 b 2 a 3 -> OK
			MGET a x b -> [3 nil 2]
			MSET a 1 b -> -ERR wrong number of arguments for 'mset' command
			SET k -> -ERR wrong number of arguments for 'set' command
			SET k v NX -> -ERR SET NX is not supported: …
			INCRBY k +1 -> -ERR value is not an integer or out of range
			SET k v GET -> -ERR SET GET is not supported: …
			SET k v later -> -ERR syntax error
			GET k -> 9223372036854775807`,
		"keys": `
			DEL a b -> 0
			MSET a 1 b 2 -> OK
			SADD s x -> 1
			HSET h f 1 -> 1
			EXISTS a a s x -> 3
			TOUCH a s x -> 2
			TYPE a -> string
			TYPE s -> set
			TYPE h -> hash
			TYPE x -> none
			TTL s -> -1
			PTTL x -> -2
			DEL a s s x -> 2
			UNLINK h -> 1
			EXISTS a s h -> 0
			TYPE s -> none
			KEYS * -> [b]
			KEYS a* -> []`,
		"sets": `
			SMEMBERS s -> []
			SREM s x -> 0
			SADD s b a b -> 2
			SADD s a c -> 1
			SMEMBERS s -> [a b c]
			SISMEMBER s a -> 1
			SISMEMBER s x -> 0
			SMISMEMBER s a x b -> [1 0 1]
			SCARD s -> 3
			SREM s a x a -> 1
			SREM s b c -> 2
			EXISTS s -> 0
			SADD s a -> 1
			GET s` + wrongType + "HGET s f" + wrongType + "INCR s" + wrongType + "HSET s f v" +
			wrongType + "HDEL s f" + wrongType + `
			MGET s -> [nil]
			SET s x -> OK
			SADD s a` + wrongType + "SREM s a" + wrongType + "SCARD s" + wrongType,
		"hashes": `
			HGETALL h -> []
			HSET h f 1 g x -> 2
			HSET h f 2 i 3 -> 1
			HMSET h f 4 -> OK
			HSET h f -> -ERR wrong number of arguments for 'hset' command
			HSET h f 1 g -> -ERR wrong number of arguments for 'hset' command
			HGET h f -> 4
			HGET h x -> nil
			HMGET h f x g -> [4 nil x]
			HGETALL h -> [f 4 g x i 3]
			HKEYS h -> [f g i]
			HVALS h -> [4 x 3]
			HLEN h -> 3
			HEXISTS h f -> 1
			HEXISTS h x -> 0
			HSTRLEN h g -> 1
			HINCRBY h f 5 -> 9
			HINCRBY h n -2 -> -2
			HINCRBY h g 1 -> -ERR hash value is not an integer
			HDEL h f g x -> 2
			HDEL h i n -> 2
			EXISTS h -> 0
			SMEMBERS h -> []`,
		"connection": `
			PING -> PONG
			PING a -> a
			PING a b -> -ERR wrong number of arguments for 'ping' command
			ECHO a -> a
			SELECT 0 -> OK
			SELECT 1 -> -ERR DB index is out of range…
			CLIENT GETNAME -> nil
			CLIENT SETNAME me -> OK
			CLIENT GETNAME -> me
			CLIENT SETINFO LIB-NAME go -> OK
			CLIENT SETINFO COLOUR red -> -ERR Unrecognized option 'COLOUR'
			CLIENT ID -> 1
			CLIENT KILL 1 -> -ERR CLIENT KILL is not supported…
			CONFIG GET save -> [save ]
			CONFIG GET appendonl? max* -> [appendonly yes maxclients 10000 maxmemory 0 maxmemory-policy noeviction]
			CONFIG SET save x -> -ERR CONFIG SET is not supported…
			AUTH x -> -ERR AUTH <password> called without any password configured for the default user…
			AUTH default x -> OK
			AUTH ann x -> -WRONGPASS…
			ROLE -> [master 0 []]
			TIME -> [17672256…
			HELLO 4 -> -NOPROTO unsupported protocol version
			HELLO 3 SETNAME you -> {server redis version 7.0.15 proto 3 id 1 mode standalone role master modules []}
			CLIENT GETNAME -> you
			HSET h f v -> 1
			HGETALL h -> {f v}
			SADD s a b -> 2
			SMEMBERS s -> (a b)
			GET x -> nil
			RESET -> RESET
			HGETALL h -> [f v]
			CLIENT GETNAME -> nil
			FLY -> -ERR unknown command 'fly'…
			LPUSH l x -> -ERR LPUSH is not supported: …
			QUIT -> OK`,
	} {
		t.Run(name, func(t *testing.T) { open(t, objectstest.New(3), 1).script(script) })
	}
}

// TestGreetings has what client libraries send first, as of December 2026. Jedis takes most errors there for the end.
func TestGreetings(t *testing.T) {
	guard := objectstest.NewGuard(map[string]objectstest.User{"default": {Password: "pw"}, "ann": {Password: "pw"}})
	_, addr := serve(t, objectstest.New(1).Node(1), guard)
	for _, library := range []string{
		"HELLO 3 AUTH ann pw SETNAME me, CLIENT SETINFO LIB-NAME jedis, CLIENT SETINFO LIB-VER 7.0.0",
		"AUTH pw, HELLO 3, CLIENT SETNAME me, CLIENT SETINFO LIB-NAME jedis(spring-data-redis_v4.0.0)",
		"HELLO 3 AUTH default pw, CLIENT SETINFO lib-name Lettuce, CLIENT SETINFO lib-ver 7.0.0.RELEASE/0f3aa2b",
		"AUTH ann pw, CLIENT SETINFO LIB-NAME redis-py, CLIENT SETINFO LIB-VER 7.0.0, SELECT 0",
		"AUTH default pw, INFO, CLIENT SETNAME me", // ioredis
		"AUTH pw, COMMAND DOCS, COMMAND",                  // redis-cli
		"AUTH pw, CONFIG GET save, CONFIG GET appendonly", // redis-benchmark
	} {
		c := dial(t, addr)
		for ask := range strings.SplitSeq(library, ", ") {
			if got := c.ask(ask); strings.HasPrefix(got, "-") {
				t.Errorf("%s: %s: %s", library, ask, got)
			}
		}
	}
}

// TestBytes: keys, values, elements and fields may have any bytes, and values up to 1 MB.
func TestBytes(t *testing.T) {
	c := open(t, objectstest.New(3), 1)
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	large := strings.Repeat("x", 1<<20-1000) // and 1 MB together with the name of a field
	for _, odd := range []string{"", " ", "\r\n", "@", "/", "\x00", string(all), large} {
		key := odd[:min(len(odd), 1000)]
		for _, x := range []struct {
			want string
			ask  []string
		}{
			{"OK", []string{"SET", key, odd}}, {odd, []string{"GET", key}}, {"1", []string{"DEL", key}},
			{"1", []string{"HSET", key, key, odd}}, {odd, []string{"HGET", key, key}}, {"1", []string{"DEL", key}},
			{"1", []string{"SADD", key, odd}}, {"[" + odd + "]", []string{"SMEMBERS", key}},
			{"[" + key + "]", []string{"KEYS", "*"}}, {"1", []string{"DEL", key}},
		} {
			c.send(encode(x.ask...))
			if got := c.answer(); got != x.want {
				t.Fatalf("%.50q: %.50q, instead of %.50q", x.ask, got, x.want)
			}
		}
	}
	c.want("SET "+strings.Repeat("k", 1100)+" v", "-ERR dynamo: a key is…")
	c.want("SET k "+strings.Repeat("v", 1<<20), "OK")
	c.want("SET k "+strings.Repeat("v", 1<<20+1), "-ERR …")
}

// TestMany: a request may have more elements than the store changes together.
func TestMany(t *testing.T) {
	c := open(t, objectstest.New(3), 1)
	var all strings.Builder
	for i := range 2*maxChanges + 1 {
		all.WriteString(" " + strconv.Itoa(i))
	}
	c.want("SADD s"+all.String(), "2001")
	c.want("SCARD s", "2001")
	c.want("SREM s"+all.String(), "2001")
	c.want("EXISTS s", "0")
}

// TestScan: whoever follows the cursor sees all that is there, each once.
func TestScan(t *testing.T) {
	c := open(t, objectstest.New(3), 1)
	var keys, fields []string
	for i := range 100 {
		keys = append(keys, "k"+strconv.Itoa(i))
		c.ask("SET " + keys[i] + " x")
		c.ask("SADD s " + keys[i])
		c.ask("HSET h " + keys[i] + " v")
		fields = append(fields, keys[i], "v")
	}
	slices.Sort(keys)
	for _, x := range []struct {
		ask, options string
		want         []string
	}{
		{"SCAN", "", append([]string{"s", "h"}, keys...)},
		{"SCAN", "MATCH k* COUNT 7", keys},
		{"SCAN", "TYPE hash", []string{"h"}},
		{"SSCAN s", "COUNT 7", keys},
		{"SSCAN s", "MATCH k1[0-3]", []string{"k10", "k11", "k12", "k13"}},
		{"HSCAN h", "", fields},
		{"HSCAN h", "NOVALUES COUNT 1000", keys},
		{"SSCAN none", "", nil},
	} {
		var got []string
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			answer := strings.Trim(c.ask(x.ask+" "+cursor+" "+x.options), "[]")
			var list string
			cursor, list, _ = strings.Cut(strings.TrimSpace(answer), " [")
			got = append(got, strings.Fields(list)...)
		}
		slices.Sort(got)
		slices.Sort(x.want)
		if !slices.Equal(got, x.want) {
			t.Errorf("%s %s: %s", x.ask, x.options, got)
		}
	}
	for _, wrong := range []string{"SCAN x", "SCAN 0 COUNT", "SCAN 0 COUNT 0", "SCAN 0 COUNT x", "SSCAN s 0 TYPE set",
		"SCAN 0 FOO 1"} {
		c.want(wrong, "-ERR …")
	}
}

// TestManuals: each command that is not there has a reason, and each that is there is described to clients.
func TestManuals(t *testing.T) {
	c := open(t, objectstest.New(1), 1)
	for name := range refused {
		if commands[name] != nil {
			t.Errorf("%s is refused, and there is such a command", name)
		}
		c.want(name+" k v", "-ERR "+strings.ToUpper(name)+" is not supported: …")
	}
	names := slices.Sorted(maps.Keys(commands))
	c.want("COMMAND COUNT", strconv.Itoa(len(names)))
	c.want("COMMAND LIST", "["+strings.Join(names, " ")+"]")
	c.want("COMMAND INFO get nothing mset",
		"[[get 2 [readonly] 1 1 1 [] [] [] []] nil [mset -3 [write] 1 -1 2 [] [] [] []]]")
	c.want("COMMAND DOCS get", "[get [summary Returns the text or number of a key. group string]]")
	c.want("COMMAND DOCS nothing", "[]")
	if got := c.ask("COMMAND"); strings.Count(got, "readonly") < 10 {
		t.Error(got)
	}
	if got := c.ask("INFO"); !strings.Contains(got, "loading:0\r\n") || !strings.Contains(got, "places:") {
		t.Error(got)
	}
	if got := c.ask("INFO server"); !strings.Contains(got, "redis_version:7") || strings.Contains(got, "loading") {
		t.Error(got)
	}
}
