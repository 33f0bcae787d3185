// Package cluster implements the commands that operate and diagnose a running cluster: member, ring, why and doctor.
package cluster

import (
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// MemberCommands are the subcommands of "althing member".
type MemberCommands struct {
	Replace replaceCommand `cmd:"" help:"Replace a lost member with a new one."`
	Remove  removeCommand  `cmd:"" help:"Remove a member, once the others have its data."`
}

// memberNamed returns the member with a name, or with an ID as etcdctl prints it; nil if there is none.
func memberNamed(name string, members []*pb.Member) (found *pb.Member, err error) {
	for _, m := range members {
		id := fmt.Sprintf("%x", m.ID)
		if name != m.Name && name != id {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("two members are called %s: use the ID instead of the name: %x or "+
				"%s", name, found.ID, id)
		}
		found = m
	}
	return found, nil
}

func formatMembers(members []*pb.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, fmt.Sprintf("%s (%x)", m.Name, m.ID))
	}
	return strings.Join(names, ", ")
}
