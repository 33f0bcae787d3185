package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/quorum"
)

// A process that is no process.Repairer cannot start if its machine has lost entries that the log no longer has. Its
// group is refilled first; see Options.Refill. Meanwhile the process takes no step, so its peers see a crashed replica.
//
//  1. The member asks its peers which snapshots they have.
//  2. It chooses one from which a copy of the process starts without process.ErrStateLost. Where members may be
//     Byzantine, f+1 of them must have signed the same index and digest, so that an honest one had that state.
//  3. It stages the snapshot, compares it with the offer, and loads it.
//  4. The process starts with its own log and that state, which may be ahead of the log (rule 6 of package process).
//
// The log is not changed, so the replica keeps its votes. No step needs a leader or a quorum.

const (
	// refillWireVersion is the first wire version that offers snapshots.
	refillWireVersion = 7
	// refillTimeout bounds the wait for a peer's offer, and for the start of its snapshot.
	refillTimeout = 3 * time.Second
	// The pause between two attempts doubles from minRefillPause to maxRefillPause.
	minRefillPause = 50 * time.Millisecond
	maxRefillPause = 2 * time.Second
)

// A refill is the part of a group that fetches a snapshot before the process starts.
type refill struct {
	g       *Group
	proc    process.Process // has recovered its log, and not started
	era     process.Era
	streams chan incomingSnapshot

	failures map[process.ID]int // of transfers, by source; owned by run
}

// An incomingSnapshot is a stream that waits to be staged.
type incomingSnapshot struct {
	from   process.ID
	nonce  uint64
	body   io.Reader
	result chan<- error // holds one
}

// standIn is the process of a group during its refill.
type standIn struct{}

func (standIn) Step(in process.Input, out *process.Output) {
	if in.Kind == process.Submit {
		out.Refuse(in.Reqs, process.NotLeader, 0)
	}
}

func (standIn) Status() process.Status                           { return process.Status{Role: process.Recovering} }
func (standIn) Progress(b []process.Progress) []process.Progress { return b }
func (standIn) Clone() process.Process                           { return standIn{} }
func (standIn) AppendState(b []byte) []byte                      { return b }

func eraOf(p process.Process) process.Era {
	if s, ok := p.(process.Successor); ok {
		return s.Era()
	}
	return process.Era{}
}

// holdForRefills sets aside the processes that have a log, but an empty machine. It runs before the first frame
// arrives. Under proof of work an index does not identify a state, so that protocol fetches one itself.
func (n *Node) holdForRefills() error {
	for _, g := range n.groups {
		g.source.init(g)
		if _, repairs := g.proc.(process.Repairer); n.o.Refill == nil || repairs || g.machine.State().Index > 0 {
			continue
		}
		if !g.recovered { // Without a state and a log it looks like a joiner, but it may have voted.
			return ErrLogGone
		}
		if n.o.Protocol.Facts.Seals {
			continue
		}
		g.refill = &refill{g: g, proc: g.proc, era: eraOf(g.proc), streams: make(chan incomingSnapshot),
			failures: make(map[process.ID]int)}
		g.proc = standIn{}
		g.refilling.Store(true)
	}
	return nil
}

// startRefills starts the refills of the groups that are held.
func (n *Node) startRefills() {
	for _, g := range n.groups {
		if g.refill != nil {
			n.replying.Go(g.refill.run)
		}
	}
}

// LoggedVoters returns the voters that the log names, if the member started with an empty machine. It returns nil if
// the log names none.
func (g *Group) LoggedVoters() []process.ID {
	if g.refill == nil {
		return nil
	}
	return g.refill.era.Voters
}

func (r *refill) run() {
	g := r.g
	defer g.n.o.Refill("")
	for pause := minRefillPause; ; pause = min(2*pause, maxRefillPause) {
		select {
		case <-time.After(pause):
		case <-g.ctx.Done():
			return
		}
		err := r.attempt()
		if err == nil || g.ctx.Err() != nil {
			return
		}
		if pause == maxRefillPause { // Until then, the connections may still be opening.
			g.n.o.Refill(err.Error())
		}
	}
}

// trusted returns the peers whose offers count, and how many of them must agree. The fault bound holds only within one
// era, so these are the voters of the log's era: the member also knows the keys of removed and of added members.
func (r *refill) trusted() (peers []process.ID, witnesses int) {
	o := &r.g.n.o
	if r.g.signer == nil {
		for _, p := range r.g.n.transport.Peers() {
			peers = append(peers, p.ID)
		}
		return peers, 1
	}
	peers = slices.DeleteFunc(eraVoters(r.era, o), func(id process.ID) bool { return id == o.Self })
	return peers, quorum.MostFaults(len(peers)+1, quorum.Byzantine) + 1
}

// eraVoters returns a new list of the voters of an era. The log does not name those of the first.
func eraVoters(era process.Era, o *Options) []process.ID {
	if era.Voters != nil || o.Config.Known == nil {
		return slices.Clone(era.Voters)
	}
	return slices.DeleteFunc(slices.Clone(o.Config.Known.Voters), func(id process.ID) bool {
		return o.LastFounder != 0 && id > o.LastFounder
	})
}

// attempt tries once to start the process.
func (r *refill) attempt() error {
	peers, witnesses := r.trusted()
	nonce := rand.Uint64()
	all := r.collect(peers, nonce)
	if r.era.Number == 1 { // The process takes its group from the state, so that must be of the same era.
		if all.count(func(o *offer) bool { return o.era > 1 }) >= witnesses {
			return r.rejoin()
		}
		for i := range all {
			if all[i].era > 1 {
				all[i] = offer{from: all[i].from, err: errors.New("has changed to another group")}
			}
		}
	}
	sources := all.sources(witnesses, r.failures)
	i := slices.IndexFunc(sources, func(s source) bool { return r.startsFrom(s.state) })
	if i < 0 {
		return errors.New(all.explain(witnesses))
	}
	s := sources[i]
	theirs := all[slices.IndexFunc(all, func(o offer) bool { return o.from == s.peer })].states
	position := slices.IndexFunc(theirs, func(own process.State) bool { return sameState(&own, s.state) })
	if err := r.fetch(s, nonce, uint64(position)); err != nil {
		r.failures[s.peer]++
		r.g.n.o.Log.Warn("could not get a snapshot", "group", r.g.id, "from", s.peer, "error", err)
		return fmt.Errorf("the snapshot of replica %d: %w", s.peer, err)
	}
	r.g.n.o.Log.Info("received a snapshot for the empty store", "group", r.g.id, "from", s.peer,
		"index", s.state.Index, "witnesses", all.count(func(o *offer) bool { return o.has(s.state) }))
	return r.resume(func() {
		r.g.loadSnapshot()
		r.g.proc = r.proc
	})
}

// collect asks all peers at once for their offers.
func (r *refill) collect(peers []process.ID, nonce uint64) offers {
	g, all := r.g, make(offers, len(peers))
	ctx, cancel := context.WithTimeout(g.ctx, refillTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for i, id := range peers {
		asking.Go(func() {
			if v := g.n.WireVersion(id); v >= 0 && v < refillWireVersion {
				all[i] = offer{from: id, err: errOldPeer}
			} else if b, err := g.source.rpc.ask(ctx, id, g.sealRefill(id, stepQuery, nonce, nil)); err != nil {
				all[i] = offer{from: id, err: errSilentPeer}
			} else if step, echo, body := g.openRefill(id, b); step != stepOffer || echo != nonce {
				all[i] = offer{from: id, err: errInvalidOffer}
			} else {
				all[i] = decodeOffer(id, body)
			}
		})
	}
	asking.Wait()
	return all
}

// startsFrom reports whether the process can start from a state. Only it knows where its log begins.
func (r *refill) startsFrom(s *process.State) (ok bool) {
	defer func() {
		if v := recover(); v != nil {
			if err := panicError(v); !errors.Is(err, process.ErrStateLost) {
				r.g.n.fail(fmt.Errorf("group %d: start from a snapshot: %w", r.g.id, err))
			}
		}
	}()
	r.proc.Clone().Step(process.Input{Kind: process.Start, State: s, Now: r.g.n.clock(),
		Date: r.g.n.wallClock().Unix()}, &process.Output{Chooser: rand.IntN})
	return true
}

// fetch stages a snapshot, and checks that it is the one that was offered.
func (r *refill) fetch(s source, nonce, position uint64) error {
	g := r.g
	ctx, cancel := context.WithTimeout(g.ctx, refillTimeout)
	defer cancel()
	request := g.sealRefill(s.peer, stepRequest, nonce, wire.AppendUints(nil, position))
	if _, err := g.source.rpc.ask(ctx, s.peer, request); err != nil {
		return err
	}
	for {
		select {
		case in := <-r.streams:
			if in.from != s.peer || in.nonce != nonce {
				in.result <- errUnrequested
				continue
			}
			err := r.stage(in.body, s.state)
			in.result <- err
			return err
		case <-ctx.Done():
			return errors.New("the transfer did not start")
		}
	}
}

func (r *refill) stage(body io.Reader, offered *process.State) error {
	g := r.g
	g.transfers.staging.Lock()
	defer g.transfers.staging.Unlock()
	got, err := g.stage(body, offered.Index)
	if g.signer == nil {
		got.Digest = nil
	}
	if err == nil && !sameState(&got, offered) {
		err = errors.New("it differs from the one that was offered")
	}
	return err
}

var errUnrequested = errors.New("the snapshot was not requested")

// receiveRefill hands a stream to the refill of its group.
func (n *Node) receiveRefill(from process.ID, channel uint32, header []byte, body io.Reader) error {
	g := n.groups[channel&^refillChannel]
	if g == nil || !g.refilling.Load() {
		return errUnrequested
	}
	step, nonce, _ := g.openRefill(from, header)
	if step != stepStream {
		return errUnrequested
	}
	result := make(chan error, 1)
	select {
	case g.refill.streams <- incomingSnapshot{from, nonce, body, result}:
		return <-result
	case <-time.After(refillTimeout):
		return errUnrequested
	case <-g.ctx.Done():
		return ErrClosed
	}
}

// rejoin starts a new process, which gets its state like that of an added member. The log is of the first era, which
// has ended. A new process never takes part in that era, and this replica has cast no vote in a later one.
func (r *refill) rejoin() error {
	g := r.g
	g.n.o.Log.Info("the group has changed since this member last ran: it gets a snapshot like a new member",
		"group", g.id)
	return r.resume(func() { g.proc, g.blank = g.n.o.Protocol.New(g.n.o.Config), true })
}

// resume has the event loop call install, which replaces the stand-in, and start the process.
func (r *refill) resume(install func()) error {
	g := r.g
	_, err := inspect(g.ctx, g, func() bool {
		install()
		state := g.machine.State()
		g.step(process.Input{Kind: process.Start, State: &state, Decided: g.recalled})
		g.refilling.Store(false)
		g.wake() // The next turn sends the messages of this step.
		return true
	})
	return err
}
