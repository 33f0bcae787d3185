package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// redisTemplates are the commands that the differential test sends, also in transactions. A word in lower case is a
// placeholder for redisGenerator.expand. With the suffix ?, it is optional, and with *, it occurs up to three times.
var redisTemplates = []string{
	"GET key", "SET key value", "SET key value set-option set-option?", "SET key value set-option", "STRLEN key",
	"SETEX key seconds value", "PSETEX key millis value", "GETEX key getex-option?", "GETEX key getex-option*",
	"MGET key key*", "MSET key value key-value*",
	"INCR key", "DECR key", "INCRBY key number", "DECRBY key number",
	"SADD key name name*", "SADD key name", "SREM key name name*", "SMEMBERS key", "SISMEMBER key name",
	"SMISMEMBER key name name*", "SCARD key", "SSCAN key cursor COUNT 1000 scan-option*",
	"HSET key name value name-value*", "HMSET key name value name-value*", "HGET key name", "HMGET key name name*",
	"HGETALL key", "HDEL key name name*", "HEXISTS key name", "HLEN key", "HSTRLEN key name", "HKEYS key", "HVALS key",
	"HINCRBY key name number", "HSCAN key cursor COUNT 1000 scan-option*",
	"DEL key key?", "UNLINK key key?", "EXISTS key key*", "TOUCH key key*", "TYPE key",
	"EXPIRE key seconds condition?", "PEXPIRE key millis condition? condition?", "EXPIREAT key unix-seconds condition?",
	"PEXPIREAT key unix-millis condition? condition?", "PERSIST key", "TTL key", "PTTL key", "EXPIRETIME key",
	"PEXPIRETIME key", "PEXPIRETIME key", "keyless", "keyless",
}

var redisKeyless = []string{"PING value?", "ECHO value", "SELECT database", "TIME", "ROLE", "READONLY", "UNWATCH",
	"CLIENT SETNAME name", "CLIENT GETNAME", "CLIENT ID", "CONFIG GET DATABASES", "INFO CLUSTER", "NONSENSE value?"}

// redisOutsideMulti are the commands that the test sends only outside transactions.
var redisOutsideMulti = []string{"KEYS key-pattern", "SCAN cursor COUNT 1000 scan-option? scan-type?", "DBSIZE",
	"HELLO protocol", "HELLO protocol", "HELLO protocol AUTH user value", "HELLO protocol SETNAME name",
	"AUTH user? value", "RESET", "EXEC", "DISCARD"}

// redisUntested are the supported commands that the test leaves out: COMMAND describes other commands, and QUIT ends
// the connection.
var redisUntested = []string{"COMMAND", "QUIT"}

// redisPlaceholders has the alternatives for placeholders, which are templates themselves.
var redisPlaceholders = map[string][]string{
	"keyless":      redisKeyless,
	"key-value":    {"key value"},
	"name-value":   {"name value"},
	"expiry":       {"EX seconds", "PX millis", "EXAT unix-seconds", "PXAT unix-millis"},
	"set-option":   {"expiry", "expiry", "expiry", "expiry", "KEEPTTL", "KEEPTTL", "PERSIST"},
	"getex-option": {"expiry", "expiry", "expiry", "expiry", "PERSIST", "PERSIST", "KEEPTTL"},
	"condition":    {"NX", "XX", "GT", "LT"},
	"scan-option":  {"MATCH pattern", "MATCH pattern", "COUNT 1000", "COUNT 1000", "COUNT 0", "COUNT X"},
	"scan-type":    {"TYPE STRING", "TYPE SET", "TYPE HASH", "TYPE LIST"},
	"cursor":       {"0", "0", "0", "0", "X"},
	"database":     {"0", "0", "1", "-1", "X", "00"},
	"protocol":     {"2", "3", "3", "3", "4", "X"},
}

var (
	redisNames   = []string{"a", "b", "c", "ab", "1", "", "a b", "-", "]", "\x00\r\n\xff\"'\\"}
	redisNumbers = []string{"0", "1", "1", "-1", "7", "-20", "9223372036854775807", "-9223372036854775808",
		"9223372036854775808", "007", "+1", "-0", " 1", "1.5", ""}
	// redisBadTimes are invalid, overflow in some units, or have passed.
	redisBadTimes = []string{"0", "-1", "-100", "X", "", "1.5", "+5", "9223372036854775808", "-9223372036854775808"}
)

// farFuture is the year 2100, in seconds. Absolute deadlines are later, and relative ones earlier.
const farFuture = 4_102_444_800

// A redisGenerator makes random commands from a seed.
type redisGenerator struct {
	*rand.Rand
	keys  []string
	focus string // unless empty, the only key
	days  []int  // the relative times that are left
}

func newRedisGenerator(seed uint64) *redisGenerator {
	g := &redisGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
	for _, name := range []string{"a", "b", "ab", "\x00 \"\n"} {
		g.keys = append(g.keys, fmt.Sprint(seed, ":", name))
	}
	g.days = g.Perm(10_000)
	return g
}

func (g *redisGenerator) pick(from ...string) string { return from[g.IntN(len(from))] }

// block returns a transaction, or a single command.
func (g *redisGenerator) block() (commands [][]string) {
	switch g.IntN(12) {
	case 0:
		// Redis counts expired keys until something accesses them.
		return [][]string{append([]string{"EXISTS"}, g.keys...), g.command(redisOutsideMulti...)}
	case 1:
		if g.IntN(2) == 0 {
			g.focus = g.pick(g.keys...)
			defer func() { g.focus = "" }()
		}
		commands = append(commands, []string{"MULTI"})
		for range g.IntN(10) {
			commands = append(commands, g.command(redisTemplates...))
		}
		if g.IntN(20) == 0 {
			commands = append(commands, g.command("MULTI", "MULTI X", "DISCARD X"))
		}
		return append(commands, g.expand(g.pick("EXEC", "EXEC", "EXEC", "EXEC", "EXEC", "EXEC", "EXEC", "EXEC",
			g.pick("DISCARD", "RESET", "EXEC X"))))
	}
	return [][]string{g.command(redisTemplates...)}
}

// command expands one of the templates. Sometimes it drops the last argument, or adds one.
func (g *redisGenerator) command(templates ...string) []string {
	args := g.expand(g.pick(templates...))
	switch n := g.IntN(50); {
	case slices.Contains([]string{"MULTI", "DISCARD", "HELLO", "INFO"}, args[0]): // They would mean something else.
	case n == 0 && len(args) > 1:
		args = args[:len(args)-1]
	case n == 1:
		args = append(args, g.keys[0]) // It may be taken for a key.
	}
	return args
}

func (g *redisGenerator) expand(template string) (args []string) {
	for _, word := range strings.Fields(template) {
		times := 1
		switch word[len(word)-1] {
		case '?':
			times = g.IntN(2)
		case '*':
			times = g.IntN(4)
		}
		for word = strings.TrimRight(word, "?*"); times > 0; times-- {
			if alternatives := redisPlaceholders[word]; alternatives != nil {
				args = append(args, g.expand(g.pick(alternatives...))...)
			} else {
				args = append(args, g.argument(word))
			}
		}
	}
	return args
}

func (g *redisGenerator) argument(word string) string {
	switch word {
	case "key":
		if g.focus != "" {
			return g.focus
		}
		return g.pick(g.keys...)
	case "name":
		return g.pick(redisNames...)
	case "number":
		return g.pick(redisNumbers...)
	case "value":
		return g.pick(g.pick(redisNames...), g.pick(redisNumbers...))
	case "user":
		return g.pick("default", "default", "ann")
	case "pattern":
		return g.pick("*", "a*", "?", g.soup(`ab1*?[]^-\`, 5)+g.pick("a", "]", "?"))
	case "key-pattern":
		return "*:" + g.argument("pattern")
	case "seconds", "millis", "unix-seconds", "unix-millis":
		return g.time(strings.HasPrefix(word, "unix"), strings.HasSuffix(word, "millis"))
	}
	return word
}

// time returns a time that is invalid, has passed, or is days away, so that no key expires during the test. Relative
// times are all different: the order of equal ones would depend on the clock.
func (g *redisGenerator) time(absolute, millis bool) string {
	unit := 1
	if millis {
		unit = 1000
	}
	switch n := g.IntN(12); {
	case n < 2:
		return g.pick(redisBadTimes...)
	case n == 2 && !millis:
		return g.pick("9223372036854776", "9223372036854775807", "-9223372036854776")
	case n == 2 && !absolute:
		return "9223372036854775807"
	case n == 3 && absolute:
		return strconv.Itoa(1_000_000_000 * unit)
	case absolute:
		return strconv.Itoa((farFuture+g.IntN(3))*unit + g.IntN(3)*(unit/4))
	}
	day := g.days[0] + 1
	g.days = g.days[1:]
	return strconv.Itoa(day * 86400 * unit)
}

// soup returns up to n random bytes of an alphabet.
func (g *redisGenerator) soup(alphabet string, n int) string {
	b := make([]byte, g.IntN(n+1))
	for i := range b {
		b[i] = alphabet[g.IntN(len(alphabet))]
	}
	return string(b)
}

// encode returns a command as an array or inline, sometimes with its name in lower case.
func (g *redisGenerator) encode(args []string) string {
	var b strings.Builder
	inline := g.IntN(4) == 0
	if !inline {
		fmt.Fprintf(&b, "*%d\r\n", len(args))
	}
	for i, arg := range args {
		if i == 0 {
			arg = g.pick(arg, strings.ToLower(arg))
		}
		switch plain := !strings.ContainsAny(arg, "\x00\r\n\\"); {
		case !inline:
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(arg), arg)
		case plain && arg != "" && !strings.ContainsAny(arg, ` "'`) && g.IntN(2) == 0:
			b.WriteString(arg + " ")
		case plain && g.IntN(2) == 0:
			b.WriteString("'" + strings.ReplaceAll(arg, "'", `\'`) + "'\t")
		default:
			b.WriteString(strconv.Quote(arg) + " ")
		}
	}
	if inline {
		b.WriteString(g.pick("\n", "\r\n"))
	}
	return b.String()
}
