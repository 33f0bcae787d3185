package tx

import (
	"strings"
	"testing"

	"althing/server/consortium/api"
	"althing/server/consortium/governance"
)

func TestRisks(t *testing.T) {
	for _, x := range []struct {
		action           governance.Action
		name, down, want string
	}{
		{governance.Add, "n5", "", ""},
		{governance.Add, "n5", "n4", "n4, and the quorum will be 4 of 5, so writes stop from the change until n5 has"},
		{governance.Replace, "n4", "n4", ""},
		{governance.Replace, "n3", "n4", "until n3 has started"},
		{governance.Remove, "n4", "n4", "fewer than four"},
		{governance.SetPolicies, "", "n4", ""},
	} {
		c := &api.Configuration{Member: "n1"}
		for _, name := range []string{"n1", "n2", "n3", "n4"} {
			c.Members = append(c.Members, api.ConfiguredMember{Name: name, Unreachable: name == x.down})
		}
		got := strings.Join(risksOf(c, &governance.Change{Action: x.action, Name: x.name}), "; ")
		if (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
			t.Errorf("%s %s with %q down: got %q, want %q", x.action, x.name, x.down, got, x.want)
		}
	}
}
