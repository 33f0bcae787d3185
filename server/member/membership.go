package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
)

// storedMembers is the core.Membership of a member's store.
type storedMembers struct{ host *deploy.Host }

func (s storedMembers) Members() (all []core.Record) {
	for _, r := range s.host.Store.Members() {
		all = append(all, core.Record{Replica: process.ID(r.Replica), ID: r.ID, Name: s.host.NameOf(&r),
			PeerURLs: r.PeerURLs})
	}
	return all
}

func (s storedMembers) LastReplica() process.ID { return s.host.Store.LastReplica() }

func (s storedMembers) ClusterVersion() (version, minWireVersion int) {
	switch version = int(s.host.Store.ClusterVersion()); {
	case s.host.MinWireVersion.Load() > etcd.VersionLabels:
		return version, int(s.host.MinWireVersion.Load())
	case s.host.Store.UsesLabels():
		return version, etcd.VersionLabels
	case version == 0:
		return 0, 0
	}
	return version, etcd.LevelClusterVersion
}

// A machine is the store as the node's state machine. It makes the members' addresses durable before a membership
// change is acknowledged.
type machine struct {
	*kv.Store
	members *membership
	mode    deploy.Operations
}

func (a *machine) Apply(es []process.Entry, result func(i int, r any)) {
	defer a.mode.Applied()
	if !slices.ContainsFunc(es, func(e process.Entry) bool { return e.Req.Kind == process.Members }) {
		a.Store.Apply(es, result)
		return
	}
	results := make([]any, len(es))
	a.Store.Apply(es, func(i int, r any) { results[i] = r })
	a.members.refresh()
	for i, r := range results {
		result(i, r)
	}
}

func (a *machine) Load() error {
	if err := a.Store.Load(); err != nil {
		return err
	}
	a.members.refresh()
	a.mode.Applied()
	return nil
}

// membership passes the member list in the store on to the peer directory, the mode, the observer and other members.
type membership struct {
	host     *deploy.Host
	mode     deploy.Mode
	peers    *core.Peers
	observer *observer
}

// refresh updates the mode and the peer directory.
func (m *membership) refresh() {
	m.mode.RefreshMembers()
	m.peers.Refresh(m.host.Store.State().Index)
}

// run does the periodic upkeep of the peer directory, which includes retrying the saves that failed.
func (m *membership) run(ctx context.Context) {
	for range m.host.NowAndEvery(ctx, core.PollInterval) {
		m.observer.pollMembers()
		m.refresh()
		m.peers.Prune()
		if err := m.peers.SaveLogEnds(core.SaveLogEndsEvery); err != nil {
			m.host.Log.Debug("could not save the reported log ends of the other members", "error", err)
		}
	}
}

// introduce answers deploy.Host.Ask.
func (m *membership) introduce(ctx context.Context) ([]byte, error) {
	n := m.peers.Node()
	if n == nil {
		return nil, errors.New("this member is still starting")
	}
	answer, err := m.mode.Introduce(ctx, func(ctx context.Context) (*deploy.Introduction, error) {
		return m.list(ctx, n.Group(kv.MetaGroup))
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// list returns the member list. If no quorum confirms it, it returns the local one and an error.
func (m *membership) list(ctx context.Context, group *node.Group) (*deploy.Introduction, error) {
	id := m.host.Self.Identity()
	answer := &deploy.Introduction{Cluster: id.Cluster, Protocol: id.ProtocolName()}
	_, err := group.Barrier(ctx)
	for _, r := range m.host.Store.Members() {
		answer.Members = append(answer.Members, &pb.Member{ID: r.ID, Name: r.Name, PeerURLs: r.PeerURLs,
			ClientURLs: r.ClientURLs, IsLearner: r.Learner})
	}
	if err != nil {
		return answer, fmt.Errorf("%w: %w", errStaleList, err)
	}
	return answer, nil
}
