package redis

import (
	"cmp"
	"strings"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// bucket is where operators set the number of copies and the quorums of all keys of this API.
const bucket = objects.RedisBucket

// prefix begins the names of the keys in the store.
const prefix = objects.RedisPrefix

// A plan is what the properties of the bucket come to.
type plan struct {
	of                  objects.Properties
	begin               string // of the names of keys in the store
	read, write, remove string // quorums, as a command has them
	recheck             string // see dynamo.Command.Recheck
}

// name returns the name of a key in the store.
func (p *plan) name(key []byte) string { return p.begin + string(key) }

// plan returns the plan for a request. Operators may change the properties at any time.
func (s *Server) plan() *plan {
	x, _ := s.buckets.Properties(bucket)
	p := s.latest.Load()
	if p == nil || p.of != x {
		p = &plan{of: x, begin: objects.RedisKeys(x.Bucket).Key(prefix)}
		x = x.Strict()
		p.read = quorums("r", x.R, "pr", x.PR)
		p.write = quorums("w", x.W, "pw", x.PW, "dw", x.DW)
		// The read before a change takes its number of owners from pw.
		r := cmp.Or(x.R, x.DefaultQuorum())
		p.remove = quorums("r", r, "w", x.W, "pw", cmp.Or(x.PW, x.PR), "dw", x.DW)
		if x.PW != "quorum" && x.PW != objects.LocalQuorum { // Otherwise two writes overlap, so w does.
			p.recheck = r
		}
		s.latest.Store(p)
	}
	return p
}

// quorums takes names and values by turns.
func quorums(pairs ...string) string {
	var all []string
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			all = append(all, pairs[i]+"="+pairs[i+1])
		}
	}
	return strings.Join(all, ",")
}

// do executes a command whose key has its name from a plan.
func (s *Server) do(c *dynamo.Command) (*dynamo.Answer, error) {
	return objects.DoInBucket(s.ctx, s.store, c, func() bool {
		p := s.plan()
		return !p.of.Changing && strings.HasPrefix(c.Key, p.begin)
	})
}

// now returns the time by which this member hides expired keys.
func (s *Server) now() dynamo.Instant { return dynamo.InstantOf(s.store.Now()) }
