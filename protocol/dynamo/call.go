package dynamo

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"althing/clock"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A call is a request that this node coordinates. It stays after its client was answered, until
// all nodes have answered or time is up: so writes reach all copies, and reads repair them.
type call struct {
	command
	id      Question
	req     process.Request
	write   bool
	who     bool // the client wants to know which copy has what
	first   bool // a read whose request is a change, which follows it
	any     int  // the quorums; see needs
	primary int
	durable int
	local   scope
	owners  replicas // of the key, whether they can be reached or not
	misses  int      // so many nodes without a value end a read; 0: they count like others
	object  Object   // a write: what is put; a read: what is known so far
	answer  []byte   // of a write
	replies []reply
	former  []process.ID // see askFormerOwners
	age     uint8        // in ticks
	told    bool         // the client was answered

	optional bool   // the read of first ends with one complete owner, or without any
	informed bool   // a write whose read has been made
	fallback bool   // a write whose coordinator is no owner of the key
	known    uint64 // see Get
}

// A reply is what is known of one node that was asked.
type reply struct {
	slot
	asked  uint8 // the call's age then
	state  uint8
	digest uint64      // of the versions that it had
	dots   []clock.Dot // a who: these versions

	remote        bool // it is outside the zone of the coordinator
	unestablished bool // it does not count for pr and pw yet
	incomplete    bool // it rebuilds the place, so its answer to a read does not count yet
}

// The states of a reply.
const (
	waiting uint8 = iota
	silent        // it took too long: another node was asked in its place
	early         // it has the write, but not durably
	done
)

// begin registers a call and asks all nodes of the preference list.
func (r *Replica) begin(c call, slots []slot, out *process.Output) {
	c.replies = make([]reply, 0, len(slots))
	for _, s := range slots {
		if !c.hasAsked(s.node) {
			c.replies = append(c.replies, reply{slot: s, remote: r.remote(s.node)})
		}
	}
	if c.owners = r.replicas(c.key.place); c.primary > 0 {
		c.id |= strictBit
	}
	r.calls[c.id] = &c
	for i := range c.replies {
		r.ask(&c, &c.replies[i], out)
	}
}

// extend asks one more node.
func (r *Replica) extend(c *call, s slot, out *process.Output) {
	c.replies = append(c.replies, reply{slot: s, asked: c.age, remote: r.remote(s.node)})
	r.ask(c, &c.replies[len(c.replies)-1], out)
}

func (c *call) hasAsked(id process.ID) bool {
	return slices.ContainsFunc(c.replies, func(x reply) bool { return x.node == id })
}

// ask sends the request to one node. What this node itself has is an answer, too, once its disk
// has it.
func (r *Replica) ask(c *call, to *reply, out *process.Output) {
	self := to.node == r.cfg.Self
	to.unestablished = to.unestablished || self && r.echo(c.id, c.key.place) != c.id
	switch {
	case self && c.write:
		out.Send(to.node, &Done{ID: c.id})
	case self && c.age == 0 && c.former == nil: // only the first step of a call has the record
		out.Send(to.node, r.answerGet(c.id, &c.key))
	case c.write:
		m := &Put{ID: c.id, Key: c.key.name, Early: c.durable < c.any, Object: c.object}
		if to.owner != to.node {
			m.Owner = to.owner
		}
		if !r.born {
			out.Send(to.node, m)
			return
		}
		// Now: no other write gets the name of this one, also if a crash takes it back here.
		out.SendNow(to.node, m)
	case !r.born:
		out.Send(to.node, &Get{c.id, c.key.name, c.known})
	default:
		// Now: it says nothing of what is stored here, and the disk has the number of this life.
		out.SendNow(to.node, &Get{c.id, c.key.name, c.known})
	}
}

// call returns the call of that number and the reply of that node, or nil.
func (r *Replica) call(id Question, node process.ID) (*call, *reply) {
	c := cmp.Or(r.calls[id], r.calls[id|strictBit])
	if c == nil {
		return nil, nil
	}
	for j := range c.replies {
		if c.replies[j].node == node {
			return c, &c.replies[j]
		}
	}
	return nil, nil
}

// A tally is how many of the nodes that were asked have answered.
type tally struct {
	any     int
	primary int // of them, owners of the key
	durable int // of them, those that have it on their disks
	missed  int // beside them, those without a value, where these do not count
	open    int // may still answer
	ignored int // answers from incomplete places that do not count
}

func (c *call) count() (n tally) {
	for i := range c.replies {
		x := &c.replies[i]
		one := func(local bool) int { return int(wire.Flag(!local || !x.remote, 1)) }
		switch x.state {
		case waiting:
			n.open++
			continue
		case silent:
			continue
		case early:
			n.open++ // its disk is to answer
		case done:
			if x.incomplete && !c.allOwnersAnswered() {
				n.ignored++
				continue
			}
			if c.misses > 0 && x.digest == 0 {
				n.missed += one(c.local.any)
				continue
			}
			n.durable += one(c.local.durable)
		}
		n.any += one(c.local.any)
		if x.node == x.owner {
			n.primary += one(c.local.primary)
		}
	}
	return n
}

// onDone counts a copy of a write. A key that was exchanged belongs to a session. For a read, see answerGet.
func (r *Replica) onDone(from process.ID, m *Done, out *process.Output) {
	if m.Key != "" {
		r.onExchanged(from, m, out)
		return
	}
	c, x := r.call(m.ID, from)
	if c == nil {
		return
	}
	if !c.write {
		if x.state != done {
			x.incomplete, x.unestablished = true, true
			r.askOtherZones(c, out)
			r.onGot(from, &Got{m.ID, m.Object}, out)
		}
		return
	}
	state := done
	if m.Early {
		state = early
	}
	x.state, x.unestablished = max(x.state, state), x.unestablished || m.ID != c.id || r.leftZone(c, x)
	r.conclude(c, out)
}

// onGot merges what a node knows.
func (r *Replica) onGot(from process.ID, m *Got, out *process.Output) {
	c, x := r.call(m.ID, from)
	if c == nil || c.write || x.state == done {
		return
	}
	if x.state, x.digest = done, digest(c.key.name, m.Versions); c.who {
		x.dots = m.dots()
	}
	x.unestablished = x.unestablished || m.ID != c.id || r.leftZone(c, x)
	c.object = merge(&c.object, &m.Object)
	r.witness(&c.object)
	r.askFormerOwners(c, out)
	r.conclude(c, out)
}

// conclude answers the client as soon as enough nodes have answered, and ends the call when all
// have.
func (r *Replica) conclude(c *call, out *process.Output) {
	n := c.count()
	if c.who && n.open == 0 {
		c.told = true
		out.Reply(c.req, c.copies())
	}
	met := n.any >= c.any && n.primary >= c.primary && n.durable >= c.durable || n.missed > 0 && n.missed >= c.misses
	met = met && !c.doubtful()
	if c.optional {
		met = n.primary > 0 || n.open == 0
	}
	if !c.told && !c.who && met && (c.write || c.optional || !c.token.behind(&c.object)) {
		c.told = true
		if !c.write && !c.first {
			a := c.read(&c.object, r.instant(&c.command))
			if c.answer = c.encode(&a); len(a.Values) > 1 && c.key.Content == Siblings {
				r.counts.Siblings++
			}
		}
		if c.first && c.verb == "reclaim" && !c.unanimous() {
			out.RefuseOne(c.req, process.Busy, 0, "the owners of the key differ, and are being repaired: try again")
		} else if c.first {
			// Now: it says nothing of what is stored here.
			out.SendNow(r.cfg.Self, &Resume{r.now, c.key.name, c.req, c.object, !c.optional})
		} else {
			out.Reply(c.req, c.answer)
		}
	}
	if n.open == 0 && (c.told || !slices.ContainsFunc(c.replies, func(x reply) bool { return x.state == silent })) {
		r.end(c, out)
	}
}

// read returns what a client is shown of an object.
func (c *command) read(known *Object, now Instant) (a Answer) {
	o := c.token.filter(known)
	o.settle(c.key.Content)
	a.Token = c.shown(&o)
	o.show(&a, c.key.Content, c.view, now)
	return a
}

// shown returns the token of a client that is shown an object.
func (c *command) shown(o *Object) string {
	t := c.token.shown(o)
	var room [96]byte
	return string(t.append(room[:0], c.key.name))
}

// encode returns an answer in the form of the question.
func (c *command) encode(a *Answer) []byte {
	if !c.binary {
		return a.text(c.key.Content)
	}
	b, _ := a.AppendBinary(make([]byte, 0, len(a.Token)+8)) // never fails
	return b
}

// copies returns what a who is told: of each node that was asked whose copy it has, and which
// versions.
func (c *call) copies() []byte {
	a := Answer{Token: c.shown(&c.object)}
	for i := range c.replies {
		x := &c.replies[i]
		s := fmt.Sprintf("node %d: ", x.node)
		if x.node != x.owner {
			s = fmt.Sprintf("node %d, for %d: ", x.node, x.owner)
		}
		switch {
		case x.state != done:
			s += "no answer"
		case len(x.dots) == 0:
			s += "nothing"
		default:
			s += clock.Version(x.dots).String()
		}
		a.Values = append(a.Values, Shown{Value: []byte(s)})
	}
	return c.encode(&a)
}

// letter returns the name of the quorum c.any.
func (c *call) letter() string {
	if c.write {
		return "w"
	}
	return "r"
}

// end forgets a call. If its client still waits, it is told what was missing.
func (r *Replica) end(c *call, out *process.Output) {
	if !c.told {
		n, letter, text := c.count(), c.letter(), ""
		switch {
		case n.ignored > 0 && (n.any < c.any || n.primary < c.primary):
			text = errIncomplete
		case n.any < c.any:
			text = short(letter, n.any, c.any)
		case n.primary < c.primary:
			text = short("p"+letter, n.primary, c.primary)
		case n.durable < c.durable:
			text = short("dw", n.durable, c.durable)
		case c.doubtful():
			text = "a new owner of the key does not count until every member has sent it its data, and too few other " +
				"owners answered: start or remove the members that are down"
		default:
			text = "no node that can be reached has what the token stands for"
		}
		switch {
		case c.write:
			out.Unsure(c.req, text)
		case n.any >= c.any && n.primary >= c.primary && !c.doubtful():
			out.RefuseOne(c.req, process.Behind, 0, text)
		default:
			out.RefuseOne(c.req, process.TooFew, 0, text)
		}
	}
	if !c.write && !c.who {
		r.repair(c, out)
	}
	delete(r.calls, c.id)
}

// repair sends the result of a read to the owners that had something else.
func (r *Replica) repair(c *call, out *process.Output) {
	c.object.settle(c.key.Content)
	now := digest(c.key.name, c.object.Versions)
	for i := range c.replies {
		if x := &c.replies[i]; x.state == done && x.digest != now && x.node == x.owner {
			out.Send(x.node, &Put{Key: c.key.name, Object: c.object})
			r.counts.Repairs++
		}
	}
}

// tendCalls asks silent nodes again, then others in their place, and ends what took too long.
func (r *Replica) tendCalls(out *process.Output) {
	for _, id := range slices.Sorted(maps.Keys(r.calls)) {
		c := r.calls[id]
		if c.age++; c.age >= callTicks {
			r.end(c, out)
			continue
		}
		for j := range c.replies { // more may be added: they have just been asked
			x := &c.replies[j]
			switch {
			case x.state != waiting || x.node == r.cfg.Self:
			case c.age-x.asked < silentTicks:
				r.ask(c, x, out)
			default:
				x.state = silent
				if next := r.substitute(c, x.owner); next != 0 {
					r.extend(c, slot{next, x.owner}, out)
				}
			}
		}
		r.conclude(c, out)
	}
}

// substitute returns a fallback for an owner among the nodes that were not asked; 0 if there is none.
func (r *Replica) substitute(c *call, owner process.ID) process.ID {
	var holders []process.ID
	for i := range c.replies {
		if x := &c.replies[i]; x.state != silent {
			holders = append(holders, x.node)
		}
	}
	return r.ring.fallback(c.key.place, owner, holders, func(id process.ID) bool { return r.up(id) && !c.hasAsked(id) })
}

func (c *call) clone() *call {
	d := *c
	d.replies = slices.Clone(c.replies)
	return &d
}

func (c *call) append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(c.id), uint64(c.req.Kind), c.req.Client, c.req.Seq, uint64(c.age), c.known)
	b = append(wire.AppendBytes(wire.AppendBytes(b, c.req.Cmd), c.answer),
		wire.Flag(c.told, 1)|wire.Flag(c.first, 2)|wire.Flag(c.optional, 4))
	b = roster.AppendIDs(appendObject(b, &c.object), c.former)
	for i := range c.replies {
		x := &c.replies[i]
		b = wire.AppendUints(b, uint64(x.node), uint64(x.owner), uint64(x.asked), uint64(x.state), x.digest)
		b = append(appendDots(b, x.dots), wire.Flag(x.unestablished, 1)|wire.Flag(x.incomplete, 2)|
			wire.Flag(x.remote, 4))
	}
	return b
}
