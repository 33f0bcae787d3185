package up

import (
	"strings"
	"testing"

	"althing/cmd/internal/cli/serve"
)

// A cluster keeps its initial hash rate. The flag may repeat it, also if it is the default.
func TestInitialHashRateOfExistingCluster(t *testing.T) {
	for _, c := range []struct {
		created, given uint32
		refused        bool
	}{{0, 0, false}, {0, serve.DefaultHashRate, false}, {0, 500, true}, {500, 0, false}, {500, 500, false},
		{500, serve.DefaultHashRate, true}} {
		u := Command{Data: t.TempDir(), Protocol: "nakamoto", Client: "127.0.0.1:0", InitialHashRate: c.created}
		if _, err := u.Layout(); err != nil {
			t.Fatal(err)
		}
		u.InitialHashRate = c.given
		if _, err := u.Layout(); (err != nil) != c.refused ||
			c.refused && !strings.Contains(err.Error(), "initial-hash-rate") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
