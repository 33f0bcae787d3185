// Package objects connects the client APIs of the Dynamo-style (leaderless) store to the store itself, to bucket
// properties and to users. The APIs are its subpackages: riak serves Riak's HTTP API, and redis the Redis protocol.
package objects

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"althing/protocol/dynamo"
)

// A Store executes requests on a member's node. It is safe for concurrent use.
type Store interface {
	// Do executes a command. An error is a *Refusal if the command had no effect, or else ErrUnsure.
	Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error)

	// Keys returns full names of keys that begin with prefix, of all nodes that can be reached, from cursor on;
	// 0 is the beginning. It returns about limit of them, in an order that stays, and the cursor for the rest; 0
	// if there is none. A key is returned at least once if one of its values stays throughout the scan.
	Keys(ctx context.Context, prefix string, cursor uint64, limit int) (keys []string, next uint64, err error)

	// Now returns the time by which this member timestamps writes and hides expired values.
	Now() time.Time

	// Stats returns this node's statistics, by name.
	Stats() map[string]any
}

// ErrUnsure says that a write started but reached no quorum, so it may or may not become visible.
var ErrUnsure = errors.New("the outcome is unknown: the write may show later")

// A Refusal says why nothing was done.
type Refusal struct {
	Why  Reason
	Text string // for people
}

func (r *Refusal) Error() string { return r.Text }

// A Reason is what a client can do about a refusal.
type Reason uint8

const (
	Invalid Reason = iota + 1 // The request is invalid: do not retry.
	TooFew                    // The quorum is unreachable: retry later, or with a smaller one.
	Behind                    // No reachable node has the writes that the token covers: retry later.
	Busy                      // The node is overloaded: retry later.
	Denied                    // The user lacks the permission.
)

// Properties are those of a bucket. What its keys hold, and on how many nodes, is chosen before the bucket has keys.
type Properties struct {
	dynamo.Bucket
	// ZoneCopies, unless empty, is the declaration that Bucket.Placement stands for. Bucket.Copies is then its sum.
	ZoneCopies ZoneCopies `json:",omitempty"`
	// Quorums of requests that choose none: words as for a request, "2" or "quorum"; empty: DefaultQuorum, and for
	// DW the same as W.
	R, W, PR, PW, DW string
	// TTL, unless it is 0, is how many seconds a value of the Riak API lives if its write chooses no other time.
	TTL int64 `json:",omitempty"`
	// NonAtomicMulti, on RedisBucket, accepts transactions on several keys. They are atomic for each key, and not
	// across keys.
	NonAtomicMulti bool `json:",omitempty"`
	// Changing says that Bucket may be out of date, so that no key of the bucket can be served.
	Changing bool `json:",omitempty"`
}

// LocalQuorum is a majority of the copies in the zone of the member that receives a request.
const LocalQuorum = "local_quorum"

// DefaultQuorum returns R and W of a bucket that chooses none.
func (p Properties) DefaultQuorum() string {
	if p.ZoneCopies != "" {
		return LocalQuorum
	}
	return "quorum"
}

// RedisBucket has the properties of all keys of the Redis API. It is the bucket "redis" of the HTTP API.
const RedisBucket = "default/redis"

// RedisPrefix begins the names of the Redis API's keys in the store. The HTTP API has the bucket before the first
// slash, and no bucket is empty: so neither API reaches the keys of the other, and roles of one say nothing about the
// other.
const RedisPrefix = "/"

// RedisKeys returns the properties in the names of the Redis API's keys, given those of RedisBucket.
func RedisKeys(b dynamo.Bucket) dynamo.Bucket {
	return dynamo.Bucket{Content: dynamo.Any, Copies: cmp.Or(b.Copies, dynamo.Copies), Placement: b.Placement}
}

// Strict returns p with the defaults of the Redis API: unless PR and PW say otherwise, a read or write that waits for a
// majority of the copies waits for a majority of the owners. Only then do reads and writes overlap during a partition.
// Likewise, a local quorum is one of local owners.
func (p Properties) Strict() Properties {
	owners := func(q string) string {
		if cmp.Or(q, p.DefaultQuorum()) == LocalQuorum {
			return LocalQuorum
		}
		if n, err := strconv.Atoi(q); q == "one" || err == nil && 2*n <= cmp.Or(p.Copies, dynamo.Copies) {
			return ""
		}
		return "quorum"
	}
	p.PR, p.PW = cmp.Or(p.PR, owners(p.R)), cmp.Or(p.PW, owners(p.W))
	return p
}

// A Change returns the properties that are to replace the current ones.
type Change func(current Properties) (Properties, error)

// Buckets are the properties of all buckets. They are the same at all members.
type Buckets interface {
	// Properties returns those of a bucket. If ok is false, it has the defaults, and only p.Changing is valid.
	Properties(bucket string) (p Properties, ok bool)
	// Update changes them atomically. It needs a majority of the members. A change of Properties.Bucket needs all of
	// them, and fails with ErrBucketInUse if the bucket has keys.
	Update(ctx context.Context, bucket string, defaults Properties, change Change) error
	// Names returns the buckets that have properties of their own.
	Names() []string
}

// A Guard authenticates and authorizes users.
type Guard interface {
	// Enabled reports whether requests need a user.
	Enabled() bool
	// Login returns a Refusal if the password is wrong.
	Login(ctx context.Context, name, password string) error
	// Allows reports whether a user may read or write a path: /buckets/BUCKET/keys/KEY, or /redis/KEY. Roles name
	// paths as they name keys of the etcd API.
	Allows(user, path string, write bool) bool
}
