package redis

import (
	"fmt"
	"strings"
)

// A command is an entry of the table of commands.
type command struct {
	name string
	// arity is how many words a request has, with the name; negative: at least. Keys are the words from first to
	// last, in steps; last is negative if counted from the end. These are numbers of Redis, which clients ask for.
	arity, first, last, step int
	write                    bool
	alone                    bool // it changes the connection, or sees all keys: no other runs beside it
	stranger                 bool // for those who have not logged in, too
	ends                     bool // it may end a transaction
	group, summary           string
	run                      func(*request)
}

// A request is a command of a client, with its answer.
type request struct {
	c    *conn
	cmd  *command
	args [][]byte // with the name
	user string
	output
	turns      []*turn
	done, quit bool
}

// keys returns the words that are keys.
func (r *request) keys() [][]byte {
	if r.cmd == nil || r.cmd.first == 0 {
		return nil
	}
	last := r.cmd.last
	if last < 0 {
		last += len(r.args)
	}
	if r.cmd.first == last {
		return r.args[last : last+1]
	}
	var keys [][]byte
	for i := r.cmd.first; i <= last && i < len(r.args); i += r.cmd.step {
		keys = append(keys, r.args[i])
	}
	return keys
}

// allowed reports whether the request is to be done. If not, it has the answer.
func (r *request) allowed() bool {
	guard, name := r.c.s.guard, strings.ToLower(string(r.args[0]))
	switch {
	case guard.Enabled() && r.user == "" && (r.cmd == nil || !r.cmd.stranger):
		r.fail("NOAUTH Authentication required.")
		return false
	case r.cmd == nil:
		r.unknown(name)
		return false
	case r.c.multi && !r.cmd.ends:
		r.status("QUEUED") // see multi
		return false
	case r.cmd.arity > 0 && len(r.args) != r.cmd.arity || len(r.args) < -r.cmd.arity:
		r.wrongNumber(name)
		return false
	}
	if !guard.Enabled() {
		return true
	}
	for _, key := range r.keys() {
		if !guard.Allows(r.user, path+string(key), r.cmd.write) {
			r.fail("NOPERM No permissions to access a key")
			return false
		}
	}
	return true
}

// path is what the keys of this API have before them where roles name them.
const path = "/redis/"

func (r *request) wrongNumber(name string) {
	r.fail(fmt.Sprintf("ERR wrong number of arguments for '%s' command", name))
}

// unknown answers a command that is not in the table. If people expect it there, they are told why.
func (r *request) unknown(name string) {
	if why := refused[name]; why != "" {
		r.fail(fmt.Sprintf("ERR %s is not supported: %s", strings.ToUpper(name), why))
		return
	}
	if len(name) > 64 {
		name = name[:64]
	}
	r.fail(fmt.Sprintf("ERR unknown command '%s': COMMAND LIST has those that are supported", name))
}

const (
	noExpiry = "keys do not expire here, as nodes that cannot reach each other could not agree when. Delete them"
	noLock   = "nodes that cannot reach each other would both say yes. Locks and transactions are in the etcd API"
	noOrder  = "concurrent changes of what has an order cannot be merged. There are strings, counters, sets and hashes"
	noText   = "concurrent changes would lose each other's text. SET the whole value, or use a set or a hash"
	noFloat  = "sums of fractions depend on their order. Count whole numbers, such as cents, with INCRBY"
	noPush   = "the server pushes no messages. Watches are in the etcd API"
	noScript = "scripts would run on different data at each node"
	noTake   = "two clients could be given the same value"
	noTwo    = "two keys cannot be changed together"
)

// refused says why commands that people know from Redis are not there.
var refused = map[string]string{
	"expire": noExpiry, "pexpire": noExpiry, "expireat": noExpiry, "pexpireat": noExpiry, "setex": noExpiry,
	"psetex": noExpiry, "getex": noExpiry, "hexpire": noExpiry, "hpexpire": noExpiry, "hsetex": noExpiry,
	"setnx": noLock, "msetnx": noLock, "hsetnx": noLock, "watch": noLock, "unwatch": noLock,
	"renamenx": noLock,
	"lpush":    noOrder, "rpush": noOrder, "lpop": noOrder, "rpop": noOrder, "lrange": noOrder, "llen": noOrder,
	"blpop": noOrder, "brpop": noOrder, "zadd": noOrder, "zrange": noOrder, "zscore": noOrder, "zincrby": noOrder,
	"zrem": noOrder, "xadd": noOrder, "xread": noOrder,
	"append": noText, "setrange": noText, "setbit": noText,
	"incrbyfloat": noFloat, "hincrbyfloat": noFloat,
	"subscribe": noPush, "psubscribe": noPush, "ssubscribe": noPush, "publish": noPush, "monitor": noPush,
	"eval": noScript, "evalsha": noScript, "fcall": noScript, "script": noScript,
	"spop": noTake, "getdel": noTake, "getset": noTake,
	"smove": noTwo, "rename": noTwo, "copy": noTwo, "sunionstore": noTwo, "sinterstore": noTwo, "sdiffstore": noTwo,
	"dbsize": "nodes do not know how many different keys all of them have. SCAN returns the keys",
	"flushall": "it would delete what other nodes write in the meantime, or not. SCAN returns the keys, and DEL " +
		"deletes them",
	"flushdb": "SCAN returns the keys, and DEL deletes them",
}
