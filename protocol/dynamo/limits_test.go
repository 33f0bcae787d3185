package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"althing/internal/testsuite"
	"althing/process"
	"althing/world"
)

// largeCluster returns a cluster without the monitor, which would keep every value.
func largeCluster(t *testing.T, nodes int) *cluster {
	p := Protocol
	p.Monitor = nil
	return clusterWith(t, p, world.Config{Replicas: nodes, Wire: true})
}

// refused fails the test unless a command is refused with a text.
func (c *cluster) refused(node process.ID, cmd, text string) {
	c.t.Helper()
	if _, got := c.ask(node, cmd); !strings.HasPrefix(got, "Invalid: ") || !strings.Contains(got, text) {
		c.t.Errorf("%.40s: %.200q, want a refusal with %q", cmd, got, text)
	}
}

// isolate cuts all links between the first so many nodes and all others.
func (c *cluster) isolate(sides int) {
	for id := range sides {
		c.split(process.ID(id + 1))
	}
}

// Three sides of a partition each fill a key. The merged key must take every change that does not enlarge it, at each
// node, so that all their versions are too large. It must also reach a node that was down, and survive a backup.
func TestOversizedKeyShrinks(t *testing.T) {
	big := strings.Repeat("x", maxValue*9/10)
	for _, x := range []struct{ name, add, remove string }{
		{"set", "add%s @any/k %s%s", "rem%s @any/k %s%s"},
		{"hash", "hset%s @any/k %s v%s", "hdel%s @any/k %s%.0s"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := largeCluster(t, 3)
			c.isolate(3)
			for id := process.ID(1); id <= 3; id++ {
				c.want(id, fmt.Sprintf(x.add, ",w=1", fmt.Sprint("big", id), big), "")
				c.want(id, fmt.Sprintf(x.add, ",w=1", fmt.Sprint("small", id), ""), "")
			}
			c.heal()
			c.do(c.w.Crash(3, 0))
			c.refused(1, fmt.Sprintf(x.add, "", "new", ""), "Remove something from it")
			c.want(1, fmt.Sprintf(x.remove, ",r=2", "small1", ""), "")
			c.want(2, fmt.Sprintf(x.add, "", "small2", ""), "")
			c.want(2, "expire @any/k 99999999999999", "")
			c.want(1, fmt.Sprintf(x.add, "", "small2", ""), "")
			c.want(1, "persist @any/k", "")
			c.do(c.w.Restart(3))
			c.heal()
			_, restored, _ := restoredNode(t, chunksOf(c), 0)
			if got, want := parseEntry(restored.Records()[0].Value), parseEntry(c.w.Records(3)[0].Value); got.bytes() !=
				want.bytes() || want.bytes() < 6*len(big) {
				t.Errorf("%d of %d bytes were restored", got.bytes(), want.bytes())
			}
			for id := process.ID(1); id <= 3; id++ {
				c.want(id, fmt.Sprintf(x.remove, ",r=2", fmt.Sprint("big", id), big), "")
			}
			c.want(3, fmt.Sprintf(x.add, "", "new", ""), "")
			if _, got := c.ask(1, "get @any/k"); len(got) > 100 || strings.Count(got, "small") != 2 {
				t.Errorf("the key holds %.200s", got)
			}
		})
	}
}

// An owner takes over the versions of fallbacks, which makes its own too large. They reach it by hinted handoff.
func TestOversizedSetOfFallbacksShrinks(t *testing.T) {
	c, big := largeCluster(t, 3), strings.Repeat("x", maxValue*9/10)
	key := keyAt(t, "@set1/", 3, 1)
	c.isolate(3)
	for id := process.ID(1); id <= 3; id++ {
		c.want(id, fmt.Sprintf("add %s %d%s", key, id, big), "")
		c.want(id, fmt.Sprintf("add %s %d", key, id), "")
	}
	c.heal()
	c.refused(1, "add "+key+" new", "Remove something from it")
	c.want(1, "rem "+key+" 1", "")
	c.want(1, "add "+key+" 2", "")
	for id := 1; id <= 3; id++ {
		c.want(1, fmt.Sprintf("rem %s %d%s", key, id, big), "")
	}
	c.want(1, "get "+key, `"2" "3"`)
}

// Each version of a Redis key has all of it. Those of nine full sides would not fit into a message together.
func TestOversizedKeyFitsIntoAMessage(t *testing.T) {
	testsuite.Long(t)
	const sides = 9
	c, big := largeCluster(t, sides), strings.Repeat("x", maxValue*99/100)
	c.isolate(sides)
	for id := process.ID(1); id <= sides; id++ {
		c.want(id, fmt.Sprintf("add,w=1 @any9/k %d%s", id, big), "")
		c.want(id, fmt.Sprintf("add,w=1 @any9/k %d", id), "")
	}
	c.heal()
	for id := process.ID(1); id <= sides; id++ {
		c.want(id, fmt.Sprintf("rem @any9/k %d", id), "")
		if n := len(c.w.Records(id)[0].Value); n > process.DefaultFrameBytes*3/4 {
			t.Fatalf("the record has %d bytes", n)
		}
	}
	e := parseEntry(c.w.Records(1)[0].Value)
	var a Answer
	if e.show(&a, Any, View{}, 0); len(a.Fields[0].Values) != sides {
		t.Errorf("the set has %d elements", len(a.Fields[0].Values))
	}
}

// Siblings are reported before they are refused. A merge may exceed the limit, and a client can still resolve them.
func TestSiblingBytes(t *testing.T) {
	c, value := largeCluster(t, 2), strings.Repeat("x", maxValue)
	blind := "set,w=1 k " + Unseen("k") + " "
	c.isolate(2)
	for n := 1; n <= maxSiblingBytes/maxValue; n++ {
		c.want(1, blind+value, "")
		if got := c.replica(1).Report(); (got.SiblingWarnings > 0) != (n*maxValue > warnSiblingBytes) ||
			got.SiblingWarnings > 0 && (got.LastWarning.Key != "k" || got.LastWarning.Bytes != n*maxValue) {
			t.Errorf("with %d siblings, the counts are %+v", n, got.Counts)
		}
	}
	c.refused(1, blind+"x", "write with the token of the answer")
	own := c.want(2, blind+value, "")
	c.heal()
	c.refused(2, blind+"x", fmt.Sprintf("would have %d bytes", maxSiblingBytes+maxValue+1))
	c.want(2, "set k "+own+" "+value, "") // It replaces a sibling of its own size.
	token, _ := c.ask(1, "get k")
	c.want(1, "set k "+token+" resolved", "")
	c.want(2, "get k", `"resolved"`)
}
