package riak

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"althing/server/objects/objectstest"
)

func TestCounter(t *testing.T) {
	s := one(t)
	const path, old = "/types/counters/buckets/page/datatypes/home", "/buckets/page/counters/home"
	s.want(404, `{"error":"notfound","type":"counter"}`+"\n", "GET", path, "")
	s.want(404, "not found\n", "GET", old, "")
	s.want(204, "", "POST", path, "5")
	s.want(200, `{"type":"counter","value":3}`+"\n", "POST", path+"?returnbody=true", `{"decrement":2}`)
	s.want(200, "3", "GET", old, "") // they are the same key
	s.want(204, "", "POST", old, "-1")
	s.want(200, "7", "POST", old+"?returnvalue=true", "5\n")
	s.want(200, `{"type":"counter","value":7}`+"\n", "GET", path, "")
	s.want(400, "the body is no whole number…", "POST", old, "five")
	s.want(400, "a data type keeps concurrent changes…", "POST", path, "1", "If-None-Match: *")
	s.want(204, "", "DELETE", "/types/counters/buckets/page/keys/home", "")
	s.want(404, "{…", "GET", path, "")
	s.want(404, "not found\n", "GET", "/types/counters/buckets/page/keys/home", "")
}

// setOf returns the elements of a set and its context.
func setOf(t *testing.T, a answer) (elems, context string) {
	t.Helper()
	var v struct {
		Value   []string
		Context string
	}
	if err := json.Unmarshal([]byte(a.text), &v); err != nil {
		t.Fatal(err)
	}
	return strings.Join(v.Value, " "), v.Context
}

func TestSet(t *testing.T) {
	s := one(t)
	const path = "/types/sets/buckets/cart/datatypes/ann"
	made := s.want(201, "", "POST", "/types/sets/buckets/cart/datatypes", `{"add":"x"}`).Header.Get("Location")
	s.want(200, `{"type":"set","value":["x"]}`+"\n", "GET", made+"?include_context=false", "")
	s.want(204, "", "POST", path, `{"add_all":["milk","bread"]}`)
	elems, context := setOf(t, s.want(200, "{…", "GET", path, ""))
	if elems != "bread milk" {
		t.Errorf("the set has %s", elems)
	}
	s.want(204, "", "POST", path, `{"add":"tea"}`)
	s.want(200, "{…", "POST", path+"?returnbody=true", `{"remove":"milk","context":"`+context+`"}`)
	if elems, _ = setOf(t, s.do("GET", path, "")); elems != "bread tea" {
		t.Errorf("the set has %s", elems)
	}
	s.want(400, "a key of the type sets is read and changed under /types/sets/…",
		"GET", "/types/sets/buckets/cart/keys/ann", "")
	s.want(400, "a key of the type sets is made under…", "POST", "/types/sets/buckets/cart/keys", "x")
	s.want(400, "data types are under…", "GET", "/buckets/cart/datatypes/ann", "")
}

// TestContext: a node that has not seen what the client has removes nothing.
func TestContext(t *testing.T) {
	c := objectstest.New(3)
	s1, s2 := serve(t, Options{Store: c.Node(1)}), serve(t, Options{Store: c.Node(2)})
	const path = "/types/sets/buckets/cart/datatypes/ann"
	c.Cut(1, 2)
	c.Cut(1, 3)
	s2.want(204, "", "POST", path, `{"add":"milk"}`)
	_, context := setOf(t, s2.do("GET", path, ""))
	remove := `{"remove":"milk","context":"` + context + `"}`
	s1.want(503, "…", "POST", path+"?w=1", remove)
	c.Heal()
	s1.want(200, "{…", "GET", path+"?r=all", "")
	c.Pass(time.Minute)
	s1.want(204, "", "POST", path, remove)
	s1.want(200, `{"type":"set","value":[]}`+"\n", "GET", path+"?include_context=false", "")
	s1.want(400, "this is no vector clock…", "POST", path, `{"remove":"milk","context":"%"}`)
}

func TestMap(t *testing.T) {
	s := one(t)
	const path = "/types/maps/buckets/users/datatypes/ann"
	s.want(204, "", "POST", path, `{"update":{"name_register":"Ann","visits_counter":2,"paid_flag":"enable",
		"tags_set":{"add_all":["a","b"]},
		"address_map":{"update":{"city_register":"Oslo","country_register":"Norway"}}}}`)
	const rest = `"name_register":"Ann","paid_flag":true,"tags_set":["a","b"],"visits_counter":2}}` + "\n"
	s.want(200, `{"type":"map","value":{"address_map":{"city_register":"Oslo","country_register":"Norway"},`+rest,
		"GET", path+"?include_context=false", "")
	s.want(204, "", "POST", path, `{"update":{"address_map":{"remove":["city_register"]}}}`)
	s.want(200, `{"type":"map","value":{"address_map":{"country_register":"Norway"},`+rest,
		"GET", path+"?include_context=false", "")
	s.want(200, `{"type":"map","value":{"name_register":"Bob","tags_set":["b"],"visits_counter":1}}`+"\n",
		"POST", path+"?returnbody=true&include_context=false",
		`{"remove":"address_map","update":{"paid_flag":"disable","tags_set":{"remove":"a"},"visits_counter":-1,
		"name_register":{"assign":"Bob"}}}`)
}
