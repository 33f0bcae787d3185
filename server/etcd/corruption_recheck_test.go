package etcd

import (
	"context"
	"testing"
)

func TestForkIsNotCorruption(t *testing.T) {
	for _, c := range []struct {
		name    string
		lasts   int // barriers until the members agree
		barrier error
		corrupt bool
	}{
		{"a fork that ends at once", 1, nil, false},
		{"a longer fork", forkRechecks, nil, false},
		{"a member that cannot catch up", forkRechecks + 1, context.DeadlineExceeded, false},
		{"a difference that stays", forkRechecks + 1, nil, true},
	} {
		barriers := 0
		all, err := recheck(forkRechecks, func() error { barriers++; return c.barrier }, func() ([]digest, error) {
			if barriers < c.lasts {
				return []digest{{sum: 2}, {sum: 1}, {sum: 1}}, nil
			}
			return []digest{{sum: 1}, {sum: 1}, {sum: 1}}, nil
		})
		if found := differing(all); len(found) > 0 != c.corrupt || (err == nil) != (c.barrier == nil) {
			t.Errorf("%s: %d members differ, with the error %v", c.name, len(found), err)
		}
	}
}
