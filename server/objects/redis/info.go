package redis

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// version7 is the version of Redis whose protocol and answers this is. Clients choose commands by it.
const version7 = "7.0.15"

// info is what tools look at first. ioredis waits until it says that nothing is loading.
func info(r *request) {
	n := r.c.s.Counts()
	up := int(time.Since(r.c.s.began).Seconds())
	sections := []struct{ name, text string }{
		{"Server", fmt.Sprintf("redis_version:%s\r\nredis_mode:standalone\r\nserver_name:althing\r\n"+
			"uptime_in_seconds:%d\r\n", version7, up)},
		{"Clients", fmt.Sprintf("connected_clients:%d\r\nmaxclients:%d\r\n", n.Connections, maxConnections)},
		{"Persistence", "loading:0\r\n"},
		{"Stats", fmt.Sprintf("total_connections_received:%d\r\ntotal_commands_processed:%d\r\n"+
			"rejected_connections:%d\r\n", n.Accepted, n.Requests, n.Refused)},
		{"Replication", "role:master\r\nconnected_slaves:0\r\n"},
		{"Cluster", "cluster_enabled:0\r\n"},
		{"Althing", ""},
		{"Keyspace", ""},
	}
	named := func(words ...string) bool {
		return slices.ContainsFunc(r.args[1:], func(arg []byte) bool {
			return slices.Contains(words, strings.ToLower(string(arg)))
		})
	}
	var texts []string
	for _, s := range sections {
		if len(r.args) > 1 && !named(strings.ToLower(s.name), "all", "everything", "default") {
			continue
		}
		switch s.name {
		case "Althing":
			stats := r.c.s.store.Stats()
			for _, name := range slices.Sorted(maps.Keys(stats)) {
				s.text += fmt.Sprintf("%s:%v\r\n", name, stats[name])
			}
		case "Keyspace":
			var err error
			if s.text, err = r.keyspaceSection(named("keyspace")); err != nil {
				r.fail(explain(err))
				return
			}
		}
		texts = append(texts, "# "+s.name+"\r\n"+s.text)
	}
	r.verbatim(strings.Join(texts, "\r\n"))
}

// serverTime is TIME: the clock by which this member hides expired keys.
func serverTime(r *request) {
	now := r.c.s.store.Now()
	r.array(2)
	r.text(strconv.FormatInt(now.Unix(), 10))
	r.text(strconv.Itoa(now.Nanosecond() / 1000))
}

// role replies as a primary without replicas does, because each member accepts writes.
func role(r *request) {
	r.array(3)
	r.text("master")
	r.number(0)
	r.array(0)
}

// settings are what redis-benchmark and client libraries ask for.
var settings = map[string]string{
	"save": "", "appendonly": "yes", // each write that was acknowledged is on disks
	"databases": "1", "maxclients": fmt.Sprint(maxConnections), "maxmemory": "0", "maxmemory-policy": "noeviction",
	"timeout": "0", "proto-max-bulk-len": fmt.Sprint(maxRequest),
}

var checkConfig = subcommands(map[string]int{"get": -3})

func config(r *request) {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if slices.ContainsFunc(r.args[2:], func(p []byte) bool {
			return newPattern([]byte(strings.ToLower(string(p)))).matches([]byte(name))
		}) {
			found = append(found, name)
		}
	}
	r.pairs(len(found))
	for _, name := range found {
		spelled := func(arg []byte) bool { return strings.EqualFold(string(arg), name) }
		if i := slices.IndexFunc(r.args[2:], spelled); i >= 0 { // Redis keeps the client's spelling.
			r.bulk(r.args[2+i])
		} else {
			r.text(name)
		}
		r.text(settings[name])
	}
}

var checkCommand = subcommands(map[string]int{"count": 2, "docs": -2, "info": -2, "list": -2})

// describe is COMMAND, which tells clients what there is.
func describe(r *request) {
	names := slices.Sorted(maps.Keys(commands))
	what := "INFO"
	if len(r.args) > 1 {
		what = strings.ToUpper(string(r.args[1]))
	}
	chosen := names
	if len(r.args) > 2 {
		chosen = nil
		for _, w := range r.args[2:] {
			chosen = append(chosen, strings.ToLower(string(w)))
		}
	}
	switch what {
	case "COUNT":
		r.number(int64(len(names)))
	case "LIST":
		r.array(len(names))
		for _, name := range names {
			r.text(name)
		}
	case "INFO":
		r.array(len(chosen))
		for _, name := range chosen {
			r.describe(commands[name])
		}
	case "DOCS":
		chosen = slices.DeleteFunc(slices.Clone(chosen), func(name string) bool { return commands[name] == nil })
		r.pairs(len(chosen))
		for _, name := range chosen {
			r.text(name)
			r.pairs(2)
			r.text("summary")
			r.text(commands[name].summary)
			r.text("group")
			r.text(commands[name].group)
		}
	}
}

// describe answers with an entry of COMMAND INFO.
func (r *request) describe(c *command) {
	if c == nil {
		r.null()
		return
	}
	flags := []string{"readonly"}
	switch {
	case c.write:
		flags[0] = "write"
	case c.first == 0:
		flags = nil
	}
	if c.stranger {
		flags = append(flags, "no_auth")
	}
	r.array(10)
	r.text(c.name)
	r.number(int64(c.arity))
	r.set(len(flags))
	for _, f := range flags {
		r.status(f)
	}
	r.number(int64(c.first))
	r.number(int64(c.last))
	r.number(int64(c.step))
	for range 4 { // categories, tips, other positions of keys, and commands below this one: none
		r.array(0)
	}
}
