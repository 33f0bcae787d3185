package riak

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

func propsOf(s *site, path string) map[string]any {
	s.t.Helper()
	var v struct{ Props map[string]any }
	if err := json.Unmarshal([]byte(s.want(200, "{…", "GET", path, "").text), &v); err != nil {
		s.t.Fatal(err)
	}
	return v.Props
}

func TestProps(t *testing.T) {
	s := one(t)
	const path = "/buckets/b/props"
	usual := propsOf(s, path)
	for name, want := range map[string]any{"name": "b", "n_val": 3.0, "allow_mult": true, "last_write_wins": false,
		"r": "quorum", "w": "quorum", "dw": "quorum", "pr": 0.0, "pw": 0.0} {
		if usual[name] != want {
			t.Errorf("%s is usually %v, want %v", name, usual[name], want)
		}
	}
	s.want(204, "", "PUT", path, `{"props":{"n_val":2,"allow_mult":false,"r":1,"w":"all","young_vclock":20}}`)
	got := propsOf(s, "/riak/b")
	for name, want := range map[string]any{"n_val": 2.0, "allow_mult": false, "last_write_wins": true, "r": 1.0,
		"w": "all", "dw": "all"} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
	text, _ := json.Marshal(map[string]any{"props": got})
	s.want(204, "", "PUT", path, string(text)) // what was shown can be sent back
	if again := propsOf(s, path); fmt.Sprint(again) != fmt.Sprint(got) {
		t.Errorf("after that they are %v, and were %v", again, got)
	}

	s.want(204, "", "PUT", "/buckets/b/keys/k", "1")
	s.want(204, "", "PUT", "/buckets/b/keys/k", "2")
	s.want(200, "2", "GET", "/buckets/b/keys/k", "") // the last writer wins
	s.want(204, "", "PUT", path, `{"props":{"r":2}}`)
	const full = "n_val, zone_n_val, allow_mult and last_write_wins are chosen before a bucket has keys…"
	s.want(409, full, "PUT", path, `{"props":{"n_val":3}}`)
	s.want(409, full, "PUT", path, `{"props":{"allow_mult":true}}`)
	s.want(409, full, "DELETE", path, "")
	s.want(204, "", "DELETE", "/buckets/b/keys/k", "")
	s.want(204, "", "DELETE", path, "")
	if back := propsOf(s, path); fmt.Sprint(back) != fmt.Sprint(usual) {
		t.Errorf("after DELETE they are %v, and usually %v", back, usual)
	}
}

func TestPropsRefused(t *testing.T) {
	s := one(t)
	for body, want := range map[string]string{
		``: "the body is no JSON", `{}`: "the body is no JSON", `{"props":5}`: "the body is no JSON",
		`{"props":{"n_val":0}}`:                                "n_val: expected a number from 1 to 15",
		`{"props":{"n_val":16}}`:                               "n_val: expected",
		`{"props":{"n_val":"3"}} x`:                            "the body is no JSON",
		`{"props":{"r":"some"}}`:                               "r: expected a number, or one, quorum, local_quorum or",
		`{"props":{"allow_mult":"yes"}}`:                       "allow_mult: expected true or false",
		`{"props":{"allow_mult":true,"last_write_wins":true}}`: "allow_mult and last_write_wins cannot both be true",
		`{"props":{"notfound_ok":false}}`:                      "notfound_ok: this cannot be chosen for a bucket",
		`{"props":{"datatype":"set"}}`:                         "datatype: data types are under",
		`{"props":{"precommit":[{"mod":"m","fun":"f"}]}}`:      "precommit: this store has no such thing",
		`{"props":{"colour":"blue"}}`:                          `there is no property "colour" here`,
		`{"props":{"name":"other"}}`:                           "name: the bucket has the name in the path",
	} {
		s.want(400, want+"…", "PUT", "/buckets/b/props", body)
	}
	const sets = "/types/sets/buckets/b/props"
	s.want(400, "a data type keeps concurrent changes…", "PUT", sets, `{"props":{"allow_mult":false}}`)
	s.want(204, "", "PUT", sets, `{"props":{"n_val":2,"datatype":"set","allow_mult":true}}`)
}

// TestLists: each key and bucket is listed under the names that clients gave them.
func TestLists(t *testing.T) {
	s := one(t)
	s.want(200, `{"keys":[]}`, "GET", "/buckets/a/keys?keys=true", "")
	s.want(200, `{"buckets":[]}`, "GET", "/buckets?buckets=true", "")
	s.want(204, "", "PUT", "/buckets/lww/props", `{"props":{"allow_mult":false}}`)
	want := []string{"1", "<2>", "a/b", "été", `"`}
	for _, key := range []string{"1", "%3C2%3E", "a%2Fb", "%C3%A9t%C3%A9", "%22"} {
		s.want(204, "", "PUT", "/buckets/a/keys/"+key, "x")
	}
	s.want(204, "", "PUT", "/buckets/a%2Fb/keys/x", "x")
	s.want(204, "", "PUT", "/buckets/lww/keys/x", "x")
	s.want(204, "", "POST", "/types/counters/buckets/visits/datatypes/x", "1")
	slices.Sort(want)
	for _, path := range []string{"/buckets/a/keys?keys=true", "/buckets/a/keys/?keys=stream",
		"/riak/a?keys=true&props=false", "/riak/a?keys=stream"} {
		if got := listed(t, s.want(200, "{…", "GET", path, "").text, "keys"); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	for path, want := range map[string]string{
		"/buckets?buckets=true": "a a/b lww", "/riak?buckets=stream": "a a/b lww",
		"/types/counters/buckets?buckets=true": "visits", "/types/maps/buckets?buckets=true": "",
	} {
		if got := strings.Join(listed(t, s.want(200, "{…", "GET", path, "").text, "buckets"), " "); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	s.want(400, "add ?keys=true…", "GET", "/buckets/a/keys", "")
	s.want(400, "add ?buckets=true…", "GET", "/buckets", "")
	s.want(200, "", "HEAD", "/buckets/a/keys?keys=true", "")
}

// listed returns the names in a list, which may be in several parts.
func listed(t *testing.T, text, field string) (all []string) {
	t.Helper()
	for d := json.NewDecoder(strings.NewReader(text)); d.More(); {
		var v map[string]any
		if err := d.Decode(&v); err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		names, _ := v[field].([]any)
		for _, name := range names {
			all = append(all, name.(string))
		}
	}
	slices.Sort(all)
	return all
}

// TestListsOfUsers: a user is shown the names that roles allow.
func TestListsOfUsers(t *testing.T) {
	store := objectstest.New(1).Node(1)
	open := serve(t, Options{Store: store})
	for _, key := range []string{"a/keys/1", "a/keys/2", "b/keys/1", "c/keys/1"} {
		open.want(204, "", "PUT", "/buckets/"+key, "x")
	}
	s := serve(t, Options{Store: store, Guard: objectstest.NewGuard(map[string]objectstest.User{
		"ann": {Password: "secret", Read: []string{"/buckets/a/keys/1", "/buckets/b/"}}})})
	ann := "Authorization: Basic YW5uOnNlY3JldA=="
	s.want(200, `{"keys":["1"]}`, "GET", "/buckets/a/keys?keys=true", "", ann)
	s.want(200, `{"keys":[]}`, "GET", "/buckets/c/keys?keys=true", "", ann)
	all := listed(t, s.want(200, "{…", "GET", "/buckets?buckets=true", "", ann).text, "buckets")
	if !slices.Equal(all, []string{"a", "b"}) {
		t.Errorf("ann sees the buckets %q", all)
	}
}

// TestSlowReader: a client that does not read its list keeps nobody else waiting, and the list ends when it goes.
func TestSlowReader(t *testing.T) {
	s := serve(t, Options{Store: endless{}}) // its Close waits for all requests
	r, err := http.Get(s.url + "/buckets/b/keys?keys=stream")
	if err != nil {
		t.Fatal(err)
	}
	s.want(404, "not found\n", "GET", "/buckets/b/keys/k", "")
	if err := r.Body.Close(); err != nil {
		t.Fatal(err)
	}
}

// Endless is a store with keys without end.
type endless struct{ script }

func (endless) Do(context.Context, *dynamo.Command) (*dynamo.Answer, error) {
	return &dynamo.Answer{}, nil
}

func (endless) Keys(_ context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error) {
	return slices.Repeat([]string{prefix + strings.Repeat("k", 100)}, limit), cursor + 1, nil
}

// TestBrokenList: a client is told that there is no list, or sees that the one it got is not whole.
func TestBrokenList(t *testing.T) {
	for pages, want := range []string{"503 too few", "200 unexpected EOF"} {
		s := serve(t, Options{Store: broken{after: uint64(pages)}})
		r, err := http.Get(s.url + "/buckets/b/keys?keys=true")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r.Body)
		if err != nil {
			text = []byte(err.Error())
		}
		if got := fmt.Sprintf("%d %s", r.StatusCode, strings.TrimSpace(string(text))); got != want {
			t.Errorf("after %d pages: %s, want %s", pages, got, want)
		}
		_ = r.Body.Close() // it was read to the end
	}
}

// Broken is a store that loses its nodes after some pages of a list.
type broken struct {
	script
	after uint64
}

func (b broken) Keys(_ context.Context, prefix string, cursor uint64, _ int) ([]string, uint64, error) {
	if cursor == b.after {
		return nil, 0, &objects.Refusal{Why: objects.TooFew, Text: "too few"}
	}
	return []string{prefix + "k"}, cursor + 1, nil
}

func TestAbout(t *testing.T) {
	s := one(t)
	s.want(200, "OK", "GET", "/ping", "")
	s.want(200, "", "HEAD", "/ping", "")
	var stats map[string]any
	if err := json.Unmarshal([]byte(s.want(200, "{…", "GET", "/stats", "").text), &stats); err != nil {
		t.Fatal(err)
	}
	if stats["nodename"] != "a" || stats["requests"] == nil || stats["riak_kv_version"] != "2.0.0" {
		t.Errorf("%v", slices.Sorted(maps.Keys(stats)))
	}
}

// TestWho: each node is shown with the versions that it has.
func TestWho(t *testing.T) {
	c := objectstest.New(3)
	s := serve(t, Options{Store: c.Node(1)})
	const path = "/buckets/b/keys/k"
	s.want(204, "", "PUT", path, "x")
	tag := strings.Trim(s.do("GET", path, "").Header.Get("Etag"), `"`)
	text := s.want(200, "node …", "GET", path+"?who=true", "").text
	if strings.Count(text, "node ") != 3 || strings.Count(text, tag) != 3 {
		t.Errorf("who is %q, and the vtag %s", text, tag)
	}
	var v struct {
		Bucket, Key, Vclock string
		Copies              []replica
	}
	got := s.want(200, "{…", "GET", path+"?who=true", "", "Accept: application/json").text
	if err := json.Unmarshal([]byte(got), &v); err != nil {
		t.Fatal(err)
	}
	nodes := map[int]bool{}
	for _, x := range v.Copies {
		nodes[x.Node] = x.Answered && slices.Equal(x.Versions, []string{tag}) && x.For == 0
	}
	if !nodes[1] || !nodes[2] || !nodes[3] || v.Key != "k" || v.Bucket != "b" || v.Vclock == "" {
		t.Errorf("%s", got)
	}
}

func TestReplicas(t *testing.T) {
	for line, want := range map[string]string{
		"node 1: {1:7,12:5}":     "{1 0 true [1:7 12:5]}",
		"node 4, for 2: {1:7}":   "{4 2 true [1:7]}",
		"node 4, for 2: nothing": "{4 2 true []}",
		"node 3: no answer":      "{3 0 false []}",
	} {
		if got := fmt.Sprint(parseReplica(line)); got != want {
			t.Errorf("%s is %s, want %s", line, got, want)
		}
	}
}

// TestRedisProps: the bucket of the Redis API shows the pr and pw that are in force, and they can be turned off.
func TestRedisProps(t *testing.T) {
	for _, x := range []struct{ props, pr, pw string }{
		{`{}`, `"quorum"`, `"quorum"`},
		{`{"r":"one","w":1}`, `0`, `0`},
		{`{"r":"all","w":2}`, `"quorum"`, `"quorum"`},
		{`{"pw":0}`, `"quorum"`, `0`},
		{`{"r":"one","pr":"quorum"}`, `"quorum"`, `"quorum"`},
	} {
		s := one(t)
		s.want(204, "", "PUT", "/buckets/redis/props", `{"props":`+x.props+`}`, "Content-Type: application/json")
		got := s.do("GET", "/buckets/redis/props", "").text
		if !strings.Contains(got, `"pr":`+x.pr) || !strings.Contains(got, `"pw":`+x.pw) {
			t.Errorf("%s: %s", x.props, got)
		}
	}
}

func TestNonAtomicMulti(t *testing.T) {
	buckets := objectstest.NewBuckets()
	s := serve(t, Options{Store: objectstest.New(1).Node(1), Buckets: buckets})
	const path, on = "/buckets/redis/props", `{"props":{"non_atomic_multi":true}}`
	check := func(want bool) {
		t.Helper()
		p, _ := buckets.Properties(objects.RedisBucket)
		if shown := propsOf(s, path)[nonAtomicMulti]; shown != want || p.NonAtomicMulti != want {
			t.Errorf("shown as %v and stored as %t, want %t", shown, p.NonAtomicMulti, want)
		}
	}
	check(false)
	s.want(204, "", "PUT", path, on)
	s.want(204, "", "PUT", path, `{"props":{"r":1}}`)
	s.want(400, "non_atomic_multi: expected true or false\n", "PUT", path, `{"props":{"non_atomic_multi":"no"}}`)
	check(true)
	s.want(204, "", "PUT", path, `{"props":{"non_atomic_multi":false}}`)
	check(false)
	for _, other := range []string{"/buckets/b/props", "/types/sets/buckets/redis/props"} {
		s.want(400, "non_atomic_multi applies to transactions of the Redis API…", "PUT", other, on)
		if _, shown := propsOf(s, other)[nonAtomicMulti]; shown {
			t.Errorf("%s shows %s", other, nonAtomicMulti)
		}
	}
}
