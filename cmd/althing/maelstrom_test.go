package main

import (
	"strings"
	"testing"
)

func TestMaelstromFlags(t *testing.T) {
	for _, c := range []struct {
		args string
		want string // each word of it is in the message
	}{
		{"--workload=sql", "--workload=sql expected lin-kv kafka unique-ids"},
		{"--protocol=paxos99", "--protocol=paxos99 expected raft"},
		{"--protocol=causal", "--protocol=causal total order"},
		{"--workload=echo --protocol=raft", "--protocol=raft the workload echo uses no protocol"},
		{"--election-timeout=-1s", "--election-timeout=-1s 1ms"},
		{"--election-timeout=1us", "--election-timeout 1ms"},
		{"--election-timeout=2h", "--election-timeout=2h 1h"},
	} {
		code, _, msg := command(append([]string{"maelstrom"}, strings.Fields(c.args)...)...)
		for _, w := range strings.Fields(c.want) {
			if code != exitUsage || !strings.Contains(msg, w) {
				t.Errorf("%s: ends with %d and %q, without %q", c.args, code, msg, w)
			}
		}
	}
}
