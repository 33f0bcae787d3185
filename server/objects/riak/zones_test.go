package riak

import (
	"encoding/json"
	"fmt"
	"testing"

	"althing/server/objects"
)

func TestZoneProps(t *testing.T) {
	s := one(t)
	const path = "/buckets/b/props"
	usual := fmt.Sprint(propsOf(s, path))
	shows := func(want string) {
		t.Helper()
		p := propsOf(s, path)
		if got := fmt.Sprintln(p[zoneNVal], p["n_val"], p["r"], p["w"], p["dw"], p["pw"]); got != want+"\n" {
			t.Errorf("got %swant %s", got, want)
		}
	}
	s.want(204, "", "PUT", path, `{"props":{"zone_n_val":{"us":2,"eu":3}}}`)
	shows("map[eu:3 us:2] 5 local_quorum local_quorum local_quorum 0")
	text, _ := json.Marshal(map[string]any{"props": propsOf(s, path)})
	s.want(204, "", "PUT", path, string(text))
	shows("map[eu:3 us:2] 5 local_quorum local_quorum local_quorum 0")
	s.want(400, "n_val is the sum of zone_n_val, which is 5…", "PUT", path, `{"props":{"n_val":3}}`)
	s.want(400, "node_confirms cannot be combined with local_quorum…", "GET", "/buckets/b/keys/k?node_confirms=2", "")
	s.want(204, "", "PUT", path, `{"props":{"zone_n_val":null}}`)
	if got := fmt.Sprint(propsOf(s, path)); got != usual {
		t.Errorf("without zones they are %s, and usually %s", got, usual)
	}
	// quorum is what the bucket has shown so far, and must not be mistaken for the default.
	s.want(204, "", "PUT", path, `{"props":{"zone_n_val":{"eu":3},"r":"quorum","pw":"local_quorum"}}`)
	shows("map[eu:3] 3 quorum local_quorum local_quorum local_quorum")
	s.want(400, "pw: local_quorum needs zone_n_val…", "PUT", path, `{"props":{"zone_n_val":{}}}`)
	s.want(400, "local_quorum is for buckets that declare…", "GET", "/buckets/plain/keys/k?r=local_quorum", "")
}

func TestZonePropsRefused(t *testing.T) {
	s := one(t)
	for value, want := range map[string]string{
		`3`: "expected the number of copies", `{"eu":"3"}`: "expected the number", `{"eu":1.5}`: "expected the number",
		`{"eu":0}`: "expected at least one copy", `{"eu":8,"us":8}`: "expected at least one copy",
		`{"":1}`: `"" is not the name of a zone`, `{"a=1,b":1}`: `"a=1,b" is not the name of a zone`,
	} {
		s.want(400, "zone_n_val: "+want+"…", "PUT", "/buckets/b/props", `{"props":{"zone_n_val":`+value+`}}`)
	}
	s.want(204, "", "PUT", "/buckets/b/keys/k", "v")
	s.want(409, objects.ErrBucketInUse.Error()+"…", "PUT", "/buckets/b/props", `{"props":{"zone_n_val":{"eu":3}}}`)
}
