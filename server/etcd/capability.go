package etcd

import (
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/capability"
)

// refuse returns an error that names the alternative if a procedure does not work in the cluster's mode.
func (s *Server) refuse(p capability.Procedure) error {
	if s.Mode == nil {
		return nil
	}
	var here capability.Target
	if len(s.ClientURLs) > 0 && !s.Byzantine { // A proxy passes on only a refusal that several members word alike.
		here.Endpoint = s.ClientURLs[0]
	}
	advice := s.Mode().Refusal(p, here)
	if advice == "" {
		return nil
	}
	return status.Error(codes.Unimplemented, status.Convert(errUnsupported).Message()+": "+advice)
}

// procedureOf returns what a signed change of the group does.
func procedureOf(g *process.Group) capability.Procedure {
	switch {
	case slices.Equal(g.Voters, g.Outgoing):
		return capability.Move
	case len(g.Voters) < len(g.Outgoing):
		return capability.Remove
	}
	return capability.Add
}
