package consortium

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/governance"
	"althing/server/member/core"
	"althing/server/node"
)

// settleElections is how long an approval waits for the log to follow the previous change, in election timeouts.
const settleElections = 10

// useApproval notes an approval durably, unless it is not the latest: a replay could undo a withdrawal.
func (m *Mode) useApproval(a *governance.Approval) (refused error) {
	err := m.Host.Self.Update(func(id *core.Identity) bool {
		if refused = a.Follows(id.Consortium.LastApproval, m.Host.Clock.Date()); refused == nil {
			id.Consortium.LastApproval = a.Issued
		}
		return refused == nil
	})
	if err != nil {
		return fmt.Errorf("note the approval in the data directory: %w", err)
	}
	return refused
}

// Approve implements api.Member.
func (m *Mode) Approve(ctx context.Context, s *governance.SignedApproval) (digest string, err error) {
	h := m.Host
	trusted := append([]signing.Public{signing.Of(m.signing.Key)}, m.signing.Operators...)
	a, err := s.Open(trusted, core.Hex(h.Self.Cluster()), h.Self.Replica(), h.Clock.Date())
	if err != nil {
		return "", err
	}
	if err := m.useApproval(a); err != nil {
		return "", err
	}
	m.CatchUp(ctx, api.NoncePrefix) // If it stays behind, the approval is for an era that has ended, and has no effect.
	v := m.view.Load()
	if a.Change.Action == governance.Withdraw {
		return "", m.withdraw(ctx, v, a)
	}
	next, err := m.plan(ctx, v, a)
	if err != nil {
		return "", err
	}
	if err := m.amend(); err != nil {
		return "", err
	}
	if err := m.submit(ctx, pnyx.Approve(next.Configuration())); err != nil {
		if _, now := governance.Plan(m.documents(m.view.Load()), &a.Change); errors.Is(now, governance.ErrInEffect) {
			return "", now // The others were enough.
		}
		return "", err
	}
	digest = fmt.Sprintf("%x", next.Digest())
	chain := m.documents(v)
	h.Log.Info("the operator has approved a change of the configuration", "era", next.Era, "signer", s.Signer.String(),
		"change", next.Describe(chain[len(chain)-1].Policies))
	return digest, nil
}

func (m *Mode) withdraw(ctx context.Context, v *view, a *governance.Approval) error {
	if a.Era != v.era {
		return errOtherEra(a, v)
	}
	if !m.amended.Load() { // It has never approved anything.
		return nil
	}
	return m.submit(ctx, pnyx.Withdraw(v.era+1))
}

func errOtherEra(a *governance.Approval, v *view) error {
	return fmt.Errorf("the approval is for era %d, and this member is in era %d: look at althing tx config, and run "+
		"the command again if it still applies", a.Era, v.era)
}

func (m *Mode) submit(ctx context.Context, q process.Request) error {
	_, err := m.replica.Do(ctx, q.Kind, q.Cmd)
	if refused := new(node.RefusedError); errors.As(err, &refused) && refused.Text != "" {
		return errors.New(refused.Text)
	}
	return err
}

// requireDocument returns an error if this member cannot describe the era of a view.
func (m *Mode) requireDocument(v *view) error {
	switch {
	case v.era == 0:
		return errJoining
	case v.era == 1 && m.founding.lost:
		return errFoundingLost
	case v.era == 1 && slices.ContainsFunc(v.voters, func(id process.ID) bool { return m.names[id] == "" }):
		return errUnnamed
	}
	return nil
}

// plan returns the document that an approval stands for, if the cluster is ready for it.
func (m *Mode) plan(ctx context.Context, v *view, a *governance.Approval) (*governance.Document, error) {
	h := m.Host
	if err := m.requireDocument(v); err != nil {
		return nil, err
	}
	next, err := governance.Plan(m.documents(v), &a.Change)
	switch {
	case errors.Is(err, governance.ErrInEffect):
		return nil, err
	case a.Era != v.era:
		return nil, errOtherEra(a, v)
	case err != nil:
		return nil, err
	}
	for began := h.Clock.Now(); !m.settled(m.view.Load()); {
		if h.Since(began) > settleElections*h.Election || !h.Sleep(ctx, h.Heartbeat) {
			return nil, errors.New("the previous change is not complete at this member: start the members that are " +
				"down or new, and try again")
		}
	}
	if v.era == 1 { // Later, peers of earlier releases are refused.
		if err := checkReleases(next, h.Self.Replica(), m.replica.PeerWireVersion); err != nil {
			return nil, err
		}
	}
	return next, m.checkAddresses(next)
}

// checkReleases returns an error that names a member which stays, and may not understand the change. Members that have
// not been reached may be lost, so they are tolerated if neither the old group nor the new one needs them for a quorum.
func checkReleases(next *governance.Document, self process.ID, versionOf func(process.ID) int) error {
	quorate := func(g governance.Members) bool {
		upgraded := 0
		for _, id := range g.Voters() { // An earlier release cannot join.
			if id == self || next.Previous.Replica(id) == nil || versionOf(id) >= wireVersion {
				upgraded++
			}
		}
		return upgraded >= g.Quorum()
	}
	for _, member := range next.Members {
		if member.Replica == self || !next.Stays(member.Replica) {
			continue
		}
		switch v := versionOf(member.Replica); {
		case v < 0 && !(quorate(next.Previous) && quorate(next.Members)):
			return fmt.Errorf("member %s has not been reached since this one started, and without it no quorum is "+
				"known to run this release: start it, or remove or replace it first", member.Name)
		case v >= 0 && v < wireVersion:
			return fmt.Errorf("member %s runs an earlier release, which cannot change the configuration: upgrade it "+
				"first; if it is lost, restart this member", member.Name)
		}
	}
	return nil
}

// checkAddresses returns an error if a new member would have the address of one that stays.
func (m *Mode) checkAddresses(next *governance.Document) error {
	joined, _ := next.Difference()
	if joined == nil {
		return nil
	}
	for _, r := range m.Host.Store.Members() {
		stays := next.Members.Replica(process.ID(r.Replica))
		for _, u := range r.PeerURLs {
			same := func(own string) bool { return strings.EqualFold(core.HostOf(own), core.HostOf(u)) }
			if stays != nil && stays != joined && slices.ContainsFunc(joined.PeerURLs, same) {
				return fmt.Errorf("member %s has the address %s: give the new member another one", stays.Name,
					core.HostOf(u))
			}
		}
	}
	return nil
}

// Configuration implements api.Member.
func (m *Mode) Configuration() (*api.Configuration, error) {
	h := m.Host
	var v *view
	var approvers []pnyx.Approver
	if err := m.inspect(func(r *pnyx.Replica) { v, approvers = m.view.Load(), r.Approvals() }); err != nil {
		return nil, err
	}
	if err := m.requireDocument(v); err != nil {
		return nil, err
	}
	chain := m.documents(v)
	now := chain[len(chain)-1]
	c := &api.Configuration{Cluster: core.Hex(now.Cluster), Era: now.Era, Digest: fmt.Sprintf("%x", now.Digest()),
		Member: h.Name, Replica: h.Self.Replica(), Standing: v.standing.String(), Settled: m.settled(v),
		Quorum: now.Members.Quorum(), Pending: pending(now, approvers)}
	c.SetPolicies(now.Policies)
	listed := h.Store.Members()
	for _, member := range now.Members {
		x := api.ConfiguredMember{Name: member.Name, Number: member.Number, Replica: member.Replica,
			ID: core.Hex(member.ID), Key: member.Key, PeerURLs: member.PeerURLs,
			Unreachable: member.Replica != c.Replica && !h.Node.Connected(member.Replica)}
		for _, r := range listed {
			if process.ID(r.Replica) == member.Replica {
				x.PeerURLs, x.ClientURLs, x.Zone = r.PeerURLs, r.ClientURLs, r.Zone
			}
		}
		c.Members = append(c.Members, x)
	}
	return c, nil
}

// pending groups the approvals by what they approve.
func pending(now *governance.Document, approvers []pnyx.Approver) []api.Proposal {
	all := []api.Proposal{}
	for _, a := range approvers {
		next, err := governance.Open(&a.Next)
		by := now.Members.Replica(a.By)
		if err != nil || by == nil || next.Era != now.Era+1 {
			continue
		}
		digest := fmt.Sprintf("%x", next.Digest())
		i := slices.IndexFunc(all, func(p api.Proposal) bool { return p.Digest == digest })
		if i < 0 {
			i, all = len(all), append(all, api.Proposal{Digest: digest, Change: next.Describe(now.Policies)})
		}
		all[i].ApprovedBy = append(all[i].ApprovedBy, by.Name)
	}
	return all
}
