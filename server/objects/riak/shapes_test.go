package riak

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// TestEmptyShapes pins the responses about nothing. Clients iterate over these fields, so none may be null.
func TestEmptyShapes(t *testing.T) {
	s := one(t)
	for path, want := range map[string]string{
		"/buckets/b/keys?keys=true":               `{"keys":[]}`,
		"/buckets/b/keys?keys=stream":             `{"keys":[]}`,
		"/riak/b?keys=stream&props=false":         `{"keys":[]}`,
		"/types/sets/buckets/b/keys?keys=stream":  `{"keys":[]}`,
		"/buckets?buckets=true":                   `{"buckets":[]}`,
		"/buckets?buckets=stream":                 `{"buckets":[]}`,
		"/types/counters/buckets/?buckets=stream": `{"buckets":[]}`,
	} {
		if got := s.do("GET", path, ""); got.text != want || got.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: %s as %s, want %s", path, got.text, got.Header.Get("Content-Type"), want)
		}
	}
	for _, x := range []struct{ datatype, do, undo, empty string }{
		{"counter", `1`, `-1`, `0`},
		{"set", `{"add":"x"}`, `{"remove":"x"}`, `[]`},
		{"map", `{"update":{"a_flag":"enable"}}`, `{"remove":["a_flag"]}`, `{}`},
	} {
		path := "/types/" + x.datatype + "s/buckets/b/datatypes/k?include_context=false"
		s.want(404, `{"error":"notfound","type":"`+x.datatype+`"}`+"\n", "GET", path, "")
		s.want(204, "", "POST", path, x.do)
		empty := `{"type":"` + x.datatype + `","value":` + x.empty + "}\n"
		s.want(200, empty, "POST", path+"&returnbody=true", x.undo)
		s.want(200, empty, "GET", path, "")
	}
	s.want(200, "", "PUT", "/buckets/b/keys/k?returnbody=true", "", "Content-Type: text/plain")
}

// TestStreamFraming: Riak's Python client decodes each block of a stream by itself, and ends an object at the first
// closing brace.
func TestStreamFraming(t *testing.T) {
	s := one(t)
	s.want(204, "", "PUT", "/buckets/b/keys/%7B%C3%A9%F0%9F%8D%90%5C%7D", "x")
	got := s.want(200, `{"keys":["{\u00e9\ud83c\udf50\\\u007d"]}{"keys":[]}`, "GET", "/buckets/b/keys?keys=stream", "")
	if keys := listed(t, got.text, "keys"); !slices.Equal(keys, []string{`{é🍐\}`}) {
		t.Errorf("the stream decodes to %q", keys)
	}
}

// TestKeysWithProps: the old-style listing is valid JSON also if the last property is an object.
func TestKeysWithProps(t *testing.T) {
	buckets := objectstest.NewBuckets()
	s := serve(t, Options{Store: objectstest.New(1).Node(1), Buckets: buckets})
	zoned := func(p objects.Properties) (objects.Properties, error) {
		p.ZoneCopies = "eu=3"
		return p, nil
	}
	if err := buckets.Update(t.Context(), "default/b", kinds[0].usual(), zoned); err != nil {
		t.Fatal(err)
	}
	for _, how := range []string{"true", "stream"} {
		var first struct{ Props map[string]any }
		text := s.want(200, "{…", "GET", "/riak/b?keys="+how, "").text
		if err := json.NewDecoder(strings.NewReader(text)).Decode(&first); err != nil || first.Props[zoneNVal] == nil {
			t.Errorf("%v in %s", err, text)
		}
	}
}

// TestLinks: all links are in one header line, because Riak's Python client keeps only the last line.
func TestLinks(t *testing.T) {
	s := one(t)
	const path, links = "/buckets/b/keys/k", `</buckets/p/keys/1>; riaktag="a", </buckets/p/keys/2>; riaktag="b"`
	const want = links + `, </buckets/b>; rel="up"`
	got := s.want(200, "x", "PUT", path+"?returnbody=true", "x", "Link: "+links)
	if !slices.Equal(got.Header["Link"], []string{want}) {
		t.Errorf("the links are %q", got.Header["Link"])
	}
	both := s.want(300, "…", "PUT", path+"?returnbody=true", "y", "Accept: multipart/mixed")
	if !strings.Contains(both.text, "\r\nLink: "+want+"\r\n") {
		t.Errorf("the siblings are %q", both.text)
	}
	// Riak does not quote the Etag of a sibling, so its clients pass that on as a vtag.
	s.want(200, "x", "GET", path+"?vtag="+got.Header.Get("Etag"), "")
}

// TestResources: a client finds what it needs at /, without a user, and nothing that is not served.
func TestResources(t *testing.T) {
	guard := objectstest.NewGuard(map[string]objectstest.User{"ann": {Password: "secret"}})
	s := serve(t, Options{Store: faulty{}, Guard: guard})
	var found map[string]string
	asJSON := s.want(200, "{…", "GET", "/", "", "Accept: application/json")
	if err := json.Unmarshal([]byte(asJSON.text), &found); err != nil {
		t.Fatal(err)
	}
	page := s.want(200, "<html>…", "GET", "/", "")
	for name, path := range found {
		link, anchor := "<"+path+`>; rel="`+name+`"`, `<a href="`+path+`">`+name+"</a>"
		if !Serves(path) || !strings.Contains(page.text, anchor) || !strings.Contains(page.Header.Get("Link"), link) {
			t.Errorf("%s at %s is not served, or not in %s, or not in %s", name, path, page.text, page.Header["Link"])
		}
	}
	for name, want := range map[string]string{
		"riak_kv_wm_bucket_type": "/types", "riak_kv_wm_buckets": "/buckets", "riak_kv_wm_counter": "/buckets",
		"riak_kv_wm_ping": "/ping", "riak_kv_wm_stats": "/stats",
		"riak_kv_wm_mapred": "", "riak_kv_wm_index": "", "riak_kv_wm_preflist": "", "yz_wm_search": "",
	} {
		if found[name] != want {
			t.Errorf("%s is at %q, want %q", name, found[name], want)
		}
	}
	s.want(405, "not allowed…", "POST", "/", "x")
	for _, other := range []string{"/health", "/metrics", "/v3/kv/range", "//health", "/pingpong"} {
		if Serves(other) {
			t.Errorf("%s is taken from the member's other handlers", other)
		}
	}
}

func TestUnsupported(t *testing.T) {
	s := one(t)
	for path, feature := range map[string]string{
		"/mapred":                                 "MapReduce",
		"/search/query/people?q=a":                "search",
		"/solr/people/select?q=a":                 "search",
		"/buckets/b/index/age_int/1/9":            "secondary index queries",
		"/types/sets/buckets/b/index/$bucket/b":   "secondary index queries",
		"/types/default/buckets/b/index/a_bin/a/": "secondary index queries",
	} {
		s.want(http.StatusNotImplemented, "this store does not support "+feature+": …", "GET", path, "")
		if !Serves(strings.Split(path, "?")[0]) {
			t.Errorf("%s does not reach this API", path)
		}
	}
}

func TestTypeProps(t *testing.T) {
	s := one(t)
	s.want(204, "", "PUT", "/types/sets/buckets/b/props", `{"props":{"r":1}}`)
	for name, datatype := range map[string]any{"default": nil, "counters": "counter", "sets": "set", "maps": "map"} {
		path := "/types/" + name + "/props"
		got := propsOf(s, path)
		if got["datatype"] != datatype || got["n_val"] != 3.0 || got["r"] != "quorum" || got["allow_mult"] != true ||
			got["active"] != true || got["name"] != nil {
			t.Errorf("%s: %v", path, got)
		}
		s.want(204, "", "PUT", path, encode(map[string]any{"props": got}))
		s.want(400, "n_val: the properties of a bucket type are fixed: set it for each bucket, at /types/"+name+
			"/buckets/BUCKET/props\n", "PUT", path, `{"props":{"n_val":2,"young_vclock":5}}`)
		s.want(400, "the body is no JSON…", "PUT", path, `{}`)
		s.want(405, "not allowed…", "DELETE", path, "")
	}
	s.want(404, "there is no bucket type…", "GET", "/types/hlls/props", "")
	s.want(404, "there is nothing at this path…", "GET", "/types/sets/props/x", "")

	// A client reads the type before it uses any of its buckets, so every user may.
	guard := objectstest.NewGuard(map[string]objectstest.User{"ann": {Password: "secret"}})
	s = serve(t, Options{Store: faulty{}, Guard: guard})
	s.want(401, "…", "GET", "/types/sets/props", "")
	s.want(200, "{…", "GET", "/types/sets/props", "", "Authorization: Basic YW5uOnNlY3JldA==")
}
