package redis

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"althing/crdt"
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
		p.remove = quorums("r", cmp.Or(x.R, x.DefaultQuorum()), "w", x.W, "pw", cmp.Or(x.PW, x.PR), "dw", x.DW)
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

// An entry is what a key holds: of a text, a set and a hash usually one.
type entry struct {
	isText, isSet, isHash bool
	text                  []byte
	elements              [][]byte
	fields                []dynamo.Field
	token                 string
	changed               int
}

func newEntry(a *dynamo.Answer) *entry {
	e := &entry{token: a.Token, changed: a.Changed}
	for i := range a.Fields {
		f := &a.Fields[i]
		switch {
		case len(f.Path) > 0:
			e.isHash = true
			e.fields = append(e.fields, *f)
		case f.Kind == crdt.Set:
			e.isSet, e.elements = true, f.Values
		default:
			e.isText, e.text = true, f.Values[0]
		}
	}
	return e
}

func (e *entry) exists() bool { return e.isText || e.isSet || e.isHash }

// kind returns the type as TYPE does.
func (e *entry) kind() string {
	switch {
	case e.isText:
		return "string"
	case e.isSet:
		return "set"
	case e.isHash:
		return "hash"
	}
	return "none"
}

// field returns the value of a field of a hash. The fields are in order.
func (e *entry) field(name []byte) (value []byte, ok bool) {
	i, ok := slices.BinarySearchFunc(e.fields, string(name), func(f dynamo.Field, name string) int {
		return strings.Compare(f.Path[0], name)
	})
	if !ok {
		return nil, false
	}
	return e.fields[i].Values[0], true
}

// errType is what Redis says if a command is for another type.
var errType = errors.New("WRONGTYPE Operation against a key holding the wrong kind of value")

// get reads a key.
func (s *Server) get(key []byte) (*entry, error) {
	p := s.plan()
	return s.do(&dynamo.Command{Verb: "get", Key: p.name(key), Quorums: p.read})
}

// change makes changes of a key. The entry says how many elements or fields are new, and no more.
func (s *Server) change(key []byte, changes ...dynamo.Change) (*entry, error) {
	p := s.plan()
	return s.parts(&dynamo.Command{Verb: "change", Key: p.name(key), Quorums: p.write}, changes)
}

// maxChanges is how many changes happen together. The store takes few more, as it serves nobody else meanwhile.
const maxChanges = 1000

// parts makes changes, many of them in several parts.
func (s *Server) parts(c *dynamo.Command, changes []dynamo.Change) (e *entry, err error) {
	count := 0
	for part := range slices.Chunk(changes, maxChanges) {
		c.Changes = part
		if e, err = s.do(c); err != nil {
			return nil, err
		}
		count += e.changed
	}
	e.changed = count
	return e, nil
}

// after makes changes that undo something, such as a removal. They come after all writes that were acknowledged, also
// where the node that makes them was down meanwhile: so it asks others first.
func (s *Server) after(key []byte, changes ...dynamo.Change) (*entry, error) {
	p, removes := s.plan(), changes[0].Do != dynamo.Assign
	c := dynamo.Command{Verb: "change", Key: p.name(key), Quorums: p.remove, Back: removes}
	e, err := s.parts(&c, changes)
	if err == nil && removes && e.changed > 0 && !e.exists() {
		s.reapLater(key)
	}
	return e, err
}

func (s *Server) do(c *dynamo.Command) (*entry, error) {
	a, err := objects.DoInBucket(s.ctx, s.store, c, func() bool {
		p := s.plan()
		return !p.of.Changing && strings.HasPrefix(c.Key, p.begin)
	})
	if err != nil {
		return nil, err
	}
	return newEntry(a), nil
}

// explain returns an error as clients of Redis know it. They send a request again after some of these codes: so these
// are for requests that did nothing.
func explain(err error) string {
	var r *objects.Refusal
	switch {
	case errors.Is(err, errType):
		return errType.Error()
	case errors.Is(err, objects.ErrUnsure):
		return "UNSURE " + err.Error()
	case !errors.As(err, &r):
		return "ERR " + err.Error()
	}
	switch r.Why {
	case objects.Invalid:
		switch {
		case strings.Contains(r.Text, dynamo.WrongType):
			return errType.Error()
		case strings.Contains(r.Text, dynamo.NoNumber):
			return "ERR value is not an integer or out of range"
		case strings.Contains(r.Text, dynamo.Overflow):
			return "ERR increment or decrement would overflow"
		}
	case objects.TooFew:
		return "NOREPLICAS too few nodes can be reached: " + r.Text
	case objects.Behind, objects.Busy:
		return "TRYAGAIN " + r.Text
	case objects.Denied:
		return "NOPERM " + r.Text
	}
	return "ERR " + r.Text
}
