// Package objects connects the client APIs of the Dynamo-style (leaderless) store to the store itself, to bucket
// properties and to users. The APIs are its subpackages: riak serves Riak's HTTP API, and redis the Redis protocol.
package objects

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"althing/protocol/dynamo"
)

// A Store does requests on the node of a member. All methods may be called by any goroutine.
type Store interface {
	// Do has a command done, and returns its answer. An error is a *Refusal if nothing was done, or ErrUnsure.
	Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error)

	// Keys returns full names of keys that begin with prefix, of all nodes that can be reached, from cursor on;
	// 0 is the beginning. It returns about limit of them, in an order that stays, and the cursor for the rest; 0
	// if there is none. What is there all the time is returned, and maybe twice.
	Keys(ctx context.Context, prefix string, cursor uint64, limit int) (keys []string, next uint64, err error)

	// Stats returns numbers of this node for people, by name.
	Stats() map[string]any
}

// ErrUnsure says that a write was begun, and that too few nodes answered: it may show later, or not.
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
	Invalid Reason = iota + 1 // the request makes no sense: never
	TooFew                    // fewer nodes can be reached than were asked for: later, or ask for less
	Behind                    // no node that can be reached has what the token stands for: later
	Busy                      // too much is under way: later
	Denied                    // this user may not do it
)

// Properties are those of a bucket. What its keys hold, and on how many nodes, is chosen before the bucket has keys.
type Properties struct {
	dynamo.Bucket
	// Quorums of requests that choose none: words as for a request, "2" or "quorum"; empty: quorum, and for DW the
	// same as W.
	R, W, PR, PW, DW string
}

// RedisBucket has the properties of all keys of the Redis API. It is the bucket "redis" of the HTTP API.
const RedisBucket = "default/redis"

// Strict returns p with the defaults of the Redis API: unless PR and PW say otherwise, a read or write that waits for a
// majority of the copies waits for a majority of the owners. Only then do reads and writes overlap during a partition.
func (p Properties) Strict() Properties {
	owners := func(q string) string {
		if n, err := strconv.Atoi(q); q == "one" || err == nil && 2*n <= cmp.Or(p.Copies, dynamo.Copies) {
			return ""
		}
		return "quorum"
	}
	p.PR, p.PW = cmp.Or(p.PR, owners(p.R)), cmp.Or(p.PW, owners(p.W))
	return p
}

// Buckets are the properties of all buckets. They are the same at all members.
type Buckets interface {
	// Properties returns those of a bucket; ok is false if it has the usual ones.
	Properties(bucket string) (p Properties, ok bool)
	// SetProperties changes them; nil: back to the usual ones. It needs a majority of the members.
	SetProperties(ctx context.Context, bucket string, p *Properties) error
	// Names returns the buckets that have properties of their own.
	Names() []string
}

// A Guard knows users.
type Guard interface {
	// Enabled reports whether requests need a user.
	Enabled() bool
	// Login returns a Refusal if the password is wrong.
	Login(ctx context.Context, name, password string) error
	// Allows reports whether a user may read or write a path: /buckets/BUCKET/keys/KEY, or /redis/KEY. Roles name
	// paths as they name keys of the etcd API.
	Allows(user, path string, write bool) bool
}
