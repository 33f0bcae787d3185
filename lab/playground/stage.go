// Package playground lets people step through a protocol. A request lists the actions so far, and the response
// describes the state that they lead to.
//
// The server remembers nothing. A page sends all actions since the start, which are played anew on a World. So to go
// back is to send fewer of them, and a link can hold a whole play. What the page shows comes from the contract of
// protocols alone: any process.Protocol can be on the stage.
package playground

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"althing/process"
	"althing/sim/schedule"
	"althing/trace"
	"althing/world"
)

const (
	// maxActions and maxReplicas bound a play: each request plays all of it.
	maxActions, maxReplicas = 5000, 9
	// travel is how long a message is on its way in a play that runs by itself.
	travel = 5 * time.Millisecond
	// blockTime is the mean time between two blocks there, where work is proved.
	blockTime = 2 * time.Second
)

// A Play is what was done since a start.
type Play struct {
	Protocol string   `json:"protocol"`
	Replicas int      `json:"replicas"`
	Seed     uint64   `json:"seed"`
	Slow     bool     `json:"slow,omitempty"` // disks wait for an action; else they write immediately
	Actions  []Action `json:"actions"`
	Run      int      `json:"run,omitempty"` // so many more actions are to be chosen
}

// An Action is one thing that somebody did.
type Action struct {
	Do     string        `json:"do"`
	Node   process.ID    `json:"node,omitempty"`
	Peer   process.ID    `json:"peer,omitempty"`
	Timer  process.Timer `json:"timer,omitempty"`
	Flight uint64        `json:"flight,omitempty"` // number of the message
	Text   string        `json:"text,omitempty"`   // a request, such as "put k v"
}

var kinds = map[string]schedule.Kind{"deliver": schedule.Deliver, "drop": schedule.Drop,
	"duplicate": schedule.Duplicate,
	"timeout":   schedule.Timeout, "submit": schedule.Submit, "sync": schedule.Sync, "crash": schedule.Crash,
	"restart": schedule.Restart, "pause": schedule.Pause, "resume": schedule.Resume, "cut": schedule.Cut,
	"mend": schedule.Mend, "heal": schedule.Heal, "twin": schedule.Twin, "seal": schedule.Seal}

// A Scene is what came of a play.
type Scene struct {
	Actions   []Action      `json:"actions"` // with those that were chosen
	Events    []Event       `json:"events"`
	Replicas  []Replica     `json:"replicas"`
	Flights   []Flight      `json:"flights"`
	Answers   []string      `json:"answers"` // that clients got
	Time      time.Duration `json:"time"`
	Violation string        `json:"violation,omitempty"`
	Cannot    string        `json:"cannot,omitempty"` // why the last action was not possible
}

// An Event is one of the trace, with its action and in words.
type Event struct {
	trace.Event
	Action int      `json:"action"` // that caused it: its place in the play
	Lines  []string `json:"lines"`
}

// A Replica is how one replica is now.
type Replica struct {
	ID       process.ID `json:"id"`
	Name     process.ID `json:"name"` // that the others know it by
	State    string     `json:"state"`
	Role     string     `json:"role"`
	Epoch    uint64     `json:"epoch"`
	Leader   process.ID `json:"leader"`
	Last     uint64     `json:"last"`
	Commit   uint64     `json:"commit"`
	Unsynced int        `json:"unsynced"` // records that a crash would take
	Why      string     `json:"why,omitempty"`
	Timers   []Timer    `json:"timers"`
	Cut      []Link     `json:"cut"`   // replicas that it does not reach
	Mines    bool       `json:"mines"` // it looks for the seal of a block
}

// A Timer is one that is set. Due is when it fires if the play runs by itself.
type Timer struct {
	Timer process.Timer `json:"timer"`
	Due   time.Duration `json:"due"`
}

// A Link is the far end of one that is cut.
type Link struct {
	To process.ID `json:"to"`
}

// A Flight is a message on its way.
type Flight struct {
	ID     uint64     `json:"id"`
	From   process.ID `json:"from"`
	To     process.ID `json:"to"`
	Msg    string     `json:"msg"`
	Fields string     `json:"fields"`
	Sent   uint64     `json:"sent"` // number of the event in which it left
}

// A play is one that is being played.
type play struct {
	Play
	w     *world.World
	scene Scene
	due   map[alarm]time.Duration
	came  map[world.FlightID]time.Duration // when a message arrives if the play runs by itself
	cuts  map[[2]process.ID]bool
	mines map[process.ID]search
	dice  *rand.Rand
	now   int // the action
}

// A search for the seal of a block ends at a time if the play runs by itself.
type search struct {
	of  process.Sealed
	due time.Duration
}

type alarm struct {
	node  process.ID
	timer process.Timer
}

// Perform plays all actions, and chooses more if they are wanted.
func Perform(protocols []process.Protocol, p *Play) (*Scene, error) {
	i := slices.IndexFunc(protocols, func(o process.Protocol) bool { return o.Name == p.Protocol })
	switch {
	case i < 0:
		return nil, fmt.Errorf("there is no protocol %.40q", p.Protocol)
	case p.Replicas < 1 || p.Replicas > maxReplicas:
		return nil, fmt.Errorf("%d replicas: expected from 1 to %d", p.Replicas, maxReplicas)
	case p.Run < 0 || len(p.Actions)+p.Run > maxActions:
		return nil, fmt.Errorf("a play has at most %d actions: begin another one", maxActions)
	}
	s := &play{Play: *p, due: map[alarm]time.Duration{}, came: map[world.FlightID]time.Duration{},
		cuts: map[[2]process.ID]bool{}, mines: map[process.ID]search{}, dice: rand.New(rand.NewPCG(p.Seed, 1))}
	s.w = world.New(protocols[i], world.Config{Replicas: p.Replicas, Seed: p.Seed, Wire: true})
	s.w.Observe = s.observe
	s.scene = Scene{Actions: []Action{}, Events: []Event{}, Answers: []string{}}
	s.now = -1
	for id := range p.Replicas {
		s.act(&schedule.Action{Kind: schedule.Restart, Node: process.ID(id + 1)})
	}
	for i := range p.Actions {
		if !s.do(p.Actions[i]) {
			break
		}
	}
	for range p.Run {
		a, ok := s.next()
		if s.scene.Violation != "" || s.scene.Cannot != "" || !ok || !s.do(a) {
			break
		}
	}
	s.show()
	return &s.scene, nil
}

func (s *play) observe(e *trace.Event) {
	c := *e
	c.Effects, c.Reqs, c.Chose = slices.Clone(e.Effects), slices.Clone(e.Reqs), nil
	s.scene.Events = append(s.scene.Events, Event{c, s.now, c.Lines()})
}

// do does one action. It reports whether the play can go on.
func (s *play) do(a Action) bool {
	kind, ok := kinds[a.Do]
	if !ok {
		s.scene.Cannot = fmt.Sprintf("%.40q is nothing that can be done", a.Do)
		return false
	}
	s.now = len(s.scene.Actions)
	x := schedule.Action{Kind: kind, Node: a.Node, Peer: a.Peer, Timer: a.Timer, Flight: world.FlightID(a.Flight)}
	switch kind {
	case schedule.Submit:
		x.Reqs = []process.Request{request(a.Text)}
	case schedule.Sync:
		if int(a.Node) > s.w.Replicas() || a.Node == 0 {
			s.scene.Cannot = "there is no such replica"
			return false
		}
		x.N = s.w.Unsynced(a.Node)
	}
	switch kind { // time goes on until it would have happened
	case schedule.Deliver:
		s.w.Advance(s.came[x.Flight])
	case schedule.Timeout:
		s.w.Advance(s.due[alarm{a.Node, a.Timer}])
	case schedule.Seal:
		s.w.Advance(s.mines[a.Node].due)
	}
	if !s.act(&x) {
		return false
	}
	switch link := [2]process.ID{a.Peer, a.Node}; kind {
	case schedule.Cut:
		s.cuts[link] = true
	case schedule.Mend:
		delete(s.cuts, link)
	case schedule.Heal:
		clear(s.cuts)
	}
	s.scene.Actions = append(s.scene.Actions, a)
	return s.scene.Violation == ""
}

func request(text string) process.Request {
	q := process.Request{Kind: process.Command, Cmd: []byte(text)}
	if len(text) > 3 && text[:4] == "get " {
		q.Kind = process.Read
	}
	return q
}

// act does a, and what follows immediately: disks write unless the play has slow ones. It reports whether a was
// possible.
func (s *play) act(a *schedule.Action) bool {
	if !s.one(a) {
		s.scene.Cannot = "that is not possible now"
		return false
	}
	for s.scene.Violation == "" {
		follows, ok := s.follows()
		if !ok || !s.one(&follows) {
			break
		}
	}
	return true
}

// one does a alone.
func (s *play) one(a *schedule.Action) bool {
	done, v := schedule.Do(s.w, a)
	v = cmp.Or(v, s.w.Fence())
	s.take()
	if v != nil {
		s.scene.Violation = v.Error()
	}
	return done
}

// follows returns what nobody waits for: reads, writes of fast disks, and what a replica tells itself.
func (s *play) follows() (a schedule.Action, ok bool) {
	for id := process.ID(1); int(id) <= s.w.Replicas(); id++ {
		if !s.w.Up(id) || s.w.Paused(id) {
			continue
		}
		if s.w.Fetching(id) > 0 {
			return schedule.Action{Kind: schedule.Fetch, Node: id}, true
		}
		if n := s.w.Unsynced(id); n > 0 && (!s.Slow || s.now < 0) {
			return schedule.Action{Kind: schedule.Sync, Node: id, N: n}, true
		}
	}
	for _, f := range s.w.Flights() {
		if f.From == f.To && !s.w.Paused(f.To) {
			return schedule.Action{Kind: schedule.Deliver, Flight: f.ID}, true
		}
	}
	return a, false
}

// take notes when what is new would happen by itself, and what clients were told.
func (s *play) take() {
	for _, t := range s.w.News.Timers {
		span := t.Span.Min
		if more := t.Span.Max - t.Span.Min; more > 0 {
			span += time.Duration(s.dice.Int64N(int64(more)))
		}
		s.due[alarm{t.Node, t.Timer}] = s.w.Now() + span
	}
	for _, id := range s.w.News.Sent {
		s.came[id] = s.w.Now() + travel + time.Duration(s.dice.Int64N(int64(travel)))
	}
	for id := process.ID(1); int(id) <= s.w.Replicas(); id++ {
		if of := s.w.Mining(id); of != s.mines[id].of {
			mean := float64(blockTime) * float64(s.Replicas) // each has its share of the work
			s.mines[id] = search{of, s.w.Now() + time.Duration(mean*s.dice.ExpFloat64())}
		}
	}
	for i := range s.w.News.Answers {
		a := &s.w.News.Answers[i]
		s.scene.Answers = append(s.scene.Answers, told(a))
	}
	s.w.News.Reset()
}

func told(a *world.Answer) string {
	asked, text := trace.Request(&a.Req), fmt.Sprintf("%q", a.Result)
	switch a.Outcome {
	case world.Refused:
		return fmt.Sprintf("%s at %d: refused: %v", asked, a.Node, a.Why)
	case world.Unsure:
		return fmt.Sprintf("%s at %d: nobody knows whether it was done", asked, a.Node)
	}
	return fmt.Sprintf("%s at %d: %s", asked, a.Node, text)
}

// next returns what happens next if nobody interferes: the message that arrives first, or the timer that fires first.
func (s *play) next() (a Action, ok bool) {
	var at time.Duration
	first := func(when time.Duration, next Action) {
		if !ok || when < at {
			a, at, ok = next, when, true
		}
	}
	for _, f := range s.w.Flights() {
		if !s.w.Paused(f.To) {
			first(s.came[f.ID], Action{Do: "deliver", Flight: uint64(f.ID)})
		}
	}
	for id := process.ID(1); int(id) <= s.w.Replicas(); id++ {
		if !s.w.Up(id) || s.w.Paused(id) {
			continue
		}
		if s.w.Mining(id) != nil {
			first(s.mines[id].due, Action{Do: "seal", Node: id})
		}
		if s.w.Unsynced(id) > 0 {
			first(s.w.Now(), Action{Do: "sync", Node: id})
		}
		for t := process.Timer(0); t <= process.MaxTimer; t++ {
			if _, armed := s.w.Armed(id, t); armed {
				first(s.due[alarm{id, t}], Action{Do: "timeout", Node: id, Timer: t})
			}
		}
	}
	return a, ok
}

// show describes how everything is now.
func (s *play) show() {
	s.scene.Time, s.scene.Flights = s.w.Now(), []Flight{}
	for _, f := range s.w.Flights() {
		s.scene.Flights = append(s.scene.Flights, Flight{uint64(f.ID), f.From, f.To, f.Msg.Kind(), trace.Fields(f.Msg),
			f.Sent()})
	}
	for id := process.ID(1); int(id) <= s.w.Replicas(); id++ {
		st := s.w.Status(id)
		r := Replica{ID: id, Name: s.w.Name(id), State: "runs", Role: st.Role, Epoch: st.Epoch, Leader: st.Leader,
			Last: st.Last, Commit: st.Commit, Unsynced: s.w.Unsynced(id), Timers: []Timer{}, Cut: []Link{},
			Mines: s.w.Mining(id) != nil}
		switch {
		case !s.w.Up(id):
			r.State = "down"
		case s.w.Paused(id):
			r.State = "paused"
		}
		if s.w.Up(id) {
			r.Why = s.w.Explain(id)
		}
		for t := process.Timer(0); t <= process.MaxTimer; t++ {
			if _, armed := s.w.Armed(id, t); armed {
				r.Timers = append(r.Timers, Timer{t, s.due[alarm{id, t}]})
			}
		}
		for link := range s.cuts {
			if link[0] == id {
				r.Cut = append(r.Cut, Link{link[1]})
			}
		}
		slices.SortFunc(r.Cut, func(a, b Link) int { return cmp.Compare(a.To, b.To) })
		s.scene.Replicas = append(s.scene.Replicas, r)
	}
}
