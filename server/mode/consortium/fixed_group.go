package consortium

import (
	"slices"

	"althing/process"
)

// A fixedGroup refuses to add and remove members. The log could change its members, but the store would continue
// with the founders: a new member would have no data, and a removed one would count as failed permanently.
type fixedGroup struct{ voter }

// A voter is a Byzantine fault-tolerant process, with the optional interfaces that a node uses.
type voter interface {
	process.Process
	process.Explainer
	process.Accuser
}

// fixed returns the protocol with processes that are a fixedGroup.
func fixed(p process.Protocol) process.Protocol {
	plain := p.New
	p.New = func(c process.Config) process.Process { return fixedGroup{plain(c).(voter)} }
	return p
}

// Step implements process.Process.
func (g fixedGroup) Step(in process.Input, out *process.Output) {
	for i := slices.IndexFunc(in.Reqs, changesVoters); i >= 0; i = slices.IndexFunc(in.Reqs, changesVoters) {
		out.Refuse(in.Reqs[i:i+1], process.Unsupported, 0)
		if in.Reqs = slices.Concat(in.Reqs[:i], in.Reqs[i+1:]); len(in.Reqs) == 0 {
			return
		}
	}
	g.voter.Step(in, out)
}

func changesVoters(q process.Request) bool {
	if q.Kind != process.Members {
		return false
	}
	next, _, err := process.CutGroup(q.Cmd)
	return err == nil && !slices.Equal(next.Voters, next.Outgoing)
}
