package deploy

import (
	"context"
	"crypto/tls"
	"encoding/json"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/member/core"
	"althing/server/node/transport"
)

// An Introduction describes a cluster to a member that joins it, or that checks whether it still belongs to it. Its
// JSON form is a wire format, which later releases may only extend.
type Introduction struct {
	Cluster  uint64       `json:"cluster"`            // 0: the sender has no quorum, and only Signed is set
	Protocol string       `json:"protocol,omitempty"` // "": the sender does not say
	Members  []*pb.Member `json:"members"`            // linearizable

	// Signed is the sender's signed member list, in modes whose members sign. It needs no quorum, which the cluster
	// may lack until the receiver takes part.
	Signed json.RawMessage `json:"signed,omitempty"`
	// Invitation is the only answer of a node of an open network, and describes that.
	Invitation json.RawMessage `json:"invitation,omitempty"`
}

// A JoinAttempt is the outcome of one request for the member list by a joining member.
type JoinAttempt struct {
	Answer *Introduction // may be nil if Err is set
	Err    error
	// PeerURLs are the peer URLs of running members that the operator has given.
	PeerURLs []string
	// Locate returns the peer URLs of the members whose client URLs the operator has given. It needs no quorum, and
	// nothing verifies the answer.
	Locate func(context.Context) []string
	// Identify finds this member in an introduction. Its errors are final.
	Identify func(*Introduction) (*core.Identity, error)
}

// Ask requests the introduction of the member at a peer address. config is that of PeerTLS.Server, which serves both
// ends of a peer connection.
func (h *Host) Ask(ctx context.Context, address string, config *tls.Config) (*Introduction, error) {
	b, err := transport.AskVia(ctx, h.DialContext, address, config)
	if err != nil {
		return nil, err
	}
	answer := new(Introduction)
	if err := json.Unmarshal(b, answer); err != nil {
		return nil, err
	}
	return answer, nil
}
