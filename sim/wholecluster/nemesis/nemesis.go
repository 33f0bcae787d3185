// Package nemesis injects faults into a cluster.
//
// A schedule is a sequence of episodes. In a storm, several short faults overlap, and may take any number of members.
// In a siege, one fault lasts so long that the healthy members must serve requests despite it. Each fault draws from
// its own random stream, so the schedule does not depend on how the cluster reacts.
package nemesis

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// stormTime is the window in which the faults of a storm begin, and the longest that one lasts.
const stormTime = 4 * time.Second

// Run injects the faults of some episodes, and returns when the last fault has ended. Faults end early with ctx.
func Run(ctx context.Context, c *rig.Cluster, name string, storms, sieges int) {
	r := c.Random(name)
	allowed := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return slices.Contains(c.Without, f.name) })
	masked := slices.DeleteFunc(slices.Clone(allowed), func(f fault) bool { return !f.masked })
	for episode := 0; storms+sieges > 0 && rig.Sleep(ctx, r.Between(time.Second, 3*time.Second)); episode++ {
		stream := func(i int) *rng.Source { return c.Random(fmt.Sprint(name, episode, i)) }
		if r.Below(storms+sieges) < sieges {
			sieges--
			inject(ctx, c, rng.Pick(r, masked), stream(0), c.Patience+stormTime)
			continue
		}
		storms--
		var storm sync.WaitGroup
		for i := range 1 + r.Below(4) {
			f, after, lasts := rng.Pick(r, allowed), r.Between(0, stormTime), r.Span(50*time.Millisecond, stormTime)
			storm.Go(func() {
				if rig.Sleep(ctx, after) {
					inject(ctx, c, f, stream(i), lasts)
				}
			})
		}
		storm.Wait()
	}
}

// Besiege injects one of the faults of rig.Settings.Favored for as long as a siege, and returns when it has ended.
func Besiege(ctx context.Context, c *rig.Cluster) {
	r := c.Random("favored siege")
	name := rng.Pick(r, c.Favored)
	inject(ctx, c, faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })], r,
		c.Patience+stormTime)
}

func inject(ctx context.Context, c *rig.Cluster, f fault, r *rng.Source, lasts time.Duration) {
	in := &injection{Cluster: c, random: r, target: c.Pick(r)}
	if leader := c.Leader(); r.Below(2) == 0 && leader != nil {
		in.target = leader
	}
	c.Logf("fault: %s, at %s, for %v", f.name, in.target, lasts.Round(time.Millisecond))
	c.Reach("fault: " + f.name)
	if f.inject(in); in.detail != "" {
		c.Logf("  %s: %s", f.name, in.detail)
	}
	rig.Sleep(ctx, lasts)
	c.Logf("fault ends: %s, at %s", f.name, in.target)
	for _, end := range slices.Backward(in.ends) {
		end()
	}
}
