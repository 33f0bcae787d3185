package riak

import (
	"context"
	"slices"
	"testing"

	"althing/server/objects"
	"althing/server/objects/objectstest"
)

const plusOn, plusOff = `{"plus_as_space":true}`, `{"plus_as_space":false}`

func TestPlusAsSpace(t *testing.T) {
	s := one(t)
	s.want(200, plusOff+"\n", "GET", "/settings", "")
	s.want(204, "", "PUT", "/buckets/b/keys/1+1", "plus")
	s.want(404, "not found\n", "GET", "/buckets/b/keys/1%201", "")

	s.want(204, "", "PUT", "/settings", plusOn)
	s.want(200, plusOn+"\n", "GET", "/settings", "")
	s.want(404, "not found\n", "GET", "/buckets/b/keys/1+1", "")
	s.want(200, "plus", "GET", "/buckets/b/keys/1%2B1", "")
	s.want(204, "", "PUT", "/riak/b/1+1", "space")
	s.want(200, "space", "GET", "/buckets/b/keys/1%201", "")
	s.want(204, "", "PUT", "/buckets/b/keys/a+%2B+%2F", "mixed")
	keys := listed(t, s.do("GET", "/buckets/b/keys?keys=true", "").text, "keys")
	if !slices.Equal(keys, []string{"1 1", "1+1", "a + /"}) {
		t.Errorf("the keys are %q", keys)
	}

	// The paths in responses mean the same under both settings.
	made := s.want(201, "x", "POST", "/buckets/c%2B%2B+books/keys?returnbody=true", "x")
	if up := made.Header.Get("Link"); up != `</buckets/c%2B%2B%20books>; rel="up"` {
		t.Errorf("the link to the bucket is %s", up)
	}
	s.want(200, "x", "GET", made.Header.Get("Location"), "")
	s.want(204, "", "PUT", "/settings", plusOff)
	s.want(200, "x", "GET", made.Header.Get("Location"), "")
	s.want(200, "plus", "GET", "/buckets/b/keys/1+1", "")

	for _, bad := range []string{``, `{}`, `true`, `{"plus_as_space":"on"}`, `{"plus_as_space":true,"x":1}`,
		plusOn + "x"} {
		s.want(400, "expected {…", "PUT", "/settings", bad)
	}
	s.want(200, plusOff+"\n", "GET", "/settings", "")
}

// TestPlusPermissions: roles apply to the key that a request reaches, however its path spells it.
func TestPlusPermissions(t *testing.T) {
	s := serve(t, Options{Store: objectstest.New(1).Node(1), Guard: objectstest.NewGuard(map[string]objectstest.User{
		"ann":  {Password: "secret", Write: []string{"/buckets/a+b/"}},
		"root": {Password: "secret", Write: []string{"/settings"}},
	})})
	const ann, root = "Authorization: Basic YW5uOnNlY3JldA==", "Authorization: Basic cm9vdDpzZWNyZXQ="
	s.want(401, "…", "PUT", "/settings", plusOn)
	s.want(403, "user ann may not write /settings\n", "PUT", "/settings", plusOn, ann)
	s.want(403, "user ann may not read /settings\n", "GET", "/settings", "", ann)
	s.want(204, "", "PUT", "/buckets/a+b/keys/k", "x", ann)
	s.want(204, "", "PUT", "/settings", plusOn, root)
	s.want(403, "user ann may not write /buckets/a b/keys/k\n", "PUT", "/buckets/a+b/keys/k", "x", ann)
	s.want(204, "", "PUT", "/buckets/a%2Bb/keys/k", "x", ann)
}

// unknownSettings are those of a member that has not caught up.
type unknownSettings struct{}

func (unknownSettings) Settings() (objects.Settings, error) {
	return objects.Settings{}, &objects.Refusal{Why: objects.Busy, Text: "not yet"}
}

func (unknownSettings) SetSettings(context.Context, objects.Settings) error { return objects.ErrUnsure }

// TestUnknownSettings: a member does not guess which key a path names.
func TestUnknownSettings(t *testing.T) {
	s := serve(t, Options{Store: objectstest.New(1).Node(1), Settings: unknownSettings{}})
	s.want(503, "not yet\n", "PUT", "/buckets/b/keys/a+b", "x")
	s.want(503, "not yet\n", "GET", "/settings", "")
	s.want(503, "the outcome is unknown…", "PUT", "/settings", plusOn)
	s.want(204, "", "PUT", "/buckets/b/keys/a%20b", "x")
}
