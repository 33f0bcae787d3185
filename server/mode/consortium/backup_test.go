package consortium

import (
	"testing"

	"althing/process"
	"althing/protocol/pnyx"
)

// TestChooseData: a restored member never begins with data that are older than its backup.
func TestChooseData(t *testing.T) {
	items := func(version uint64) []pnyx.Item { return []pnyx.Item{{Key: "k", Version: version}} }
	founded := func(items []pnyx.Item) process.Protocol {
		p, err := pnyx.Founded(pnyx.Protocol, items)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	first := founded(items(1))
	for name, x := range map[string]struct {
		flag process.Protocol
		want uint64 // version; 0: refused
	}{
		"no flag": {pnyx.Protocol, 3}, "the old flag": {first, 3}, "a later export": {founded(items(4)), 4},
		"a simultaneous export": {founded(items(3)), 3}, "an earlier export": {founded(items(2)), 0},
		"unrelated data": {founded([]pnyx.Item{{Key: "other", Version: 9}}), 0},
	} {
		var got uint64
		p, note, err := chooseData(x.flag, items(3), pnyx.Founding(first))
		if err == nil {
			_, got = p.New(process.Config{Self: 1}).(*pnyx.Replica).Value("k")
		}
		if silent := note == "" && err == nil; got != x.want || silent != (name == "no flag") {
			t.Errorf("%s: version %d, %q, %v", name, got, note, err)
		}
	}
}
