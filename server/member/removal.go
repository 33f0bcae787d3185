package member

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/capability"
)

// lonely is the number of election timeouts without a leader after which a member
// asks the others whether it was removed.
const lonely = 5

// watchRemoval finds out that the member was removed, if its log does not say
// so: a leader sends nothing more to one that it has removed, not even that.
func (m *Member) watchRemoval(ctx context.Context) {
	m.work.Go(func() { m.watchKeys(ctx) }) // A member that has missed a change may lack keys instead.
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	led, said := m.now(), false
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if st, _ := m.group.Status(); st.Leader != 0 {
			led, said = m.now(), false
		}
		if m.now()-led < lonely*m.c.Election {
			continue
		}
		led = m.now() // ask again after as long
		switch removed, err := m.askOthers(ctx); {
		case err != nil:
			m.log.Debug("could not find out whether this member was removed", "error", err)
			if !said {
				said = true
				m.sayWhoIsMissing()
			}
		case removed:
			m.fail(ErrRemoved)
			return
		}
	}
}

// askOthers reports whether a member list that is linearizable lacks this one.
// It returns an error if no member answers.
func (m *Member) askOthers(ctx context.Context) (removed bool, err error) {
	var peers, clients []string
	for _, r := range m.store.Members() {
		if r.ID != m.id.Member {
			peers, clients = append(peers, r.PeerURLs...), append(clients, r.ClientURLs...)
		}
	}
	if len(peers) == 0 {
		return false, errors.New("there are no other members to ask")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	r, err := m.askPeers(ctx, peers)
	if err != nil && len(clients) > 0 { // members of earlier releases answer clients alone
		r, err = m.askClients(ctx, clients)
	}
	if err != nil {
		return false, err
	}
	if r.Cluster != m.id.Cluster {
		return false, errors.New("another cluster answers at that address")
	}
	here := slices.ContainsFunc(r.Members, func(o *pb.Member) bool { return o.ID == m.id.Member })
	return !here, nil
}

// sayWhoIsMissing logs why no request is answered, and which members are
// unreachable.
func (m *Member) sayWhoIsMissing() {
	var connected, missing []string
	for _, p := range m.node.Peers() {
		switch {
		case p.Connected:
			connected = append(connected, p.Addr)
		case p.Addr != "":
			missing = append(missing, p.Addr)
		}
	}
	advice := m.mode().LostQuorum(capability.Target{Endpoint: m.c.ClientURLs[0]})
	m.log.Warn("there is no leader, so the cluster accepts no writes: a quorum of the voters must run and reach "+
		"each other. If too many are lost for good, "+advice,
		"connected", connected, "not connected", missing)
}
