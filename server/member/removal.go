package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/capability"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// leaderlessElections is the number of election timeouts without a leader after which a member asks the others whether
// it was removed.
const leaderlessElections = 5

// confirmPause is the shortest time between two checks of a claimed removal, which a Byzantine peer can cause at will.
const confirmPause = 3 * time.Second

// A removalDetector finds out that the member was removed when its log does not say so: a leader sends nothing more to
// a member that it has removed, not even the removal.
type removalDetector struct {
	host     *deploy.Host
	cluster  clusterClient
	advice   *advisor
	mode     deploy.Operations
	refusals *core.Refusals
}

// run returns ErrRemoved, or nil when ctx ends.
func (d *removalDetector) run(ctx context.Context) error {
	h := d.host
	if h.Self.InOpenNetwork() { // Nobody is ever removed from it.
		return nil
	}
	since, warned := h.Clock.Now(), false // since the last leader, or the last question
	var checked time.Time                 // when the claim of a refusing peer was last checked
	for range h.Ticks(ctx, core.PollInterval) {
		if d.refusals.ClaimRemoval() && (checked.IsZero() || h.Since(checked) >= confirmPause) {
			if checked = h.Clock.Now(); d.mode.ConfirmRemoval(ctx) {
				return fmt.Errorf("%w: %s", ErrRemoved, d.advice.comeback())
			}
		}
		if st, _ := h.Group.Status(); st.Leader != 0 {
			since, warned = h.Clock.Now(), false
		}
		if h.Since(since) < leaderlessElections*h.Election {
			continue
		}
		since = h.Clock.Now()
		switch removed, err := d.askOthers(ctx); {
		case err != nil:
			h.Log.Debug("could not find out whether this member was removed", "error", err)
			if !warned {
				warned = true
				d.warnNoQuorum()
			}
		case removed && d.mode.ConfirmRemoval(ctx):
			return ErrRemoved
		}
	}
	return nil
}

// askOthers reports whether a linearizable member list lacks this member. It fails if no member answers.
func (d *removalDetector) askOthers(ctx context.Context) (removed bool, err error) {
	h := d.host
	var peers, clients []string
	for _, r := range h.Store.Members() {
		if r.ID != h.Self.Member() {
			peers, clients = append(peers, r.PeerURLs...), append(clients, r.ClientURLs...)
		}
	}
	if len(peers) == 0 {
		return false, errors.New("there are no other members to ask")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*core.AskTimeout)
	defer cancel()
	r, err := d.cluster.askPeers(ctx, peers)
	if err != nil && len(clients) > 0 { // Members of earlier releases answer only at their client URLs.
		r, err = d.cluster.askClients(ctx, clients)
	}
	if err != nil {
		return false, err
	}
	if r.Cluster != h.Self.Cluster() {
		return false, errors.New("another cluster answers at that address")
	}
	here := slices.ContainsFunc(r.Members, func(o *pb.Member) bool { return o.ID == h.Self.Member() })
	return !here, nil
}

// warnNoQuorum logs why no request is answered, and which members are
// unreachable.
func (d *removalDetector) warnNoQuorum() {
	h := d.host
	var connected, missing []string
	for _, p := range h.Node.Peers() {
		switch {
		case p.Connected:
			connected = append(connected, p.Addr)
		case p.Addr != "":
			missing = append(missing, p.Addr)
		}
	}
	advice := "If too many are lost for good, " +
		d.advice.capabilities().LostQuorum(capability.Target{Endpoint: h.ClientURLs[0]})
	if repairs := h.Repairs.Unfinished(); len(repairs) > 0 {
		unfinished := "This member has not finished a repair: " + strings.Join(repairs, "; ")
		if advice += ". " + unfinished; h.Rebuilding() { // It could not continue alone.
			advice = unfinished
		}
	}
	effect := "the cluster accepts no writes"
	if d.advice.capabilities().Leaderless() {
		effect = "members, users, bucket properties and etcd keys cannot change, though the store still accepts writes"
	}
	h.Log.Warn("there is no leader, so "+effect+": a quorum of the voters must run and reach "+
		"each other. "+advice, "connected", connected, "not connected", missing)
}
