package riak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// A site is the API of one node on a port of this machine.
type site struct {
	t   *testing.T
	url string
}

// An answer is what a client got.
type answer struct {
	*http.Response
	text string
}

// serve starts the API of a node.
func serve(t *testing.T, o Options) *site {
	t.Helper()
	if o.Buckets == nil {
		o.Buckets = objectstest.NewBuckets()
	}
	if o.Settings == nil {
		o.Settings = new(objectstest.Settings)
	}
	s := httptest.NewServer(New(o))
	t.Cleanup(s.Close)
	return &site{t, s.URL}
}

// one returns the API of a cluster of three nodes.
func one(t *testing.T) *site { return serve(t, Options{Store: objectstest.New(3).Node(1), Node: "a"}) }

// do sends a request. Headers are "Name: value".
func (s *site) do(method, path, body string, headers ...string) answer {
	s.t.Helper()
	r, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "text/plain")
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	a, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = a.Body.Close() }()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
	return answer{a, string(text)}
}

// want sends a request, and fails unless the answer has this status and text; a text that ends with … is a beginning.
func (s *site) want(status int, text, method, path, body string, headers ...string) answer {
	s.t.Helper()
	a := s.do(method, path, body, headers...)
	begin, isBegin := strings.CutSuffix(text, "…")
	if a.StatusCode != status || a.text != text && !(isBegin && strings.HasPrefix(a.text, begin)) {
		s.t.Fatalf("%s %.80s: %d %.300q, want %d %q", method, path, a.StatusCode, a.text, status, text)
	}
	return a
}

func clockOf(a answer) string { return "X-Riak-Vclock: " + a.Header.Get("X-Riak-Vclock") }

func TestObject(t *testing.T) {
	s := one(t)
	const path = "/buckets/cart/keys/ann"
	s.want(404, "not found\n", "GET", path, "")
	put := s.want(204, "", "PUT", path, `{"a":1}`, "Content-Type: application/json", "X-Riak-Meta-Color: blue",
		"X-Riak-Index-Age_int: 7")
	if put.Header.Get("Content-Type") == "" { // nodiak looks at it
		t.Error("an answer without a body has no type")
	}
	got := s.want(200, `{"a":1}`, "GET", path, "")
	for name, want := range map[string]string{
		"Content-Type": "application/json", "Content-Length": "7", "X-Riak-Meta-Color": "blue",
		"X-Riak-Index-Age_int": "7", "Link": `</buckets/cart>; rel="up"`,
	} {
		if v := got.Header.Get(name); v != want {
			t.Errorf("%s is %q, want %q", name, v, want)
		}
	}
	if _, err := http.ParseTime(got.Header.Get("Last-Modified")); err != nil {
		t.Error(err)
	}
	head := s.want(200, "", "HEAD", path, "")
	if head.ContentLength != 7 || head.Header.Get("Etag") != got.Header.Get("Etag") || head.Header.Get("Etag") == "" {
		t.Errorf("HEAD says %d bytes, ETag %q", head.ContentLength, head.Header.Get("Etag"))
	}
	s.want(204, "", "PUT", path, "two", clockOf(put)) // the client of a write goes on without a read
	s.want(200, "two", "GET", "/riak/cart/ann", "")
	s.want(200, "two", "GET", "/types/default/buckets/cart/keys/ann", "")
	s.want(200, "three", "POST", path+"?returnbody=true", "three", clockOf(s.do("GET", path, "")))
	s.want(204, "", "DELETE", path, "")
	s.want(404, "not found\n", "GET", path, "")
	s.want(204, "", "DELETE", path, "")
}

// TestSiblings: what two clients write without knowing of each other is kept, until one has seen both.
func TestSiblings(t *testing.T) {
	s := one(t)
	const path = "/buckets/cart/keys/ann"
	s.want(204, "", "PUT", path, "milk")
	s.want(204, "", "PUT", path, "bread", "X-Riak-Meta-From: home")
	both := s.want(300, "Siblings:\n…", "GET", path, "")
	vtags := strings.Fields(both.text)[1:]
	if len(vtags) != 2 || both.Header.Get("Vary") != "Accept" {
		t.Fatalf("%q", both.text)
	}
	s.want(200, "milk", "GET", path+"?vtag="+vtags[0], "")
	s.want(200, "bread", "GET", path+"?vtag="+vtags[1], "")
	s.want(404, "not found\n", "GET", path+"?vtag=9:9", "")

	parts := s.want(300, "…", "GET", path, "", "Accept: multipart/mixed, */*;q=0.5")
	_, params, err := mime.ParseMediaType(parts.Header.Get("Content-Type"))
	if err != nil {
		t.Fatal(err)
	}
	r := multipart.NewReader(strings.NewReader(parts.text), params["boundary"])
	for i, want := range []string{"milk", "bread"} {
		p, err := r.NextPart()
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(p)
		if string(text) != want || p.Header.Get("Etag") != `"`+vtags[i]+`"` ||
			p.Header.Get("Content-Type") != "text/plain" {
			t.Errorf("part %d is %q with %v", i, text, p.Header)
		}
		if from := p.Header.Get("X-Riak-Meta-From"); from != []string{"", "home"}[i] {
			t.Errorf("part %d is from %q", i, from)
		}
	}
	if _, err := r.NextPart(); err != io.EOF {
		t.Errorf("after the last part: %v", err)
	}

	s.want(204, "", "PUT", path, "milk and bread", clockOf(both))
	s.want(200, "milk and bread", "GET", path, "")
	s.want(300, "Siblings:\n…", "PUT", path+"?returnbody=true", "old news", clockOf(both))
}

func TestGeneratedKey(t *testing.T) {
	s := one(t)
	for _, path := range []string{"/buckets/a%2Fb/keys", "/riak/a%2Fb", "/types/default/buckets/a%2Fb/keys"} {
		a := s.want(201, "", "POST", path, "new")
		at := a.Header.Get("Location")
		if !strings.HasPrefix(at, path+"/") {
			t.Errorf("POST %s made %s", path, at)
		}
		s.want(200, "new", "GET", at, "")
	}
	s.want(201, "new", "POST", "/buckets/b/keys?returnbody=true", "new")
}

// TestConditions are those of RFC 9110, and Riak's own.
func TestConditions(t *testing.T) {
	s := one(t)
	const path = "/buckets/b/keys/k"
	first := s.want(204, "", "PUT", path, "1", "If-None-Match: *")
	if first.Header.Get("X-Althing-Condition") == "" {
		t.Error("the answer does not say that a condition is no lock")
	}
	s.want(412, "a condition of the request does not hold\n", "PUT", path, "2", "If-None-Match: *")
	got := s.do("GET", path, "")
	tag, at := got.Header.Get("Etag"), got.Header.Get("Last-Modified")
	if got.Header.Get("X-Althing-Condition") != "" {
		t.Error("an answer without a condition speaks of one")
	}
	s.want(304, "", "GET", path, "", "If-None-Match: "+tag)
	s.want(304, "", "GET", path, "", `If-None-Match: "x", W/`+tag)
	s.want(200, "1", "GET", path, "", `If-None-Match: "x"`)
	s.want(304, "", "GET", path, "", "If-Modified-Since: "+at)
	s.want(200, "1", "GET", path, "", "If-Modified-Since: Thu, 01 Jan 1970 00:00:00 GMT")
	s.want(412, "", "GET", path, "", `If-Match: "x"`)
	s.want(412, "a condition…", "PUT", path, "2", "If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT")
	s.want(412, "a condition…", "DELETE", path, "", `If-Match: "x"`)
	s.want(204, "", "PUT", path, "2", "If-Match: "+tag) // without a vclock, and yet there are no siblings
	s.want(200, "2", "GET", path, "")
	s.want(409, "the key was changed since that vector clock\n", "PUT", path, "3",
		"X-Riak-If-Not-Modified: "+got.Header.Get("X-Riak-Vclock"))
	s.want(204, "", "PUT", path, "3",
		"X-Riak-If-Not-Modified: "+s.do("GET", path, "").Header.Get("X-Riak-Vclock"))
	s.want(200, "3", "GET", path, "")
	s.want(412, "a condition…", "PUT", "/buckets/b/keys/none", "1", "If-Match: *")
}

// TestQuorums is the sequence of Riak's own test of PR and PW, with the answers that it wants.
func TestQuorums(t *testing.T) {
	c := objectstest.New(3)
	s := serve(t, Options{Store: c.Node(1)})
	const path = "/buckets/b/keys/k"
	word := " query parameter must be an integer or one of the following words: 'one', 'quorum' or 'all'\n"
	s.want(400, "pr"+word, "GET", path+"?pr=evil", "")
	s.want(400, "pw"+word, "PUT", path+"?pw=evil", "x")
	s.want(400, "Specified r/pr/node_confirms values invalid for bucket n value of 3\n", "GET", path+"?pr=4", "")
	s.want(400, "Specified w/dw/pw/node_confirms values invalid for bucket n value of 3\n", "PUT", path+"?dw=4", "x")
	s.want(204, "", "PUT", path+"?pw=all", "x")
	s.want(200, "x", "GET", path+"?pr=all", "")

	c.Stop(3)
	c.Pass(time.Minute)
	s.want(503, "PR-value unsatisfied: 2/3\n", "GET", path+"?pr=all", "")
	s.want(503, "PW-value unsatisfied: 2/3\n…", "PUT", path+"?pw=3", "y")
	s.want(200, "x", "GET", path+"?pr=quorum&r=2", "")
	s.want(204, "", "PUT", path+"?pw=quorum&dw=2", "y", clockOf(s.do("GET", path, "")))

	c.Stop(2)
	c.Pass(time.Minute)
	s.want(503, "PR-value unsatisfied: 1/2\n", "GET", path+"?pr=quorum", "")
	s.want(503, "PW-value unsatisfied: 1/2\n", "PUT", path+"?pw=quorum", "z")
	s.want(503, "R-value unsatisfied: 1/2\n", "GET", path, "")
	s.want(200, "y", "GET", path+"?r=1", "")
	s.want(503, "W-value unsatisfied: 1/2\nthe write was begun and may show later\n", "PUT", path, "z")
	s.want(204, "", "PUT", path+"?w=1", "z", clockOf(s.do("GET", path+"?r=1", "")))

	c.Start(2)
	c.Start(3)
	c.Pass(time.Minute)
	s.want(200, "z", "GET", path+"?pr=all", "")
}

func TestBadRequests(t *testing.T) {
	s := one(t)
	const path = "/buckets/b/keys/k"
	for _, c := range []struct {
		status                   int
		text, method, path, body string
		header                   string
	}{
		{400, "timeout query parameter must be an integer greater than 0, 0 is invalid\n",
			"GET", path + "?timeout=0", "", ""},
		{400, "notfound_ok query parameter must be true or false\n", "GET", path + "?notfound_ok=1", "", ""},
		{400, "this is no vector clock…", "PUT", path, "x", "X-Riak-Vclock: %%"},
		{400, "dynamo: this is no token…", "PUT", path, "x", "X-Riak-Vclock: YWJj"},
		{400, "Missing Content-Type request header\n", "PUT", path, "x", "Content-Type: "},
		{405, "not allowed here: PATCH; expected GET, PUT, POST, DELETE, HEAD\n", "PATCH", path, "x", ""},
		{405, "not allowed here: PUT;…", "PUT", "/ping", "x", ""},
		{413, "a value has at most 1000000 bytes\n", "PUT", path, strings.Repeat("x", maxBody+1), ""},
		{400, "the key is empty\n", "PUT", "/buckets/b/keys/", "x", ""},
		{400, "the key is empty\n", "POST", "/buckets/b/keys/", "x", ""},
		{400, "the key is empty\n", "GET", "/buckets/b/keys/", "", ""},
		{400, "the key is empty\n", "POST", "/types/sets/buckets/b/datatypes/", "x", ""},
		{404, "the path lacks a key\n", "GET", "/types/sets/buckets/b/datatypes", "", ""},
	} {
		if c.header == "" {
			c.header = "X-Other: x"
		}
		s.want(c.status, c.text, c.method, c.path, c.body, c.header)
	}
	s.want(404, "not found\n", "GET", path, "") // none of them did anything
	s.want(204, "", "PUT", path, strings.Repeat("x", maxBody))
	if a := s.do("GET", path, ""); len(a.text) != maxBody {
		t.Errorf("the largest value came back with %d bytes", len(a.text))
	}
}

// TestFaults: what the store says becomes an answer that tells the client what to do.
func TestFaults(t *testing.T) {
	refusal := func(why objects.Reason, text string) error { return &objects.Refusal{Why: why, Text: text} }
	for _, c := range []struct {
		err    error
		method string
		status int
		text   string
	}{
		{context.DeadlineExceeded, "GET", 503, "request timed out"},
		{context.DeadlineExceeded, "PUT", 503, "request timed out\nthe write may have been begun, and show later"},
		{fmt.Errorf("%w: dw: 1 of 2", objects.ErrUnsure), "PUT", 503,
			"DW-value unsatisfied: 1/2\nthe write was begun and may show later"},
		{objects.ErrUnsure, "PUT", 503, objects.ErrUnsure.Error()},
		{refusal(objects.TooFew, "owners of the key that can be reached: 0 of 1"), "GET", 503,
			"PR-value unsatisfied: 0/1"},
		{refusal(objects.TooFew, "node 1 is down"), "GET", 503, "node 1 is down"},
		{refusal(objects.Behind, "later"), "GET", 503, "later"},
		{refusal(objects.Busy, "much to do"), "PUT", 503, "much to do"},
		{refusal(objects.Invalid, "nonsense"), "PUT", 400, "nonsense"},
		{refusal(objects.Denied, "no"), "PUT", 403, "no"},
		{io.ErrUnexpectedEOF, "GET", 500, "unexpected EOF"},
	} {
		s := serve(t, Options{Store: faulty{err: c.err}})
		a := s.want(c.status, c.text+"\n", c.method, "/buckets/b/keys/k", "x")
		var r *objects.Refusal
		later := errors.As(c.err, &r) && (r.Why == objects.Behind || r.Why == objects.Busy)
		if got := a.Header.Get("Retry-After") != ""; got != later {
			t.Errorf("%v: there is a Retry-After: %t", c.err, got)
		}
	}
}

// Faulty is a store that always fails.
type faulty struct {
	script
	err error
}

func (f faulty) Do(context.Context, *dynamo.Command) (*dynamo.Answer, error) { return nil, f.err }

// TestTimeout: the store is given no longer than the client waits.
func TestTimeout(t *testing.T) {
	s := serve(t, Options{Store: stuck{}})
	s.want(503, "request timed out\n", "GET", "/buckets/b/keys/k?timeout=1", "")
}

// Stuck is a store that never answers.
type stuck struct{ script }

func (stuck) Do(ctx context.Context, _ *dynamo.Command) (*dynamo.Answer, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestNotFoundOK: without notfound_ok a node that lacks the key does not count for R.
func TestNotFoundOK(t *testing.T) {
	c := objectstest.New(3)
	s1, s3 := serve(t, Options{Store: c.Node(1)}), serve(t, Options{Store: c.Node(3)})
	c.Cut(1, 2)
	c.Cut(1, 3)
	for _, key := range []string{"a", "b", "c"} {
		s3.want(204, "", "PUT", "/buckets/b/keys/"+key+"?w=1", "x")
	}
	c.Heal()
	s1.want(404, "not found\n", "GET", "/buckets/b/keys/a?r=1", "")
	s1.want(200, "x", "GET", "/buckets/b/keys/b?r=1&notfound_ok=false", "")
	s1.want(200, "x", "GET", "/buckets/b/keys/c?notfound_ok=false&basic_quorum=true", "")
	s1.want(404, "not found\n", "GET", "/buckets/b/keys/none?notfound_ok=false", "")
}

// A script answers commands.
type script func(*dynamo.Command) *dynamo.Answer

func (s script) Do(_ context.Context, c *dynamo.Command) (*dynamo.Answer, error) { return s(c), nil }

func (s script) Keys(context.Context, string, uint64, int) ([]string, uint64, error) {
	return nil, 0, nil
}

func (s script) Now() time.Time { return time.Now() }

func (s script) Stats() map[string]any { return nil }

func TestUsers(t *testing.T) {
	guard := objectstest.NewGuard(map[string]objectstest.User{
		"ann": {Password: "secret", Read: []string{"/buckets/cart/", "/types/"},
			Write: []string{"/buckets/cart/keys/ann"}},
	})
	s := serve(t, Options{Store: objectstest.New(1).Node(1), Guard: guard})
	ann := "Authorization: Basic YW5uOnNlY3JldA==" // ann:secret
	a := s.want(401, "this server needs…", "GET", "/buckets/cart/keys/ann", "")
	if got := a.Header.Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic ") {
		t.Errorf("WWW-Authenticate: %q", got)
	}
	s.want(401, "the name or the password is wrong\n", "GET", "/buckets/cart/keys/ann", "",
		"Authorization: Basic YW5uOng=")
	s.want(200, "OK", "GET", "/ping", "")
	s.want(204, "", "PUT", "/buckets/cart/keys/ann", "x", ann)
	s.want(200, "x", "GET", "/riak/cart/ann", "", ann)
	s.want(403, "user ann may not write /buckets/cart/keys/bob\n", "PUT", "/riak/cart/bob", "x", ann)
	s.want(403, "user ann may not read /buckets/other/keys/x\n", "GET", "/buckets/other/keys/x", "", ann)
	s.want(403, "user ann may not read /buckets/cart%2Fkeys/keys/x\n", "GET", "/buckets/cart%2Fkeys/keys/x", "", ann)
	s.want(403, "user ann may not write /buckets/cart/props\n", "PUT", "/buckets/cart/props", `{"props":{}}`, ann)
	s.want(403, "user ann may not write /types/counters/…", "POST", "/buckets/cart/counters/x", "1", ann)
	s.want(403, "user ann may not read /stats\n", "GET", "/stats", "", ann)
}
