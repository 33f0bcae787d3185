package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/server/mode/sharded/admin"
)

// tryRanges runs althing ranges at the members that are up.
func (c *cluster) tryRanges(args ...string) (*admin.Listing, error) {
	var up []string
	for i, m := range c.members {
		if m != nil {
			up = append(up, c.clients[i])
		}
	}
	path, _ := binary() // the cluster runs it
	cmd := exec.Command(path, slices.Concat([]string{"ranges"}, args,
		[]string{"-o", "json", "--timeout=2m", "--endpoints=" + strings.Join(up, ",")})...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("althing ranges %s: %w: %s", args, err, &stderr)
	}
	l := new(admin.Listing)
	return l, json.Unmarshal(out, l)
}

// ranges runs althing ranges, again while the cluster has no leader.
func (c *cluster) ranges(args ...string) *admin.Listing {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; {
		l, err := c.tryRanges(args...)
		if err == nil {
			return l
		}
		if time.Now().After(deadline) {
			c.t.Fatal(err)
		}
	}
}

func rangeOf(l *admin.Listing, key string) admin.Range {
	i := slices.IndexFunc(l.Ranges, func(r admin.Range) bool {
		return !r.Sequencer && string(r.First) <= key && (r.End == nil || key < string(r.End))
	})
	return l.Ranges[i]
}

func memberNumber(name string) int {
	i, _ := strconv.Atoi(strings.TrimPrefix(name, "m"))
	return i
}
