package althing

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"althing/process"
	"althing/server/node"
	"althing/server/rsm"
)

// A memberChanger carries out membership changes and leadership transfers. With crash faults, the leader plans each
// change against its own state. In a Byzantine fault-tolerant group any member does, and an operator signs the plan.
type memberChanger struct {
	*host
	requests   *requester
	leadership *leadership
	changing   chan struct{} // holds one while a change is planned and proposed
}

// errNotNow means that an attempt had no effect, and is to be repeated.
var errNotNow = errors.New("the leader is changing, or is busy with another change")

// A memberReply is the leader's answer to a memberRequest. Its JSON form is a wire format.
type memberReply struct {
	Again        bool   `json:"again,omitempty"`
	Code         Code   `json:"code,omitempty"` // empty after a success
	MaybeApplied bool   `json:"maybeApplied,omitempty"`
	Text         string `json:"text,omitempty"`
}

func (m *memberChanger) change(ctx context.Context, q memberRequest, operator ed25519.PrivateKey) *Error {
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.config.Timeout)
		defer cancel()
	}
	if err := m.checkAuthority(q, operator); err != nil {
		return permanent(err)
	}
	if err := m.life.Err(); err != nil {
		return permanent(err)
	}
	err := m.try(ctx, q, operator)
	for err == errNotNow && m.life.Err() == nil && m.config.env.Sleep(ctx, m.config.heartbeat()/2) {
		err = m.try(ctx, q, operator)
	}
	e, _ := err.(*Error)
	leaves := q.Name == m.config.Name && (q.Op == opRemove || q.Op == opReplace)
	switch {
	case leaves && errors.Is(m.life.Err(), ErrRemoved):
		return nil
	case leaves && err == nil && !m.byzantine: // The leader sends nothing more to a member that it has removed.
		m.life.Fail(ErrRemoved)
	case err == errNotNow:
		e = m.requests.health.explain(ctx.Err(), ErrTimeout)
	}
	if e != nil {
		e.idempotent = q.Op != opRemove && q.Op != opReplace
		e.MaybeApplied = e.MaybeApplied || q.Op == opTransfer && e.Code.Retryable() // Any attempt may have started it.
	}
	return e
}

func (m *memberChanger) checkAuthority(q memberRequest, operator ed25519.PrivateKey) error {
	signs := func(k ed25519.PublicKey) bool { return k.Equal(operator.Public()) }
	switch {
	case !m.byzantine:
	case q.Op == opTransfer:
		return fmt.Errorf("protocol %s cannot transfer the leadership", m.config.Protocol)
	case len(operator) != ed25519.PrivateKeySize || !slices.ContainsFunc(m.config.Keys.Operators, signs):
		return fmt.Errorf("with protocol %s, a membership change needs SignedBy with the key of one of "+
			"Config.Keys.Operators", m.config.Protocol)
	}
	return nil
}

// try makes one attempt. It returns nil, errNotNow or an *Error.
func (m *memberChanger) try(ctx context.Context, q memberRequest, operator ed25519.PrivateKey) error {
	st, _ := m.Group.Status()
	if m.byzantine || st.Leader == m.ID {
		return m.execute(ctx, q, operator)
	}
	question, err := json.Marshal(q)
	if err != nil {
		return permanent(err)
	}
	var reply memberReply
	before := m.store.Summary()
	answer, err := m.Group.Ask(ctx, st.Leader, question)
	if err == nil {
		err = json.Unmarshal(answer, &reply)
	}
	switch {
	case errors.Is(err, node.ErrNotSent) || reply.Again:
		return errNotNow
	case err != nil && q.Op == opMove && m.awaitMove(ctx, q, before.Version):
	case err != nil:
		e := m.requests.health.explain(err, ErrTimeout)
		e.MaybeApplied = true
		return e
	case reply.Code != "":
		return &Error{Code: reply.Code, MaybeApplied: reply.MaybeApplied, Cause: errors.New(reply.Text)}
	}
	return nil
}

// awaitMove reports whether this member applies a move soon. A move closes the connections to the member that it moves,
// and so may take the leader's answer with it.
func (m *memberChanger) awaitMove(ctx context.Context, q memberRequest, version uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, m.config.ElectionTimeout)
	defer cancel()
	for {
		changed := m.changed.next()
		if now := m.store.Summary(); now.Version > version && now.Named(q.Name).Address == q.Address {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// answer implements node.Answerer.
func (m *memberChanger) answer(ctx context.Context, _ process.ID, question []byte) []byte {
	var q memberRequest
	var reply memberReply
	err := json.Unmarshal(question, &q)
	if err == nil {
		err = m.execute(ctx, q, nil)
	}
	switch e, _ := err.(*Error); {
	case err == nil:
	case e == nil, m.life.Err() != nil && !e.MaybeApplied:
		reply.Again = true
	case m.life.Err() != nil: // That is permanent only for this member.
		reply = memberReply{Code: ErrLeaderNotFound, MaybeApplied: true, Text: "the leader has stopped"}
	default:
		reply = memberReply{Code: e.Code, MaybeApplied: e.MaybeApplied, Text: fmt.Sprint(e.Cause)}
	}
	answer, _ := json.Marshal(reply) // Strings and Booleans always encode.
	return answer
}

// execute plans a change against a state that has all acknowledged ones, and proposes it.
func (m *memberChanger) execute(ctx context.Context, q memberRequest, operator ed25519.PrivateKey) error {
	select {
	case m.changing <- struct{}{}:
		defer func() { <-m.changing }()
	case <-ctx.Done():
		return errNotNow
	}
	if err := m.requests.barrier(ctx); err != nil {
		return err
	}
	if now, _ := m.leadership.current(); !m.byzantine && !(now.Self && m.Leads()) {
		return errNotNow
	}
	if q.Op == opTransfer {
		return m.leadership.handTo(ctx, q.Name)
	}
	now := m.store.Summary()
	p, err := planChange(&now.Membership, q, m.byzantine)
	// A new voter completes a quorum as soon as it is started. A moved one is cut off until it listens at its new
	// address, which may be wrong. Of two voters, neither could ever move otherwise.
	available := func(id process.ID) bool {
		moves := q.Op == opMove && id == p.change.Upsert.Replica && len(p.group.Voters) > 2
		return m.reachable(id) && !moves || id > now.Last
	}
	switch {
	case err == errUnchanged:
		return nil
	case err != nil:
		return permanent(err)
	case now.Group.Joint():
		return errNotNow
	case !m.isQuorum(p.group.Voters, available):
		return &Error{Code: ErrQuorumUnreachable, Cause: errors.New("too few of the other voters are reachable")}
	case !m.byzantine && !p.group.Has(m.ID): // The leader would stop before the others learn of the commit.
		ctx, cancel := context.WithTimeout(ctx, 2*m.config.ElectionTimeout)
		defer cancel()
		_ = m.leadership.resign(ctx) // The next attempt tries again.
		return errNotNow
	}
	return m.commit(ctx, p, &now, operator)
}

func (m *memberChanger) commit(ctx context.Context, p memberPlan, was *rsm.Summary, operator ed25519.PrivateKey) error {
	cmd := p.change.Command(p.group)
	if m.byzantine {
		p.group.Outgoing = was.Group.Voters
		cmd = p.change.SignedCommand(p.group, m.self.Cluster(), operator)
	}
	err := m.requests.changeMembers(ctx, was.Index, cmd)
	if err == nil {
		now, u := m.store.Summary(), p.change.Upsert
		if u.Replica != 0 && now.Numbered(u.Replica) != u { // Another change of address came first.
			return errNotNow
		}
		return nil
	}
	switch refusal, refused := errors.AsType[*node.RefusedError](err); {
	case !refused:
		return err
	case refusal.Why == process.Invalid && m.byzantine:
		return permanent(errors.New("too few of the current members would remain for one of them to be honest and " +
			"have the state: first add members"))
	case refusal.Why == process.Invalid || refusal.Why == process.Unsupported:
		return err
	}
	return errNotNow
}

// promoteLearners makes the leader promote each learner that has what was committed a heartbeat ago.
func (m *memberChanger) promoteLearners(ctx context.Context) {
	var committed uint64
	for range m.config.env.Ticks(ctx, m.config.heartbeat()) {
		for _, p := range m.Group.Progress() {
			s := m.store.Summary()
			if p.Learner && p.Match >= max(committed, 1) && m.reachable(p.ID) {
				q := memberRequest{Op: opPromote, Name: s.Numbered(p.ID).Name, replica: p.ID}
				_ = m.execute(ctx, q, nil) // The next heartbeat tries again.
			}
		}
		st, _ := m.Group.Status()
		committed = st.Commit
	}
}
