package bft

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/process"
	"althing/retry"
	"althing/server/capability"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// barrierTimeout is how long a member waits for a quorum before it answers with its signed roster alone. It is short
// enough for the asking member to get to the next peer.
const barrierTimeout = time.Second

// JoinURLs returns the member's peer URLs with its public key in them.
func (m *Mode) JoinURLs() (urls []string, err error) {
	if err := m.signing.mayJoin(); err != nil {
		return nil, err
	}
	for _, u := range m.Host.PeerURLs {
		urls = append(urls, strings.ReplaceAll(u, "://", "://"+signing.Of(m.signing.Key).String()+"@"))
	}
	return urls, nil
}

// Join prefers a roster that f+1 members have signed to the answer of one member, which may be Byzantine.
func (m *Mode) Join(ctx context.Context, a deploy.JoinAttempt) (*core.Identity, error) {
	return m.joinBy(m.confirmJoin(ctx, a), a)
}

// JoinConfirmed is like Join, but accepts only a signed roster. It takes the Variant from there too, and refuses
// another name than the approved one.
func (m *Mode) JoinConfirmed(ctx context.Context, a deploy.JoinAttempt) (*core.Identity, error) {
	confirmed := m.confirmJoin(ctx, a)
	id, err := m.joinBy(confirmed, a)
	if err != nil {
		return nil, err
	}
	if confirmed == nil {
		return nil, fmt.Errorf("the member list has this member, but fewer than %d of those in --member-keys have "+
			"signed it: check that they run, and that this member reaches their peer URLs",
			joinTally(m.signing.others(m.Host.Name)).need)
	}
	if name := confirmed.Names[id.Replica]; name != "" && name != m.Host.Name {
		return nil, retry.Permanent(fmt.Errorf("the member with this signing key was approved as %s, not as %s: "+
			"start it with --name=%[1]s", name, m.Host.Name))
	}
	id.Variant = confirmed.Variant
	return id, nil
}

// joinBy returns the identity that a confirmed roster gives this member, or the answer of one member if that is nil.
func (m *Mode) joinBy(confirmed *roster, a deploy.JoinAttempt) (*core.Identity, error) {
	answer := a.Answer
	if confirmed != nil {
		answer = &deploy.Introduction{Cluster: confirmed.Cluster, Protocol: confirmed.Protocol,
			Members: confirmed.Members}
	} else if a.Err != nil {
		return nil, a.Err
	}
	id, err := a.Identify(answer)
	switch {
	case err != nil:
	case confirmed != nil && confirmed.Keys[id.Replica] == signing.Of(m.signing.Key):
		id.Keys = confirmed.Keys
	default:
		if err = m.signing.joinKeys(id, answer.Members); errors.Is(err, errUnconfirmed) {
			return nil, err
		} else if errors.Is(err, errOtherKey) {
			err = fmt.Errorf("%w. If there is no such file, %s", err,
				capability.Of(m.Host.Protocol.Name, false).LostData(capability.Target{Member: m.Host.Name}))
		}
	}
	return id, retry.Permanent(err)
}

// confirmJoin returns a roster with this member's key that enough of the members named by its operator have signed;
// nil if there is none. The unverified answer only supplies more addresses to ask.
func (m *Mode) confirmJoin(ctx context.Context, a deploy.JoinAttempt) *roster {
	var addresses []string
	for _, u := range a.PeerURLs {
		addresses = append(addresses, core.HostOf(u))
	}
	if a.Answer == nil { // The cluster may have no quorum until this member takes part.
		addresses = append(addresses, core.HostOf(a.Locate(ctx)...))
	} else {
		for _, member := range a.Answer.Members {
			addresses = append(addresses, core.HostOf(member.PeerURLs...))
		}
	}
	t := joinTally(m.signing.others(m.Host.Name))
	return m.poll(ctx, addresses, func(r *roster, signer signing.Public) bool {
		return t.add(r, signer) && slices.Contains(slices.Collect(maps.Values(r.Keys)), signing.Of(m.signing.Key))
	})
}

// Introduce adds this member's signed roster to the member list. Without a quorum, it answers with the roster alone.
func (m *Mode) Introduce(
	ctx context.Context, list func(context.Context) (*deploy.Introduction, error),
) (*deploy.Introduction, error) {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	last := m.Host.Store.LastReplica()
	answer, stale := list(ctx)
	if len(answer.Members) == 0 {
		return answer, stale
	}
	if st, _ := m.Host.Group.Status(); st.Role == process.Regrouping {
		last = 0
	}
	signed, err := m.signRoster(answer.Members, last)
	if err != nil {
		return nil, fmt.Errorf("sign the member list: %w", err)
	}
	if stale != nil {
		answer = new(deploy.Introduction)
	}
	answer.Signed = signed
	return answer, nil
}

// signRoster returns this member's signedRoster for a member list, in JSON.
func (m *Mode) signRoster(members []*pb.Member, last process.ID) (json.RawMessage, error) {
	id := m.Host.Self.Identity()
	r := roster{id.Cluster, id.ProtocolName(), members, make(map[process.ID]signing.Public), last, id.Variant,
		make(map[process.ID]string)}
	for _, member := range members {
		replica := core.ReplicaOf(member.ID)
		if k, ok := id.Keys[replica]; ok {
			r.Keys[replica] = k
		}
		if name := m.ApprovedName(replica); name != "" {
			r.Names[replica] = name
		}
	}
	signed, err := r.sign(m.signing.Key)
	if err != nil {
		return nil, err
	}
	return json.Marshal(signed)
}
