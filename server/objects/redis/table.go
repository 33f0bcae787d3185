package redis

import (
	"cmp"
	"slices"
)

// commands has all commands by name. Numbers are those that Redis has in COMMAND INFO.
var commands map[string]*command

func init() {
	commands = map[string]*command{}
	for _, c := range table() {
		commands[c.name] = &c
	}
}

// table returns the commands with keys, and then the others.
func table() []command {
	all := slices.Concat(in("string", stringCommands()), in("generic", keyCommands()))
	all = append(all, in("set", []command{
		{name: "sadd", arity: -3, write: true, run: sadd, summary: "Adds elements to a set."},
		{name: "srem", arity: -3, write: true, run: srem, summary: "Removes elements from a set."},
		{name: "smembers", arity: 2, run: smembers, summary: "Returns all elements of a set."},
		{name: "sismember", arity: 3, run: sismember, summary: "Reports whether a set has an element."},
		{name: "smismember", arity: -3, run: smismember, summary: "Reports whether a set has elements."},
		{name: "scard", arity: 2, run: scard, summary: "Returns how many elements a set has."},
		{name: "sscan", arity: -3, run: sscan, summary: "Returns elements of a set, some at a time."},
	})...)
	all = append(all, in("hash", []command{
		{name: "hset", arity: -4, write: true, run: hset, summary: "Sets fields of a hash."},
		{name: "hmset", arity: -4, write: true, run: hset, summary: "Sets fields of a hash."},
		{name: "hget", arity: 3, run: hget, summary: "Returns a field of a hash."},
		{name: "hmget", arity: -3, run: hmget, summary: "Returns fields of a hash."},
		{name: "hgetall", arity: 2, run: hgetall, summary: "Returns all fields of a hash, with their values."},
		{name: "hdel", arity: -3, write: true, run: hdel, summary: "Removes fields from a hash."},
		{name: "hexists", arity: 3, run: hexists, summary: "Reports whether a hash has a field."},
		{name: "hlen", arity: 2, run: hlen, summary: "Returns how many fields a hash has."},
		{name: "hstrlen", arity: 3, run: hstrlen, summary: "Returns the length of a field's value."},
		{name: "hkeys", arity: 2, run: hkeys, summary: "Returns the names of all fields of a hash."},
		{name: "hvals", arity: 2, run: hvals, summary: "Returns the values of all fields of a hash."},
		{name: "hincrby", arity: 4, write: true, run: hincrby, summary: "Adds a whole number to a field."},
		{name: "hscan", arity: -3, run: hscan, summary: "Returns fields of a hash, some at a time."},
	})...)
	for i := range all { // most commands have one key, right behind the name
		c := &all[i]
		c.first, c.last, c.step = 1, cmp.Or(c.last, 1), cmp.Or(c.step, 1)
	}
	return append(all, others()...)
}

func stringCommands() []command {
	return []command{
		{name: "get", arity: 2, run: get, summary: "Returns the text or number of a key."},
		{name: "getex", arity: -2, write: true, reveals: true, run: getex,
			summary: "Returns the value of a key, and changes its expiry."},
		{name: "set", arity: -3, write: true, check: checkSet, run: set,
			summary: "Sets a key to a text or number, whatever it held."},
		{name: "setex", arity: 4, write: true, run: setex(seconds), summary: "Sets a key, with a TTL in seconds."},
		{name: "psetex", arity: 4, write: true, run: setex(milliseconds),
			summary: "Sets a key, with a TTL in milliseconds."},
		{name: "strlen", arity: 2, run: strlen, summary: "Returns the length of a text."},
		{name: "mget", arity: -2, last: -1, run: mget, summary: "Returns the texts or numbers of keys."},
		{name: "mset", arity: -3, last: -1, step: 2, write: true, run: mset, summary: "Sets keys, one by one."},
		{name: "incr", arity: 2, write: true, run: incr, summary: "Adds 1."},
		{name: "decr", arity: 2, write: true, run: decr, summary: "Subtracts 1."},
		{name: "incrby", arity: 3, write: true, run: incrby, summary: "Adds an integer."},
		{name: "decrby", arity: 3, write: true, run: decrby, summary: "Subtracts an integer."},
	}
}

// keyCommands returns the commands for keys of any type.
func keyCommands() []command {
	return []command{
		{name: "del", arity: -2, last: -1, write: true, run: del, summary: "Deletes keys."},
		{name: "unlink", arity: -2, last: -1, write: true, run: del, summary: "Deletes keys."},
		{name: "exists", arity: -2, last: -1, run: exists, summary: "Returns how many of the keys exist."},
		{name: "touch", arity: -2, last: -1, run: exists, summary: "Returns how many of the keys exist."},
		{name: "type", arity: 2, run: typeOf, summary: "Returns the type of a key."},
		{name: "expire", arity: -3, write: true, run: expire(seconds), summary: "Sets a TTL in seconds."},
		{name: "pexpire", arity: -3, write: true, run: expire(milliseconds), summary: "Sets a TTL in milliseconds."},
		{name: "expireat", arity: -3, write: true, run: expire(unixSeconds),
			summary: "Sets a deadline as a Unix time in seconds."},
		{name: "pexpireat", arity: -3, write: true, run: expire(unixMilliseconds),
			summary: "Sets a deadline as a Unix time in milliseconds."},
		{name: "persist", arity: 2, write: true, run: persist, summary: "Removes the deadline of a key."},
		{name: "ttl", arity: 2, run: ttl(seconds), summary: "Returns the TTL in seconds."},
		{name: "pttl", arity: 2, run: ttl(milliseconds), summary: "Returns the TTL in milliseconds."},
		{name: "expiretime", arity: 2, run: ttl(unixSeconds),
			summary: "Returns the deadline as a Unix time in seconds."},
		{name: "pexpiretime", arity: 2, run: ttl(unixMilliseconds),
			summary: "Returns the deadline as a Unix time in milliseconds."},
	}
}

// others returns the commands without keys.
func others() []command {
	all := in("generic", []command{
		{name: "scan", arity: -2, alone: true, inMulti: forbidden, run: scan, summary: "Returns keys, some at a time."},
		{name: "keys", arity: 2, alone: true, inMulti: forbidden, run: keys,
			summary: "Returns the keys that match a pattern."},
	})
	all = append(all, in("connection", []command{
		{name: "ping", arity: -1, run: ping, summary: "Returns PONG."},
		{name: "echo", arity: 2, run: echo, summary: "Returns its argument."},
		{name: "select", arity: 2, run: selectDB, summary: "Accepts database 0."},
		{name: "readonly", arity: 1, run: readonly, summary: "Reports that cluster mode is disabled."},
		{name: "client", arity: -2, alone: true, check: checkClient, run: client, summary: "Describes connections."},
		{name: "auth", arity: -2, alone: true, stranger: true, inMulti: forbidden, run: auth, summary: "Logs in."},
		{name: "hello", arity: -1, alone: true, stranger: true, inMulti: forbidden, run: hello,
			summary: "Chooses the protocol."},
		{name: "reset", arity: 1, alone: true, stranger: true, inMulti: executed, run: reset,
			summary: "Resets the connection."},
		{name: "quit", arity: -1, alone: true, stranger: true, inMulti: executed, run: quit,
			summary: "Closes the connection."},
	})...)
	all = append(all, in("transactions", []command{
		{name: "multi", arity: 1, immediate: true, inMulti: executed, run: multi, summary: "Starts a transaction."},
		{name: "exec", arity: 1, inMulti: executed, run: exec, summary: "Executes a transaction."},
		{name: "discard", arity: 1, immediate: true, inMulti: executed, run: discard,
			summary: "Discards a transaction."},
		{name: "unwatch", arity: 1, alone: true, run: unwatch, summary: "Withdraws a WATCH, which was refused."},
	})...)
	return append(all, in("server", []command{
		{name: "command", arity: -1, check: checkCommand, run: describe, summary: "Describes commands."},
		{name: "config", arity: -2, check: checkConfig, run: config, summary: "Returns settings."},
		{name: "dbsize", arity: 1, alone: true, inMulti: forbidden, run: dbsize,
			summary: "Estimates the number of keys."},
		{name: "info", arity: -1, alone: true, run: info, summary: "Describes the server."},
		{name: "role", arity: 1, run: role, summary: "Reports that this member accepts writes."},
		{name: "time", arity: 1, run: serverTime, summary: "Returns this member's time."},
	})...)
}

// in puts commands into a group of the documentation.
func in(group string, all []command) []command {
	for i := range all {
		all[i].group = group
	}
	return all
}
