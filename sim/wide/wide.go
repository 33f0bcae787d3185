// Package wide measures how long a decision takes among replicas that are far from each other, from a few to some
// thousand. Requests come one after another, each at another replica and for a key of its own, so none conflicts with
// another. Nothing fails. Package sim has the faults. For a chain with proof of work, it also measures how fast blocks
// spread.
//
// Time is virtual: it has the ways between regions and the flushes of disks, and not what processors take.
package wide

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/region"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/world"
)

// Options say what is measured. All fields but Depth and Interval are needed.
type Options struct {
	Nodes    int             // up to MaxNodes
	Regions  []region.Region // of the replicas, in turn
	Flush    time.Duration   // of a disk, on average
	Requests int
	Every    time.Duration // between two requests
	Seed     uint64

	// Of a chain with proof of work; see process.Config.
	Depth    int
	Interval time.Duration
}

// A Result has the measured times and costs.
type Result struct {
	Mean, P50, P99 time.Duration // from the request at a replica to the answer there
	Messages       float64       // between replicas for each request, with all that they send regularly
}

// Round returns the longest round trip between two of the regions, with two flushes.
func (o *Options) Round() time.Duration {
	var longest time.Duration
	for _, a := range o.Regions {
		for _, b := range o.Regions {
			longest = max(longest, a.OneWay(b))
		}
	}
	return 2*longest + 2*o.Flush
}

// config has long timeouts, for nothing fails: else replicas far away would be sent again what is on its way to them.
func (o *Options) config() process.Config {
	round := max(50*time.Millisecond, o.Round())
	return process.Config{Heartbeat: 4 * round, Election: process.Span{Min: 10 * round, Max: 20 * round},
		Depth: o.Depth, Interval: o.Interval, Effort: effort}
}

// effort is how many tries a block takes at first. Simulated blocks are easy, for time passes without them.
const effort = 16

// Kinds of events.
const (
	deliver eventqueue.Kind = iota // arg: the message
	timeout                        // arg: the timer
	sync
	seal   // arg: the number of what is sealed
	submit // arg: the request
	answer // arg: the request
)

// A node is what is to come at a replica.
type node struct {
	timers   [process.MaxTimer + 1]time.Duration // when each fires
	arrivals map[process.ID]time.Duration        // of the last message to each replica
	syncing  int                                 // records on their way to the disk
	mining   uint64                              // counts what it had to seal
}

// A request is asked again where the leader is, until it is answered.
type request struct {
	at   time.Duration // when it was asked first
	home process.ID
	took time.Duration // 0: it is not answered
}

type run struct {
	Options
	protocol process.Protocol
	ways     [][]time.Duration // from region to region
	w        *world.World
	heap     eventqueue.Queue
	dice     rng.Source
	now      time.Duration
	nodes    []node
	requests []request
	waiting  int     // requests without an answer
	messages int     // since the first request
	growth   *growth // nil unless the spread of blocks is measured
}

// errOpen ends a run after some time: a group that does not decide would go on for ever.
var errOpen = errors.New("the replicas make no progress")

// maxVoters bounds a group whose replicas vote: its messages grow with the square of its size.
const maxVoters = 256

// MaxNodes returns the most replicas with which a protocol is measured. Miners talk to a few peers only.
func MaxNodes(p process.Protocol) int {
	if p.Facts.Seals {
		return world.MaxReplicas
	}
	return maxVoters
}

// Measure runs a protocol.
func Measure(p process.Protocol, o Options) (Result, error) {
	if o.Nodes < 1 || o.Nodes > MaxNodes(p) || len(o.Regions) == 0 || o.Requests < 1 || o.Every <= 0 {
		return Result{}, fmt.Errorf("measure %s: %d replicas in %d regions, %d requests: expected up to %d replicas, "+
			"and at least one of each", p.Name, o.Nodes, len(o.Regions), o.Requests, MaxNodes(p))
	}
	if p.Facts.Seals && (o.Depth < 1 || o.Interval <= 0) {
		return Result{}, fmt.Errorf("measure %s: expected the depth of a decision and the time between blocks", p.Name)
	}
	r := newRun(p, o)
	if err := r.live(); err != nil {
		return Result{}, fmt.Errorf("measure %s among %d replicas: %w", p.Name, o.Nodes, err)
	}
	return r.result(), nil
}

func newRun(p process.Protocol, o Options) *run {
	return &run{Options: o, protocol: p, ways: region.Between(o.Regions, len(o.Regions)), nodes: make([]node, o.Nodes),
		dice: rng.New(o.Seed, 0), waiting: o.Requests,
		w: world.New(p, world.Config{Replicas: o.Nodes, Process: o.config(), Seed: o.Seed})}
}

// start starts the replicas.
func (r *run) start() error {
	for i := range r.nodes {
		r.nodes[i].arrivals = map[process.ID]time.Duration{}
		if err := r.end(r.w.Restart(process.ID(i+1)), process.ID(i+1)); err != nil {
			return err
		}
	}
	return nil
}

// live starts the replicas, asks, and ends with the last answer.
func (r *run) live() error {
	if err := r.start(); err != nil {
		return err
	}
	begin := 2 * r.Round()
	if r.protocol.Facts.Faults == process.Crash { // there may be an election or two first
		begin = 3 * r.config().Election.Max
	}
	for i := range r.Requests {
		home := process.ID(1 + i*r.stride()%r.Nodes)
		r.requests = append(r.requests, request{at: begin + time.Duration(i)*r.Every, home: home})
		r.heap.Push(eventqueue.Event{At: r.requests[i].at, Kind: submit, Node: uint16(home), Arg: uint64(i)})
	}
	last := r.requests[r.Requests-1].at + 100*max(r.Round(), r.Interval*time.Duration(r.Depth))
	return r.until(last, func() bool { return r.waiting == 0 })
}

// until lets events happen until done reports true, but none after last.
func (r *run) until(last time.Duration, done func() bool) error {
	for !done() {
		e := r.heap.Pop()
		if r.now = e.At; r.now > last {
			return errOpen
		}
		r.w.Advance(r.now)
		if err := r.happen(&e); err != nil {
			return err
		}
	}
	return nil
}

// stride is how far the replicas of two requests are apart, so that a few requests come from all regions.
func (r *run) stride() int {
	if n := len(r.Regions) + 1; r.Nodes%n != 0 {
		return n
	}
	return 1
}

func (r *run) happen(e *eventqueue.Event) error {
	id := process.ID(e.Node)
	switch e.Kind {
	case deliver:
		return r.end(r.w.Deliver(world.FlightID(e.Arg)), id)
	case timeout:
		if _, set := r.w.Armed(id, process.Timer(e.Arg)); set && r.nodes[id-1].timers[e.Arg] == e.At {
			return r.end(r.w.Timeout(id, process.Timer(e.Arg)), id)
		}
	case sync:
		n := &r.nodes[id-1]
		n.syncing, e.Arg = 0, uint64(n.syncing)
		return r.end(r.w.Sync(id, int(e.Arg)), id)
	case seal:
		if r.nodes[id-1].mining == e.Arg {
			if r.growth != nil {
				r.growth.seal(id)
			}
			return r.end(r.w.Seal(id), id)
		}
	case submit:
		req := process.Request{Kind: process.Command, Cmd: fmt.Appendf(nil, "put k%d v", e.Arg)}
		return r.end(r.w.Submit(id, []process.Request{req}), id)
	case answer:
		if q := &r.requests[e.Arg]; q.took == 0 {
			q.took = r.now - q.at
			r.waiting--
		}
	}
	return nil
}

// end takes in what followed from an event at a replica.
func (r *run) end(err error, id process.ID) error {
	if err != nil {
		return err
	}
	news := &r.w.News
	for _, t := range news.Timers {
		at := r.now + r.dice.Between(t.Span.Min, t.Span.Max)
		r.nodes[t.Node-1].timers[t.Timer] = at
		r.heap.Push(eventqueue.Event{At: at, Kind: timeout, Node: uint16(t.Node), Arg: uint64(t.Timer)})
	}
	for _, f := range news.Sent {
		r.send(f)
	}
	for _, id := range news.Mines {
		r.mine(id)
	}
	for i := range news.Answers {
		if err := r.answered(&news.Answers[i]); err != nil {
			return err
		}
	}
	news.Reset()
	if n := &r.nodes[id-1]; n.syncing == 0 && r.w.Unsynced(id) > 0 {
		n.syncing = r.w.Unsynced(id)
		at := r.now + r.Flush/2 + r.dice.Around(r.Flush/2)
		r.heap.Push(eventqueue.Event{At: at, Kind: sync, Node: uint16(id)})
	}
	return nil
}

// travel is how long a message takes: a tenth of the way varies.
func (r *run) travel(from, to process.ID) time.Duration {
	way := r.ways[int(from-1)%len(r.ways)][int(to-1)%len(r.ways)]
	return way + r.dice.Around(way/10)
}

// send lets a message arrive, after all that the same replica has sent there.
func (r *run) send(id world.FlightID) {
	f, _ := r.w.Flight(id)
	at := r.now
	if f.From != f.To {
		last := r.nodes[f.From-1].arrivals
		at = max(at+r.travel(f.From, f.To), last[f.To]+1)
		last[f.To] = at
		if r.growth != nil || len(r.requests) > 0 && r.now >= r.requests[0].at {
			r.messages++
		}
	}
	r.heap.Push(eventqueue.Event{At: at, Kind: deliver, Node: uint16(f.To), Arg: uint64(id)})
}

// mine has a replica seal a block. All have the same power, and find a block in each interval together.
func (r *run) mine(id process.ID) {
	n := &r.nodes[id-1]
	n.mining++
	if r.growth != nil {
		r.growth.observe(id, r.w.Process(id), r.now)
	}
	perTry := float64(r.Interval) / effort * float64(r.Nodes)
	at := r.now + 1 + r.dice.Around(time.Duration(r.w.Mining(id).Work()*perTry))
	r.heap.Push(eventqueue.Event{At: at, Kind: seal, Node: uint16(id), Arg: n.mining})
}

// answered lets an answer travel to the replica where the request was made. A refused request goes to the leader.
func (r *run) answered(a *world.Answer) error {
	var i int
	if _, err := fmt.Sscanf(string(a.Req.Cmd), "put k%d v", &i); err != nil {
		return fmt.Errorf("an answer to %q: %w", a.Req.Cmd, err)
	}
	e := eventqueue.Event{At: r.now, Kind: answer, Arg: uint64(i)}
	home := r.requests[i].home
	if a.Outcome != world.Done {
		e.Kind, e.Node = submit, uint16(cmp.Or(a.Leader, home))
		if a.Leader == 0 {
			e.At += r.Round() / 4
		}
		home = process.ID(e.Node)
	}
	if a.Node != home {
		e.At += r.travel(a.Node, home)
	}
	r.heap.Push(e)
	return nil
}

func (r *run) result() Result {
	var took []time.Duration
	var sum time.Duration
	for i := range r.requests {
		took = append(took, r.requests[i].took)
		sum += r.requests[i].took
	}
	slices.Sort(took)
	return Result{Mean: sum / time.Duration(len(took)), P50: took[(len(took)-1)/2], P99: took[(len(took)*99-1)/100],
		Messages: float64(r.messages) / float64(len(took))}
}
