package althing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"althing/process"
	"althing/server/node"
	"althing/server/rsm"
)

// Leadership is a member's view of who leads. It is always empty with HotStuff and Tendermint, whose leaders rotate.
type Leadership struct {
	Leader string // empty while none is known
	// Term grows with each new leader. It is a fencing token; see [IfTerm]. Restore and ForceNewCluster add 2³².
	// With PBFT, a Byzantine member can end terms at will.
	Term uint64
	// Self means that this member leads, and has applied all commands of earlier terms. A partitioned leader keeps
	// believing so for an election timeout.
	Self bool
}

// Leadership returns the current leadership, and a channel that is closed when that changes. A new term is committed
// like a command, so it may show a moment after the leader serves requests. Once the replica has stopped, no leader is
// known and nothing changes.
func (r *Replica) Leadership() (Leadership, <-chan struct{}) { return r.leadership.current() }

// TransferLeadership makes the named voter the leader, and waits for that. It works at any member, but not with a
// Byzantine fault-tolerant protocol.
func (r *Replica) TransferLeadership(ctx context.Context, to string) error {
	return r.requests.measure("transfer").end(r.members.change(ctx, memberRequest{Op: opTransfer, Name: to}, nil))
}

// leadership claims a term through the log whenever the protocol makes this member the leader.
type leadership struct {
	*host
	mu      sync.Mutex
	now     Leadership
	updated signal
}

// A claim is a term that this process has won, and the epoch of the protocol in which it led then.
type claim struct{ epoch, term uint64 }

func (l *leadership) hasTerms() bool { return !l.byzantine || l.protocol.Facts.StableLeader }

func (l *leadership) current() (Leadership, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now, l.updated.next()
}

func (l *leadership) set(now Leadership) {
	l.mu.Lock()
	was := l.now
	if l.now = now; now != was {
		l.updated.fire()
	}
	l.mu.Unlock()
	if now != was && now.Leader != "" {
		l.log.Info("a leadership term has begun", "leader", now.Leader, "term", now.Term)
	}
}

func (l *leadership) run(ctx context.Context) {
	var won claim
	for l.hasTerms() {
		changed := l.changed.next()
		s := l.store.Summary() // It is read first, so a deposed leader cannot claim the term after its successor's.
		st, deposed := l.Group.Status()
		now := Leadership{Term: s.Term}
		if l.life.Err() != nil {
			l.set(now)
			return
		}
		leads := st.Leader == l.ID
		if now.Self = leads && s.Holder == l.ID && won == (claim{st.Epoch, s.Term}); now.Self ||
			!leads && st.Leader == s.Holder {
			now.Leader = s.Numbered(st.Leader).Name
		}
		if l.set(now); leads && !now.Self {
			if l.claim(ctx, s.Term, deposed) {
				won = claim{st.Epoch, s.Term + 1}
			}
			continue
		}
		select {
		case <-changed:
		case <-l.life.Failed():
		}
	}
}

// claim reports whether this member has won the term after the given one.
func (l *leadership) claim(ctx context.Context, term uint64, deposed <-chan struct{}) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newCall()
	l.Group.Submit(ctx, process.Command, rsm.Claim(term, l.ID), c.onDone)
	select {
	case <-c.wake:
		o := c.outcome
		if o.err != nil && o.err != rsm.ErrTermEnded {
			l.config.env.Sleep(ctx, l.config.heartbeat())
		}
		return o.err == nil
	case <-deposed:
		return false
	}
}

// resign hands the leadership to the best other voter, if this member leads and there is one.
func (l *leadership) resign(ctx context.Context) error {
	fit := func(id process.ID) bool { return id != l.ID && l.reachable(id) && !l.stalls.Unfit(id) }
	if to := l.Successor(fit, l.stalls.Unfit); to != 0 && !l.byzantine {
		return l.TransferTo(ctx, to)
	}
	return nil
}

// handTo is TransferLeadership at the leader. It returns errNotNow after a transfer, so that the successor confirms it.
func (l *leadership) handTo(ctx context.Context, name string) error {
	s := l.store.Summary()
	switch to := s.Named(name).Replica; {
	case !slices.Contains(s.Group.Voters, to):
		return permanent(fmt.Errorf("no voter has the name %q", name))
	case to == l.ID:
		return nil
	case l.reachable(to):
		ctx, cancel := context.WithTimeout(ctx, 2*l.config.ElectionTimeout)
		defer cancel()
		refusal, refused := errors.AsType[*node.RefusedError](l.TransferTo(ctx, to))
		if refused && refusal.Why == process.Unsupported {
			return permanent(fmt.Errorf("protocol %s cannot transfer the leadership", l.config.Protocol))
		}
	}
	return errNotNow
}
