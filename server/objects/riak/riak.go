// Package riak serves Riak's HTTP API on the Dynamo-style store, for Riak clients and curl.
// docs/operating/dynamo.md has the reference and the differences from Riak.
//
// # Terms
//
//	kind      what a path calls a bucket type: default for any values, counters, sets and maps
//	sibling   one of several values that were written without knowledge of each other
//	vclock    the token of package dynamo, in base64
//	vtag      the name of the write that brought a value; the ETag if there are no siblings
//
// # Names
//
// A key is stored as KIND/BUCKET/KEY, where a slash and a percent sign in BUCKET are escaped. So the keys of a bucket
// have a prefix of their own, and no other API has the same names as long as its own begin with another word.
package riak

import (
	"context"
	"net/http"
	"time"

	"althing/server/objects"
)

// Options are what the API needs.
type Options struct {
	Store    objects.Store
	Buckets  objects.Buckets
	Settings objects.SettingsStore // nil: the defaults, which cannot be changed
	Guard    objects.Guard         // nil: no request needs a user
	Node     string                // the name of this node, for people
}

// A server answers requests.
type server struct{ Options }

// New returns the API as a handler. It wants the path as the client sent it: in front of it belongs no
// http.ServeMux, which would change the names of keys. Who serves it also keeps the pages of other sites away, as
// package gateway does.
func New(o Options) http.Handler { return &server{o} }

// A request is under way.
type request struct {
	*server
	w    http.ResponseWriter
	r    *http.Request
	ctx  context.Context
	user string
	address
	params
	id     string // of the bucket
	bucket objects.Properties
}

// reading reports whether the request changes nothing.
func (q *request) reading() bool {
	return q.r.Method == http.MethodGet || q.r.Method == http.MethodHead
}

// ServeHTTP implements http.Handler.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := request{server: s, w: w, r: r, ctx: r.Context()}
	if r.URL.Path == "/ping" { // whoever watches the server needs no user
		if q.allows(http.MethodGet) {
			q.text(http.StatusOK, "OK")
		}
		return
	}
	if r.URL.Path == "/" { // The list is the same in every cluster, and Riak needs no user for it either.
		if q.allows(http.MethodGet) {
			q.listResources()
		}
		return
	}
	if !q.login() {
		return
	}
	if r.URL.Path == "/stats" {
		if q.allows(http.MethodGet) && q.may("/stats") {
			q.stats()
		}
		return
	}
	if r.URL.Path == settingsPath && s.Settings != nil {
		q.settings()
		return
	}
	plusAsSpace, err := q.plusAsSpace()
	if err == nil {
		q.address, err = parseAddress(r.URL, plusAsSpace)
	}
	if err == nil {
		q.params, err = parseParams(r.URL.RawQuery)
	}
	if err != nil {
		q.fault(err)
		return
	}
	if q.timeout > 0 {
		var cancel context.CancelFunc
		q.ctx, cancel = context.WithTimeout(q.ctx, q.timeout)
		defer cancel()
	}
	q.route()
}

// route calls the method for what the path names.
func (q *request) route() {
	if q.part == buckets {
		if q.allows(http.MethodGet) {
			q.listBuckets()
		}
		return
	}
	if q.part == typeProps {
		q.typeProps()
		return
	}
	q.id = q.bucketID()
	q.bucket = q.properties()
	if q.part == props || q.old && q.key == "" && q.r.Method != http.MethodPost {
		q.props()
		return
	}
	if q.key == "" {
		q.keyless()
		return
	}
	if !q.open() && !q.may(q.guarded(q.key)) {
		return
	}
	switch {
	case q.part == counters:
		q.oldCounter()
	case q.part == datatypes:
		q.datatype()
	case q.reading() && q.who:
		q.copies()
	case q.r.Method == http.MethodDelete:
		q.delete()
	case q.kind.data():
		q.datatypeAsObject()
	case q.allows(http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete):
		if q.reading() {
			q.get()
		} else {
			q.put()
		}
	}
}

// keyless answers requests for /buckets/B/keys and the like: lists, and values whose key is to be chosen.
func (q *request) keyless() {
	switch {
	case q.slash && (!q.reading() || q.list == ""): // clients list keys with a slash at the end
		q.fail(http.StatusBadRequest, "the key is empty")
	case q.r.Method == http.MethodPost && q.part != counters:
		q.key, q.chosen = newKey(), true
		if !q.may(q.guarded(q.key)) {
			return
		}
		if q.part == datatypes {
			q.datatype()
		} else if q.kind.data() {
			q.fail(http.StatusBadRequest, "a key of the type "+q.kind.name+" is made under "+q.path(datatypes, ""))
		} else {
			q.put()
		}
	case q.part != keys:
		q.fail(http.StatusNotFound, "the path lacks a key")
	case q.allows(http.MethodGet, http.MethodPost):
		q.listKeys()
	}
}

// login finds out whose request it is.
func (q *request) login() bool {
	if q.open() {
		return true
	}
	name, password, ok := q.r.BasicAuth()
	text := "this server needs the name and the password of a user"
	if ok {
		err := q.Guard.Login(q.ctx, name, password)
		if err == nil {
			q.user = name
			return true
		}
		if !refused(err, objects.Denied, objects.Invalid) {
			q.refuse(err)
			return false
		}
		text = err.Error()
	}
	q.w.Header().Set("WWW-Authenticate", `Basic realm="althing", charset="UTF-8"`)
	q.fail(http.StatusUnauthorized, text)
	return false
}

// open reports whether requests need no user.
func (q *request) open() bool { return q.Guard == nil || !q.Guard.Enabled() }

// sees reports whether the user may read a path.
func (q *request) sees(path string) bool { return q.open() || q.Guard.Allows(q.user, path, false) }

// may reports whether the user may do this request to a path, and answers it if not.
func (q *request) may(path string) bool {
	write := !q.reading()
	if q.open() || q.Guard.Allows(q.user, path, write) {
		return true
	}
	verb := "read"
	if write {
		verb = "write"
	}
	q.fail(http.StatusForbidden, "user "+q.user+" may not "+verb+" "+path)
	return false
}

// slowest is how long a client may take for a part of an answer that comes in parts.
const slowest = time.Minute
