package sim

import (
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/process/logdamage"
	"althing/quorum"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
	"althing/world"
)

// A damagePlan says how Corrupt treats a process.Repairer or Rebuilder: it damages disks, and the replicas return.
type damagePlan struct {
	on       bool
	rebuilds bool // the protocol is a process.Rebuilder
	reckless bool // faults may destroy more than the group can repair
	several  int  // ppm of faults that hit each of the other replicas too
	relapse  int  // ppm of repair steps that another fault follows closely
}

// repairTime is how long a group gets after the faults before its report of a loss counts as final.
const repairTime = 5 * time.Second

// drawDamage plans the storage faults of a process.Repairer.
func (s *sim) drawDamage() {
	o, p, d := &s.opt, &s.plan, rng.New(s.opt.Seed, damageStream)
	rebuilds := process.Rebuilds(s.protocol)
	if !rebuilds && !logdamage.Repairs(s.protocol) || o.meter != nil || !(o.Faults &^ o.off).Has(Corrupt) {
		return
	}
	// A seed with membership changes has no lost disks, but it can have damaged ones.
	if withChanges := d.Chance(400_000); !p.faults.Has(Corrupt) && !(withChanges && p.faults.Has(Members)) {
		return
	}
	p.faults = p.faults&^LoseDisk | Corrupt // A repair may have to wait for every peer.
	p.every[Corrupt.Number()] = d.Span(200*time.Millisecond, 4*time.Second)
	p.last[Corrupt.Number()] = d.Span(time.Millisecond, 500*time.Millisecond)
	p.damage = damagePlan{on: true, rebuilds: rebuilds, reckless: d.Chance(150_000),
		several: rng.Pick(&d, []int{0, 300_000, 1_000_000}), relapse: rng.Pick(&d, []int{0, 30_000, 150_000})}
}

// corrupt stops a replica and perhaps all others, and damages their disks.
func (s *sim) corrupt(id process.ID, d *rng.Source) {
	ahead := s.ahead()
	if ahead != 0 {
		id = ahead
	}
	victims := []process.ID{id}
	for i := range s.nodes {
		if o := process.ID(i + 1); o != id && d.Chance(s.plan.damage.several) {
			victims = append(victims, o)
		}
	}
	for _, id := range victims {
		s.crash(id, schedule.Crash, Corrupt)
	}
	if ahead != 0 && d.Chance(700_000) {
		s.tryDamage(id, world.Damage{First: s.w.Damageable(id) - 1, Count: 1})
	}
	for _, id := range victims {
		for range 1 + d.Below(3) {
			s.damage(id, d)
		}
	}
}

// ahead returns a running replica whose log is longer than that of every other one, or 0. Its last entry is
// uncommitted, which is rare by chance.
func (s *sim) ahead() (id process.ID) {
	if s.plan.damage.rebuilds {
		return 0 // It has no replicated log.
	}
	longest := uint64(len(s.w.Chosen()))
	for i := range s.nodes {
		switch last := s.w.Status(process.ID(i + 1)).Last; {
		case last > longest:
			id, longest = process.ID(i+1), last
		case last == longest:
			id = 0
		}
	}
	return id
}

// damage draws a fault for the disk of a stopped replica.
func (s *sim) damage(id process.ID, d *rng.Source) {
	if s.plan.damage.rebuilds {
		s.damageRebuilder(id, d)
		return
	}
	n := s.w.Damageable(id)
	if n == 0 || s.violation != nil {
		return
	}
	var x world.Damage
	switch d.Below(12) {
	case 0, 1, 2:
		x.First, x.Count = d.Below(n), 1
	case 3, 4:
		x.First = d.Below(n)
		x.Count = 1 + d.Below(min(n-x.First, 20))
	case 5, 6, 7: // The last batch may be uncommitted.
		x.Count = 1 + d.Below(min(n, 3))
		x.First = n - x.Count
	case 8: // The oldest record is a Checkpoint.
		x.Count = rng.Pick(d, []int{1, n})
	case 9: // The log is truncated.
		x.First, x.Summary = rng.Pick(d, []int{0, n - 1, d.Below(n + 1)}), true
		x.Count = n - x.First
	default:
		x.State = true
	}
	s.tryDamage(id, x)
}

// tryDamage damages a disk. Most seeds skip a fault that would be fatal.
func (s *sim) tryDamage(id process.ID, x world.Damage) {
	survives := s.w.Survives(id, x) && (!x.Summary || s.bounded(id))
	if (survives || s.plan.damage.reckless) && s.do(&schedule.Action{Kind: schedule.Damage, Node: id, Damage: x}) {
		s.counts["damage"]++
		s.node(id).unbounded = s.node(id).unbounded || x.Summary
	}
}

// bounded reports whether a majority of the voters know where their logs end, not counting one of them.
func (s *sim) bounded(except process.ID) bool {
	return s.majority(func(id process.ID) bool { return id != except && !s.node(id).unbounded })
}

// majority reports whether a quorum of the committed group, and of each proposed one, has a property.
func (s *sim) majority(has func(process.ID) bool) bool {
	of := func(voters []process.ID) bool {
		those := slices.DeleteFunc(slices.Clone(voters), func(id process.ID) bool { return !has(id) })
		return len(those) >= quorum.Majority(len(voters))
	}
	return !slices.ContainsFunc(s.w.Groups(), func(g process.Group) bool {
		return !of(g.Voters) || g.Joint() && !of(g.Outgoing)
	})
}

// watchRepair counts the progress of a replica's repair after a Step, and lets another fault interrupt some.
func (s *sim) watchRepair(id process.ID) {
	n, now := s.node(id), s.w.Damaged(id)
	was := n.damage
	n.damage, n.unbounded = now, now != nil && now.Unbounded
	if now != nil && now.Lost && !s.w.Destroyed(now.Index, now.Epoch) {
		s.violation = &world.Violation{Name: "Repair", Detail: fmt.Sprintf(
			"replica %d reports entry %d of epoch %d as lost, but a copy has survived", id, now.Index, now.Epoch)}
	}
	path := repairPath(was, now, s.w.Status(id).Last)
	if path != "" {
		if s.repairs[path]++; s.leading(0) == 0 {
			s.repairs["leaderless"]++
		}
	}
	if d := &s.faults[Corrupt.Number()]; (path != "" || was == nil && now != nil) && d.Chance(s.plan.damage.relapse) {
		at := s.now + d.Around(s.plan.sync+s.plan.delayMean)
		s.heap.Push(eventqueue.Event{At: at, Kind: evDamage, Node: uint16(id), Arg: n.life})
	}
}

// repairPath names what a Step has repaired, or returns "".
func repairPath(was, now *process.Damage, last uint64) string {
	switch {
	case was == nil, now != nil && now.Index == was.Index && now.State == was.State && now.Unbounded == was.Unbounded:
		return ""
	case was.Unbounded:
		return "tail"
	case was.State:
		return "state"
	case last < was.Index:
		return "discard"
	}
	return "entry"
}

// interruptRepair damages a replica again.
func (s *sim) interruptRepair(e *eventqueue.Event) {
	id, d := process.ID(e.Node), &s.faults[Corrupt.Number()]
	if s.node(id).life != e.Arg || s.settling.on {
		return
	}
	s.repairs["interrupted"]++
	if s.crash(id, schedule.Crash, Corrupt); d.Chance(600_000) {
		s.damage(id, d)
	}
}

// beyondRepair reports whether the group has stopped for a valid reason: too few voters know where their logs end, or
// a replica says that an entry is lost. watchRepair has checked that claim.
func (s *sim) beyondRepair() bool {
	if !s.plan.damage.on || s.now < s.settling.since+repairTime || s.leading(0) != 0 {
		return false
	}
	intact := func(id process.ID) bool { return s.node(id).damage == nil }
	if s.majority(intact) {
		return false
	}
	return !s.bounded(0) || slices.ContainsFunc(s.nodes, func(n node) bool { return n.damage != nil && n.damage.Lost })
}
