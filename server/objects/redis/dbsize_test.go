package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"althing/server/objects/objectstest"
)

func TestDBSize(t *testing.T) {
	guard := objectstest.NewGuard(map[string]objectstest.User{
		"default": {Password: "pw", Read: []string{path}, Write: []string{path}},
		"ann":     {Password: "pw", Read: []string{path + "0"}},
	})
	_, addr := serve(t, objectstest.New(1).Node(1), guard)
	all, ann := dial(t, addr), dial(t, addr)
	all.script("AUTH pw -> OK\nDBSIZE -> 0\nMSET 0a x 1a x 1b x -> OK\nDBSIZE -> 3")
	ann.script("AUTH ann pw -> OK\nDBSIZE -> 1")
	for c, want := range map[*tester]string{all: "db0:keys=3,", ann: "db0:keys=1,"} {
		for _, ask := range []string{"INFO keyspace", "INFO"} {
			if got := c.ask(ask); !strings.Contains(got, "# Keyspace\r\n"+want) {
				t.Errorf("%s: %q lacks %s", ask, got, want)
			}
		}
	}
	const keys = 3 * sampleSize
	var pairs strings.Builder
	for i := range keys {
		fmt.Fprintf(&pairs, " %d-%d x", i%2, i)
	}
	all.want("MSET"+pairs.String(), "OK")
	for c, want := range map[*tester]int{all: keys, ann: keys / 2} {
		if got, _ := strconv.Atoi(c.ask("DBSIZE")); got < want*9/10 || got > want*11/10 {
			t.Errorf("the estimate for %d keys is %d", want, got)
		}
	}
}
