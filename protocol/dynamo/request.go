package dynamo

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"althing/clock"
	"althing/crdt"
	"althing/process"
	"althing/protocol/internal/roster"
)

// onSubmit begins to do what a client asks.
func (r *Replica) onSubmit(q process.Request, out *process.Output) {
	refuse := func(why process.Reason, text string) { out.RefuseOne(q, why, 0, text) }
	switch {
	case q.Kind == process.Members:
		r.onMembers(q, out)
		return
	case q.Kind != process.Command && q.Kind != process.Read:
		refuse(process.Unsupported, "this store has neither sessions nor a leader")
		return
	case !r.group.Has(r.cfg.Self):
		out.RefuseOne(q, process.NotLeader, r.nearestMember(), "this node is no member")
		return
	case len(r.calls) >= maxCalls:
		refuse(process.Busy, "too many requests are under way")
		return
	}
	c, err := parse(q.Cmd, r.partitions)
	if err != nil {
		refuse(process.Invalid, err.Error())
		return
	}
	if q.Kind == process.Read && c.writes() {
		refuse(process.Invalid, c.verb+" changes something")
		return
	}
	if len(r.ring.owners(c.key.place)) == 0 {
		refuse(process.Busy, "this node has yet to learn the zones of the bucket: try again")
		return
	}
	x := call{command: c, req: q, write: c.writes(), who: c.verb == "who"}
	if err := r.size(&x); err != nil {
		refuse(process.Invalid, err.Error())
		return
	}
	r.coordinate(x, out)
}

// coordinate begins a valid request, or names the node that is to.
func (r *Replica) coordinate(x call, out *process.Output) {
	slots := r.prefer(x.key.place)
	if owners := r.reachableOwners(&x, slots); owners < x.primary {
		out.RefuseOne(x.req, process.TooFew, 0, short("owners of the key that can be reached", owners, x.primary))
		return
	}
	if len(slots) == 0 {
		out.RefuseOne(x.req, process.TooFew, 0, short("no owner of the key can be reached; "+x.letter(), 0, x.any))
		return
	}
	if !x.write {
		x.id = r.id()
		r.begin(x, r.readSlots(&x, slots), out)
		return
	}
	i := slices.IndexFunc(slots, func(s slot) bool { return s.node == r.cfg.Self })
	if i < 0 { // only who stores a write may name it
		out.RefuseOne(x.req, process.NotLeader, r.nearest(slots), "this node does not store the key")
		return
	}
	// What a write replaces or changes without a token is what this node has, which must not be less than it once had.
	c := &x.command
	x.optional = c.needs.before == none && (!c.bound || c.verb == "change") && r.incomplete(c.key.place)
	if c.needs.before == none && !x.optional {
		r.put(x, slots, slots[i].owner, out)
		return
	}
	r.readFirst(x, slots, out)
}

// readFirst begins the read before a write. onResume makes the write.
func (r *Replica) readFirst(x call, slots []slot, out *process.Output) {
	c := &x.command
	x.write, x.first, x.id = false, true, r.id()
	if c.now != 0 { // A host sets that only once all nodes know Get.Known.
		x.object = r.load(&c.key).Object
		x.known = digest(c.key.name, x.object.Versions)
	}
	x.any, x.durable, x.local.any = max(1, c.needs.before.of(r.replicas(c.key.place))), 0, c.needs.before == local
	x.primary = min(x.primary, x.any) // a fallback may lack what the change is to undo, so pw holds for the read, too
	r.begin(x, r.readSlots(&x, slots), out)
}

// put makes a write, and has the other nodes store it.
func (r *Replica) put(x call, slots []slot, owner process.ID, out *process.Output) {
	x.fallback = owner != r.cfg.Self
	err := r.write(&x, owner, out)
	switch {
	case err == errReadFirst:
		x.needs.before = cmp.Or(x.recheck, x.needs.any)
		r.readFirst(x, slots, out)
	case err == errStarting || err == errFastClock || err == errSlowClock:
		out.RefuseOne(x.req, process.Busy, 0, err.Error())
	case err == errBehind || err == errFuture:
		out.RefuseOne(x.req, process.Behind, 0, err.Error())
	case err != nil:
		out.RefuseOne(x.req, process.Invalid, 0, err.Error())
	case x.verb == "change" && x.object.Versions == nil: // there was nothing to change
		out.Reply(x.req, x.answer)
	default:
		x.id = r.id()
		r.begin(x, slots, out)
	}
}

// onResume makes a change on top of what was read for it.
func (r *Replica) onResume(m *Resume, out *process.Output) {
	c, err := parse(m.Req.Cmd, r.partitions)
	if err != nil {
		return // it was right when it came
	}
	slots := r.prefer(c.key.place) // The ring may have changed since the read.
	if !r.group.Has(r.cfg.Self) || len(slots) == 0 {
		out.RefuseOne(m.Req, process.NotLeader, r.nearestMember(), "this node no longer stores the key")
		return
	}
	x := call{command: c, req: m.Req, write: true, informed: m.Informed}
	if err := r.size(&x); err != nil {
		out.RefuseOne(m.Req, process.Invalid, 0, err.Error())
		return
	}
	i := slices.IndexFunc(slots, func(s slot) bool { return s.node == r.cfg.Self })
	if i < 0 {
		out.RefuseOne(m.Req, process.NotLeader, r.nearest(slots), "this node no longer stores the key")
		return
	}
	was := r.load(&c.key)
	r.merge(&c.key, &was, &m.Object, slots[i].owner, out)
	if c.verb == "reclaim" {
		r.reclaim(x, &m.Object, slots, slots[i].owner, out)
		return
	}
	r.put(x, slots, slots[i].owner, out)
}

// prefer returns where the copies of a place are now.
func (r *Replica) prefer(p place) []slot { return r.ring.prefer(p, r.up) }

var (
	errBehind   = errors.New("this node does not have yet what the token stands for")
	errStarting = errors.New("this node is starting: try again")
)

// write stores a write of a client here. It fills in what the other nodes are to merge, and the answer.
func (r *Replica) write(c *call, owner process.ID, out *process.Output) error {
	was := r.load(&c.key)
	at, err := r.timestamp(&c.command, &was.Object)
	if err != nil {
		return err
	}
	dot, err := r.nextDot(c.key.place, &was.Past, &c.token.past, out)
	if err != nil {
		return err
	}
	past, now := was.Past, r.instant(&c.command)
	if c.bound {
		past = c.token.past
	}
	put := Object{Versions: []Version{{Dot: dot, At: at, Value: c.value, Deadline: c.deadline}}, Past: past.Clone()}
	for _, v := range was.Versions {
		if c.supersedes(v.Deadline, now) {
			put.Past.Add(v.Dot)
		}
	}
	var a Answer
	var edited *editor
	switch {
	case c.verb == "del":
		put.Versions = nil
	case c.token.behind(&was.Object) && slices.ContainsFunc(c.changes, func(x Change) bool { return x.Do.takesBack() }):
		return errBehind
	case c.key.Content.dataType():
		if a, edited, err = r.update(c, &was, &put); err != nil {
			return err
		}
		if put.Versions[0].Value == nil { // nothing has changed
			a.Token, a.Found = c.shown(&was.Object), len(was.Versions) > 0
			c.answer = c.encode(&a)
			return nil
		}
	}
	if c.verb != "del" {
		put.Past.Add(dot)
		if err := fits(&c.command, &was.Object, &put); err != nil {
			return err
		}
	}
	after := r.merge(&c.key, &was, &put, owner, out)
	if edited != nil {
		r.states = r.states.with(c.key.name, &was.Object, &put.Versions[0], edited.Map, len(c.allChanges()))
	}
	switch {
	case !c.back:
		a.Token = c.shown(&put)
	case edited != nil: // The answer already shows the key.
		a.Token, a.Found = c.shown(&after.Object), true
	default:
		changed := a.Changed
		a = c.read(&after.Object, now)
		a.Changed = changed
	}
	c.object, c.answer = put, c.encode(&a)
	return nil
}

// update makes put the new version of this node in a data type. Its value stays nil if there was nothing to change.
// edited is nil unless the key has the content Any.
func (r *Replica) update(c *call, was *entry, put *Object) (a Answer, edited *editor, err error) {
	v := &put.Versions[0]
	own, old := r.part(&c.key, was)
	actor := r.fresh(v.Dot)
	if own != nil {
		actor, _ = binary.Uvarint(own)
	}
	v.Value, put.Past = nil, crdt.Context{}
	if c.key.Content == Any {
		a, edited, err = c.edit(&was.Object, r.states, actor, v, r.instant(&c.command))
	} else {
		v.Value, a.Changed, err = change(&c.command, was.Versions, old, actor)
	}
	// An owner that has missed a reclaim must not take the new deadline for an extension of the old data.
	if edited != nil && edited.timed {
		put.Past = was.withoutVersions()
	}
	for _, x := range old {
		put.Past.Add(x.Dot)
	}
	return a, edited, err
}

// fresh returns a new actor for changes of a data type, named after the write d of this node. An actor has 16 bits for
// the node, 16 for its start, and 32 for the write: so two are alike only after 65,536 starts.
func (r *Replica) fresh(d clock.Dot) uint64 {
	return uint64(r.cfg.Self)<<48 | r.life&0xffff<<32 | d.Seq&0xffff_ffff
}

// part returns the version of a data type that this node has made since its start, and all versions that the next one
// replaces: that, those of earlier starts, and those of nodes that took changes for an owner once. Nobody will change
// these again. Others may have a later state of them: then both stay, and count together. See also maxAnyBytes.
func (r *Replica) part(k *key, was *entry) (own []byte, old []Version) {
	owners, crowded := r.ring.owners(k.place), k.Content == Any && was.bytes() > maxAnyBytes
	for _, x := range was.Versions {
		id := nodeOf(x.Dot.Actor)
		if x.Dot.Actor == r.actor() {
			own = x.Value
		}
		if id == r.cfg.Self || crowded || r.owns(k.place) && !slices.Contains(owners, id) {
			old = append(old, x)
		}
	}
	return own, old
}

// merge merges an object into the record of its key. An owner other than this node is to get
// it from here.
func (r *Replica) merge(k *key, was *entry, o *Object, owner process.ID, out *process.Output) entry {
	e := entry{Object: merge(&was.Object, o), owed: was.owed}
	if owner != r.cfg.Self && !r.whole(k.place) && !slices.Contains(e.owed, owner) {
		e.owed = roster.Union(e.owed, []process.ID{owner})
	}
	r.witness(&e.Object)
	r.counts.noteSiblings(k, &was.Object, &e.Object)
	r.store(k, was, &e, out)
	return e
}

// onPut merges what another node knows.
func (r *Replica) onPut(from process.ID, m *Put, out *process.Output) {
	k, err := parseKey(m.Key, r.partitions)
	if err != nil || len(r.ring.owners(k.place)) == 0 {
		return // This node has yet to learn the members, or the placement.
	}
	if m.Back && !r.owns(k.place) {
		return // it may have erased the place since the comparison began, and would answer that the key is missing
	}
	if m.Back && !r.mayCompare(from, out) {
		return
	}
	owner := m.Owner
	if owners := r.ring.owners(k.place); slices.Contains(owners, r.cfg.Self) {
		owner = r.cfg.Self
	} else if !slices.Contains(owners, owner) {
		owner = owners[0]
	}
	k.copied = m.Back
	id := r.echo(m.ID, k.place)
	was := r.load(&k)
	e := r.merge(&k, &was, &m.Object, owner, out)
	if m.Early {
		// Now: the client asked for fewer disks than copies, and this one does not count as a disk.
		out.SendNow(from, &Done{ID: id, Early: true})
	}
	reply := &Done{ID: id}
	switch {
	case m.ID == 0:
		return
	case m.Back && digest(k.name, e.Versions) == digest(k.name, m.Versions):
		reply.Key, reply.Brief = m.Key, true // the sender has all that there is
	case m.Back:
		reply.Key, reply.Object = m.Key, e.Object
	case m.Brief:
		reply.Key, reply.Brief, reply.Past = m.Key, true, e.Past
	}
	out.Send(from, reply)
}

// onGet returns what is known here. It leaves when the disk has it.
func (r *Replica) onGet(from process.ID, m Get, out *process.Output) {
	if k, err := parseKey(m.Key, r.partitions); err == nil {
		m.ID = r.echo(m.ID, k.place)
		answer := r.answerGet(m.ID, &k)
		if got, ok := answer.(*Got); ok && m.Known != 0 && m.Known == digest(k.name, got.Versions) {
			for i := range got.Versions {
				got.Versions[i].Value = nil
			}
		}
		out.Send(from, answer)
	}
}

// onMembers adds and removes nodes, and changes the zoning. See Zoning.Request.
func (r *Replica) onMembers(q process.Request, out *process.Output) {
	if len(r.group.Members) == 0 {
		out.RefuseOne(q, process.NotLeader, 0, "this node is no member")
		return
	}
	z, alone, ok := requestedZoning(q.Cmd)
	if !ok {
		out.RefuseOne(q, process.Invalid, 0, "a label or a placement is malformed")
		return
	}
	added, removed, ok := r.group.Wanted(&q)
	if !ok && !alone {
		out.RefuseOne(q, process.Invalid, 0, "a node that was removed never comes back")
		return
	}
	r.onRing(&Ring{added, removed, z}, out)
	c := call{id: r.id(), req: q, write: true, any: 1, durable: 1}
	r.begin(c, []slot{{r.cfg.Self, r.cfg.Self}}, out) // its disk is all that the client waits for
}

// onRing takes in changes of the members and their zones, and tells all others of them.
func (r *Replica) onRing(m *Ring, out *process.Output) {
	before, ring := r.group.Members, r.ring
	if !r.regroup(m) {
		return
	}
	// A crash between two records must leave a bootstrap too many, never one too few.
	was := r.boot.active()
	if r.beginBootstrap(&ring); r.boot.active() && !was {
		r.saveLife(out)
	}
	now := r.members()
	r.since++
	out.Save(now)
	if was && !r.boot.active() {
		r.saveLife(out)
	}
	for _, id := range roster.Union(before, r.group.Members) {
		if id != r.cfg.Self {
			r.shareEpoch(id, out) // before it knows that it may take writes
			out.Send(id, now)
		}
	}
	r.await(out)
}

// members returns the group as others are told of it.
func (r *Replica) members() *Ring {
	g := r.group.Clone()
	return &Ring{g.Members, g.Removed, r.zoning}
}

// tell sends the members to a node that knows of fewer changes. Digests have no order, so two nodes with different
// zonings tell each other.
func (r *Replica) tell(to process.ID, changes uint64, out *process.Output) {
	if changes < r.version() || r.ring.zoned() && changes&^bootstrapBit != r.version() {
		r.shareEpoch(to, out)
		out.Send(to, r.members())
	}
}
