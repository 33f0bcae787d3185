package redis

import (
	"fmt"
	"strings"
)

// These are the reasons why commands of Redis are not supported, each with an alternative if there is one.
const (
	noCondition = "the condition could hold on both sides of a partition. Use locks or transactions of the etcd API"
	noOrder     = "concurrent updates of ordered types cannot be merged. Use strings, counters, sets or hashes"
	noEdit      = "concurrent edits of a string would overwrite each other. SET the whole value, or use a set or a hash"
	noFloat     = "floating-point sums depend on the order of the additions. Use INCRBY with a unit such as cents"
	noPush      = "the server does not push messages. Use watches of the etcd API"
	noScript    = "a script would see different data at each member. Use MULTI to update one key atomically"
	noTake      = "two clients could receive the same value. Use a transaction of the etcd API"
	noTwoKeys   = "two keys cannot be updated atomically. Read the source, and then write the destination"
	noFieldTTL  = "only whole keys expire. Use EXPIRE, or a key for each field"
	noFlush     = "keys cannot be deleted atomically across members. Use SCAN and DEL"
)

// refused has the reason for each well-known command that is not supported.
var refused = func() map[string]string {
	all := map[string]string{}
	for why, names := range map[string]string{
		noCondition: "setnx msetnx hsetnx renamenx watch",
		noOrder:     "lpush rpush lpop rpop lrange llen blpop brpop zadd zrange zscore zincrby zrem xadd xread",
		noEdit:      "append setrange setbit",
		noFloat:     "incrbyfloat hincrbyfloat",
		noPush:      "subscribe psubscribe ssubscribe publish monitor",
		noScript:    "eval evalsha fcall script",
		noTake:      "spop getdel getset",
		noTwoKeys:   "smove rename copy sunionstore sinterstore sdiffstore",
		noFieldTTL:  "hexpire hpexpire hsetex",
		noFlush:     "flushall flushdb",
	} {
		for _, name := range strings.Fields(names) {
			all[name] = why
		}
	}
	return all
}()

func replyUnsupported(what, why string) string { return "ERR " + what + " is not supported: " + why }

// replyUnknown is the reply to a command that is not in the table.
func replyUnknown(name string) string {
	if why := refused[name]; why != "" {
		return replyUnsupported(strings.ToUpper(name), why)
	}
	return fmt.Sprintf("ERR unknown command '%.64s': COMMAND LIST returns the supported ones", name)
}
