package riak

import (
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/server/objects/objectstest"
)

// expiring returns a cluster whose time a test moves, and the API of one of its nodes.
func expiring(t *testing.T) (*objectstest.Cluster, *site) {
	c := objectstest.New(3)
	return c, serve(t, Options{Store: c.Node(1)})
}

// wantTTL fails unless a response shows this remaining TTL; empty: none.
func wantTTL(t *testing.T, a answer, want string) {
	t.Helper()
	if got := a.Header.Get("X-Riak-TTL"); got != want {
		t.Errorf("%s %s: the TTL is %q, want %q", a.Request.Method, a.Request.URL.Path, got, want)
	}
}

func TestTTL(t *testing.T) {
	for _, props := range []string{`{"allow_mult":true}`, `{"allow_mult":false}`} {
		c, s := expiring(t)
		const path = "/buckets/b/keys/k"
		s.want(204, "", "PUT", "/buckets/b/props", `{"props":`+props+`}`)
		wantTTL(t, s.want(200, "x", "PUT", path+"?returnbody=true", "x", "X-Riak-TTL: 10"), "10")
		c.Pass(4500 * time.Millisecond)
		wantTTL(t, s.want(200, "", "HEAD", path, ""), "6")
		s.want(200, `{"keys":["k"]}`, "GET", "/buckets/b/keys?keys=true", "")
		c.Pass(7 * time.Second)
		gone := s.want(404, "not found\n", "GET", path, "")
		wantTTL(t, gone, "")
		s.want(200, `{"keys":[]}`, "GET", "/buckets/b/keys?keys=true", "")

		// Each write has its own TTL: it inherits none from the value that it replaces.
		first := s.want(200, "y", "PUT", path+"?returnbody=true", "y", "X-Riak-TTL: 2", clockOf(gone))
		wantTTL(t, s.want(200, "z", "PUT", path+"?returnbody=true", "z", clockOf(first)), "")
		c.Pass(4 * time.Second)
		s.want(200, "z", "GET", path, "")

		// The value that an expired one has replaced does not come back.
		s.want(204, "", "PUT", path, "last", "X-Riak-TTL: 1", clockOf(s.do("GET", path, "")))
		c.Pass(3 * time.Second)
		s.want(404, "not found\n", "GET", path+"?r=all", "")
	}
}

func TestTTLOfSiblings(t *testing.T) {
	c, s := expiring(t)
	const path = "/buckets/b/keys/k"
	s.want(204, "", "PUT", path, "short", "X-Riak-TTL: 2")
	s.want(204, "", "PUT", path, "long", "X-Riak-TTL: 6")
	all := s.want(300, "…", "PUT", path+"?returnbody=true", "lasting", "Accept: multipart/mixed")
	wantTTL(t, all, "")
	_, params, _ := mime.ParseMediaType(all.Header.Get("Content-Type"))
	var ttls []string
	r := multipart.NewReader(strings.NewReader(all.text), params["boundary"])
	for p, err := r.NextPart(); err == nil; p, err = r.NextPart() {
		ttls = append(ttls, p.Header.Get("X-Riak-TTL"))
	}
	if !slices.Equal(ttls, []string{"2", "6", ""}) {
		t.Errorf("the siblings have the TTLs %q", ttls)
	}
	short := path + "?vtag=" + strings.Fields(s.do("GET", path, "").text)[1]
	wantTTL(t, s.want(200, "short", "GET", short, ""), "2")

	c.Pass(4 * time.Second)
	s.want(404, "not found\n", "GET", short, "")
	two := s.want(300, "Siblings:\n…", "GET", path, "", "If-None-Match: "+all.Header.Get("Etag"))
	if len(strings.Fields(two.text)) != 3 {
		t.Errorf("after the first has expired: %q", two.text)
	}
	c.Pass(4 * time.Second)
	wantTTL(t, s.want(200, "lasting", "GET", path, ""), "")
}

// TestTTLConditions: for conditions and returnbody, an expired value does not exist.
func TestTTLConditions(t *testing.T) {
	c, s := expiring(t)
	const path, blind = "/buckets/b/keys/k", "/buckets/b/keys/blind"
	s.want(204, "", "PUT", blind, "x", "X-Riak-TTL: 2")
	live := s.want(200, "x", "PUT", path+"?returnbody=true", "x", "X-Riak-TTL: 2")
	tag := live.Header.Get("Etag")
	wantTTL(t, s.want(304, "", "GET", path, "", "If-None-Match: "+tag), "2")
	s.want(412, "a condition…", "PUT", path, "y", "If-None-Match: *")
	c.Pass(4 * time.Second)
	s.want(404, "not found\n", "GET", path, "", "If-None-Match: "+tag)
	s.want(404, "not found\n", "GET", path, "", "If-Modified-Since: "+live.Header.Get("Last-Modified"))
	s.want(404, "not found\n", "GET", path, "", clockOf(live))
	s.want(412, "a condition…", "PUT", path, "y", "If-Match: "+tag)
	s.want(412, "a condition…", "DELETE", path, "", "If-Match: *")
	s.want(409, "the key was changed…", "PUT", path, "y", currentHeader+": "+live.Header.Get(vclockHeader))
	s.want(200, "y", "PUT", path+"?returnbody=true", "y", "If-None-Match: *")

	absent := s.want(404, "not found\n", "GET", blind, "")
	s.want(200, "y", "PUT", blind+"?returnbody=true", "y", currentHeader+": "+absent.Header.Get(vclockHeader),
		"X-Riak-TTL: 1")
	c.Pass(3 * time.Second)
	s.want(200, "z", "PUT", blind+"?returnbody=true", "z")
}

func TestTTLOfBucket(t *testing.T) {
	c, s := expiring(t)
	const props, keys = "/buckets/b/props", "/buckets/b/keys/"
	s.want(204, "", "PUT", keys+"before", "x")
	s.want(204, "", "PUT", props, `{"props":{"ttl":2}}`)
	s.want(204, "", "PUT", props, `{"props":{"r":1}}`)
	shown := propsOf(s, props)
	if shown["ttl"] != 2.0 {
		t.Errorf("the properties are %v", shown)
	}
	s.want(204, "", "PUT", props, encode(map[string]any{"props": shown}))
	s.want(204, "", "PUT", keys+"default", "x")
	generated := s.want(201, "", "POST", "/buckets/b/keys", "x").Header.Get("Location")
	s.want(204, "", "PUT", keys+"off", "x", "X-Riak-TTL: 0")
	s.want(204, "", "PUT", keys+"meta", "x", "X-Riak-Meta-Althing-TTL: 60")
	s.want(204, "", "PUT", keys+"both", "x", "X-Riak-Meta-Althing-TTL: 60", "X-Riak-TTL: 1")
	s.want(204, "", "PUT", keys+"own", "x", "X-Riak-Meta-TTL: 60") // an application's own metadata
	for _, off := range []string{`0`, `null`} {
		s.want(204, "", "PUT", props, `{"props":{"ttl":2}}`)
		s.want(204, "", "PUT", props, `{"props":{"ttl":`+off+`}}`)
		if ttl, ok := propsOf(s, props)["ttl"]; ok {
			t.Errorf("after %s, the TTL is %v", off, ttl)
		}
	}
	s.want(204, "", "PUT", keys+"after", "x")
	c.Pass(4 * time.Second)
	for _, path := range []string{keys + "default", generated, keys + "both", keys + "own"} {
		s.want(404, "not found\n", "GET", path, "")
	}
	for _, key := range []string{"before", "off", "meta", "after"} {
		s.want(200, "x", "GET", keys+key, "")
	}
}

func TestTTLRefused(t *testing.T) {
	s := one(t)
	const path, expected = "/buckets/b/keys/k", ": expected a whole number of seconds…"
	for _, bad := range []string{"", "-1", "+1", "1.5", "1e3", "10s", "1, 2", "1800000000", "99999999999999999999"} {
		s.want(400, ttlHeader+expected, "PUT", path, "x", "X-Riak-TTL: "+bad)
		s.want(400, ttlMetaHeader+expected, "PUT", path, "x", ttlMetaHeader+": "+bad)
	}
	s.want(404, "not found\n", "GET", path, "")
	for _, bad := range []string{`-1`, `1.5`, `"5"`, `true`, `[]`, `1800000000`} {
		s.want(400, "ttl"+expected, "PUT", "/buckets/b/props", `{"props":{"ttl":`+bad+`}}`)
	}
	const datatype = ": counters, sets and maps of this API do not expire…"
	s.want(400, ttlHeader+datatype, "POST", "/types/sets/buckets/b/datatypes/k", `{"add":"x"}`, "X-Riak-TTL: 5")
	s.want(400, ttlHeader+datatype, "POST", "/buckets/b/counters/k", "1", "X-Riak-TTL: 5")
	s.want(404, "not found\n", "GET", "/buckets/b/counters/k", "")
	s.want(400, "ttl"+datatype, "PUT", "/types/maps/buckets/b/props", `{"props":{"ttl":5}}`)
	s.want(400, "ttl: keys of the Redis API have no default…", "PUT", "/buckets/redis/props", `{"props":{"ttl":5}}`)
}
