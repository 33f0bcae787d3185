package riak

import (
	"crypto/rand"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// name returns the full name of the key.
func (q *request) name() string { return q.bucket.Key(q.id + "/" + q.key) }

// do executes a command for the key.
func (q *request) do(c *dynamo.Command) (*dynamo.Answer, error) {
	a, err := objects.DoInBucket(q.ctx, q.Store, c, func() bool {
		p := q.properties()
		return !p.Changing && p.Bucket == q.bucket.Bucket
	})
	if err == nil && c.Verb == "get" && !q.kind.data() && len(a.Values) == 0 {
		a.Token = dynamo.Absent(a.Token, c.Key) // For X-Riak-If-Not-Modified, an expired object is a deleted one.
	}
	return a, err
}

// read gets the key as the request asks for it.
func (q *request) read(token string) (*dynamo.Answer, error) {
	quorums, err := q.reads(&q.bucket)
	if err != nil {
		return nil, err
	}
	return q.do(&dynamo.Command{Verb: "get", Quorums: quorums, Key: q.name(), Token: token})
}

// get answers with a value, or with siblings.
func (q *request) get() {
	token, err := q.token()
	if err != nil {
		q.failWith(err)
		return
	}
	a, err := q.read(token)
	if err != nil {
		q.fault(err)
		return
	}
	if q.conditional() {
		if status := q.judge(a); status != 0 {
			q.notice(a)
			q.w.WriteHeader(status)
			return
		}
	}
	q.show(http.StatusOK, a)
}

// fault answers with an error of this API, or of the store.
func (q *request) fault(err error) {
	if p := (*problem)(nil); errors.As(err, &p) {
		q.failWith(err)
		return
	}
	q.refuse(err)
}

// notice sets the headers that say which state of the key the answer is about.
func (q *request) notice(a *dynamo.Answer) {
	h := q.w.Header()
	h[vclockHeader] = []string{encodeToken(a.Token)}
	if len(a.Values) > 0 {
		h["Etag"] = []string{etag(a.Values)}
		h["Last-Modified"] = []string{q.lastModified(a.Values)}
	}
	if len(a.Values) == 1 {
		q.showTTL(h, &a.Values[0])
	}
}

// A browser that shows a value must not run it as a page of this server, which could do all that its user may.
var sandbox, nosniff = []string{"sandbox"}, []string{"nosniff"}

// show answers with what a key holds. The status is for a single value.
func (q *request) show(status int, a *dynamo.Answer) {
	if q.vtag != "" {
		one := *a
		if one.Values = nil; q.pick(a) >= 0 {
			one.Values = a.Values[q.pick(a):][:1:1]
		}
		a = &one
	}
	q.notice(a)
	switch len(a.Values) {
	case 0:
		q.fail(http.StatusNotFound, "not found")
	case 1:
		h := q.w.Header()
		body, err := openValue(a.Values[0].Value, h)
		if err != nil {
			q.fail(http.StatusInternalServerError, err.Error())
			return
		}
		q.linkUp(h)
		h["Content-Security-Policy"], h["X-Content-Type-Options"] = sandbox, nosniff
		h["Content-Length"] = []string{strconv.Itoa(len(body))}
		q.w.WriteHeader(status)
		_, _ = q.w.Write(body) // a client that has gone needs no answer
	default:
		q.siblings(a)
	}
}

// pick returns which value has the vtag that the client chose, or -1.
func (q *request) pick(a *dynamo.Answer) int {
	for i := range a.Values {
		if vtag(&a.Values[i]) == q.vtag {
			return i
		}
	}
	return -1
}

// linkUp adds the link to the bucket, and joins all links into one line: some clients read only one.
func (q *request) linkUp(h http.Header) {
	h["Link"] = []string{strings.Join(append(h["Link"], "<"+q.path(buckets, "")+`>; rel="up"`), ", ")}
}

// put writes a value.
func (q *request) put() {
	value, err := readValue(q.r)
	if err != nil {
		q.failWith(err)
		return
	}
	a, ok := q.write(&dynamo.Command{Verb: "put", Value: value, Back: q.body})
	if !ok {
		return
	}
	status := http.StatusOK
	if q.chosen {
		q.w.Header().Set("Location", q.path(keys, q.key))
		status = http.StatusCreated
	}
	if q.body {
		q.show(status, a)
		return
	}
	if status == http.StatusOK {
		status = http.StatusNoContent
	}
	q.w.Header()[vclockHeader] = []string{encodeToken(a.Token)}
	q.done(status)
}

// delete deletes a key of any type. That nothing was there is fine: the result is the same.
func (q *request) delete() {
	q.W = or(q.W, q.RW)
	if a, ok := q.write(&dynamo.Command{Verb: "del"}); ok {
		q.w.Header()[vclockHeader] = []string{encodeToken(a.Token)}
		q.done(http.StatusNoContent)
	}
}

// write has a command done that changes the key, and answers the request if that fails.
func (q *request) write(c *dynamo.Command) (*dynamo.Answer, bool) {
	var err error
	var ttl int64
	c.Key = q.name()
	if c.Quorums, err = q.writes(&q.bucket); err == nil {
		c.Token, err = q.token()
	}
	if err == nil && c.Verb != "del" {
		ttl, err = q.ttl()
	}
	if err != nil {
		q.failWith(err)
		return nil, false
	}
	if q.conditional() {
		if q.kind.data() {
			q.fail(http.StatusBadRequest, "a data type keeps concurrent changes: a condition says nothing about it")
			return nil, false
		}
		if !q.passes(c) {
			return nil, false
		}
	}
	if c.Token == "" && c.Verb == "put" && q.bucket.Content == dynamo.Siblings {
		c.Token = dynamo.Unseen(c.Key) // as in Riak: it replaces nothing
	}
	if ttl > 0 {
		c.Deadline = q.now() + dynamo.Instant(ttl*1000)
	}
	a, err := q.do(c)
	if err != nil {
		q.refuse(err)
		return nil, false
	}
	return a, true
}

// passes reports whether the conditions of a write hold, and answers the request if not. The write then replaces
// what they were compared with, and no more.
func (q *request) passes(c *dynamo.Command) bool {
	read := dynamo.Command{Verb: "get", Key: c.Key, Token: c.Token}
	if r := or(q.R, q.bucket.R); r != "" && q.bucket.ZoneCopies != "" { // The default may not exist in this zone.
		read.Quorums = "r=" + r
	}
	a, err := q.do(&read)
	if err != nil {
		q.refuse(err)
		return false
	}
	if status := q.judge(a); status != 0 {
		q.notice(a)
		text := "a condition of the request does not hold"
		if status == http.StatusConflict {
			text = "the key was changed since that vector clock"
		}
		q.fail(status, text)
		return false
	}
	if c.Token == "" {
		c.Token = a.Token
	}
	return true
}

// newKey returns a key that nobody has.
func newKey() string { return rand.Text() }

// properties returns those of the bucket.
func (q *request) properties() objects.Properties {
	p, ok := q.Buckets.Properties(q.id)
	if !ok {
		p.Bucket = q.kind.usual().Bucket
	}
	return p
}

// usual returns the properties of buckets that have none of their own.
func (k *kind) usual() objects.Properties {
	return objects.Properties{Bucket: dynamo.Bucket{Content: k.content, Copies: dynamo.Copies}}
}
