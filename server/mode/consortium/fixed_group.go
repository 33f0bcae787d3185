package member

import (
	"bytes"
	"slices"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/etcd/backup"
)

// exportEnd follows the name of a backup in that of the consortium's data: a file of etcd has no place for them.
const exportEnd = backup.ExportSuffix

// exportBeside writes the data of the consortium, if there is one, beside a backup.
func (m *Member) exportBeside(name string) error {
	if m.consortium == nil {
		return nil
	}
	var items []pnyx.Item
	if err := m.consortium.Look(func(p process.Process) { items = p.(*pnyx.Replica).Items() }); err != nil {
		return err
	}
	var b bytes.Buffer
	if err := api.WriteExport(&b, items); err != nil {
		return err
	}
	return WriteFile(name+exportEnd, b.Bytes())
}

// A fixedGroup refuses to add and remove members. In a consortium the group beside the store could, but the store
// would go on with the founders: a new member would have no data, and a removed one would count as failed for good.
type fixedGroup struct{ voter }

// A voter is a process of a group whose members may lie, with all that a node asks of one.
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
