package tx

import (
	"fmt"
	"strings"

	"althing/server/consortium/api"
	"althing/server/consortium/governance"
)

// risksOf returns what an operator should know about the group that a change of a configuration leaves.
func risksOf(c *api.Configuration, change *governance.Change) (risks []string) {
	joins := change.Action == governance.Add || change.Action == governance.Replace
	if !joins && change.Action != governance.Remove {
		return nil
	}
	size, running := 0, 0
	var down []string
	for _, m := range c.Members {
		if m.Name == change.Name {
			continue
		}
		if size++; m.Unreachable {
			down = append(down, m.Name)
		} else {
			running++
		}
	}
	awaited := "enough members run"
	if joins {
		size++
	}
	next := make(governance.Members, size)
	if joins && running+1 == next.Quorum() {
		awaited = change.Name + " has started"
	}
	if running < next.Quorum() {
		risk := fmt.Sprintf("the quorum will be %d of %d, so writes stop from the change until %s", next.Quorum(), size,
			awaited)
		if len(down) > 0 {
			risk = fmt.Sprintf("%s does not reach %s, and %s", c.Member, strings.Join(down, ", "), risk)
		}
		risks = append(risks, risk)
	}
	if next.Faults() == 0 {
		risks = append(risks, "the change leaves fewer than four members, which tolerate no Byzantine fault")
	}
	return risks
}
