package objects

import (
	"fmt"
	"strings"
	"testing"
)

// TestAdmit: properties that an earlier release would ignore cannot be turned on beside it, but can be turned off.
func TestAdmit(t *testing.T) {
	ttl, multi := Properties{TTL: 5}, Properties{NonAtomicMulti: true}
	for _, c := range []struct {
		wireVersion int
		text        bool
		old, next   Properties
		want        string
	}{
		{9, false, Properties{}, ttl, "member b runs an earlier release"},
		{9, false, Properties{}, multi, "member b runs an earlier release"},
		{-1, false, Properties{}, ttl, "member b has not been reached"},
		{9, false, ttl, Properties{}, "<nil>"},
		{9, false, multi, Properties{NonAtomicMulti: true, R: "1"}, "<nil>"},
		{10, false, multi, ttl, "<nil>"},
		{10, true, Properties{}, ttl, "ttl works only with --protocol=dynamo"},
	} {
		a := Agreed{local: &Local{text: c.text, Releases: func() []Release { return []Release{{"b", c.wireVersion}} }}}
		if got := fmt.Sprint(a.admit(c.old, c.next)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
