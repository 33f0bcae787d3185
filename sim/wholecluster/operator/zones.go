package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"althing/process"
	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode"
	"althing/server/zones"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// ZoneLost is the event of a cluster that has served without a whole zone.
const ZoneLost = "served without a zone"

// labels gives the members of a cluster their zones and leader priorities.
type labels struct {
	*rig.Scenario
	zones      int
	priorities []zones.Priority // by zone

	mu     sync.Mutex
	on     bool           // members start with their labels
	zoneOf map[string]int // by name, so that a member keeps its zone when it moves
}

// addZones labels the members in two seeds of three: from the start, or by a rolling restart at some point. Such a run
// ends with the loss of each zone that the members say they survive.
func addZones(s *rig.Scenario) {
	r := s.Random("zones")
	l := &labels{Scenario: s, zones: 3, zoneOf: make(map[string]int), on: r.Below(2) == 0}
	if s.Protocol.Facts.Faults == process.Byzantine {
		l.zones = 4
	}
	l.priorities = make([]zones.Priority, l.zones)
	if s.Row.TransfersLeadership() && r.Below(3) > 0 {
		l.priorities[r.Below(l.zones)] = zones.LastResort
		l.priorities[r.Below(l.zones)] = 5
	}
	if r.Below(3) == 0 {
		return
	}
	s.Logf("zones: priorities %v, labelled from the start: %t", l.priorities, l.on)
	s.Configure = append(s.Configure, l.configure)
	if l.on && s.Row.TransfersLeadership() { // The following steps expect a leader that stays.
		s.Setup = append(s.Setup, func(ctx context.Context) error { return l.awaitLeader(ctx, r) })
	} else if !l.on {
		s.Procedures = append(s.Procedures, rig.Procedure{Name: capability.RollingRestart.String(), Run: l.add})
	}
	s.Undisturbed = append(s.Undisturbed, rig.Procedure{Name: capability.ZoneLoss.String(), Run: l.loseZones})
	if s.Row.TransfersLeadership() {
		s.Undisturbed = append(s.Undisturbed, rig.Procedure{Name: "leader priority", Run: l.awaitLeader})
	}
}

// configure puts a new member into the zone that has the fewest.
func (l *labels) configure(m *rig.Machine, c *member.Config, _ *mode.Settings) {
	machines := l.Machines()
	l.mu.Lock()
	defer l.mu.Unlock()
	zone, known := l.zoneOf[m.Name]
	if !known {
		sizes := make([]int, l.zones)
		for _, other := range machines {
			if z, ok := l.zoneOf[other.Name]; ok {
				sizes[z]++
			}
		}
		zone = slices.Index(sizes, slices.Min(sizes))
		l.zoneOf[m.Name] = zone
	}
	if l.on {
		c.Zone, c.LeaderPriority = fmt.Sprint("z", zone+1), l.priorities[zone]
	}
}

// add restarts all members with their labels, unless they have them.
func (l *labels) add(ctx context.Context, r *rng.Source) error {
	l.mu.Lock()
	was := l.on
	l.on = true
	l.mu.Unlock()
	if was {
		return rig.ErrSkipped
	}
	l.Reach("labels added online")
	return RollingRestart(l.Cluster).Run(ctx, r)
}

func (l *labels) priority(m *rig.Machine) zones.Priority {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.priorities[l.zoneOf[m.Name]]
}

// awaitLeader waits until a member with the highest priority leads. That must still hold a little later.
func (l *labels) awaitLeader(ctx context.Context, _ *rng.Source) error {
	check := func(context.Context) error {
		leader := l.Leader()
		if leader == nil {
			return errors.New("there is no leader")
		}
		for _, m := range l.Machines() {
			if l.priority(m) > l.priority(leader) {
				return fmt.Errorf("%s leads, although %s has a higher priority", leader, m)
			}
		}
		return nil
	}
	return l.Retry(ctx, func(ctx context.Context) error {
		if err := check(ctx); err != nil {
			return err
		}
		rig.Sleep(ctx, 2*time.Second)
		return check(ctx)
	})
}

// report waits until all members have published their zones and the data are in place, and returns what a member says.
func (l *labels) report(ctx context.Context) (report *zones.Report, err error) {
	ask := func(ctx context.Context) error {
		w, err := member.AskWhy(ctx, l.HTTP(), l.Machines()[0].MetricsURL())
		if err != nil {
			return err
		}
		if report = w.Zones; report == nil || len(report.Unlabelled) > 0 {
			return fmt.Errorf("not all members have published their zones: %+v %s", report, w.LabelsPending)
		}
		return nil
	}
	if err = l.Retry(ctx, ask); err == nil && l.Rebalanced != nil {
		err = l.Rebalanced(ctx)
	}
	if err != nil {
		return nil, err
	}
	rig.Sleep(ctx, l.Election) // The member that is asked may be a follower.
	err = l.Retry(ctx, ask)
	return report, err
}

// loseZones cuts the power of one zone after another. A zone that the members call survived must not be needed.
func (l *labels) loseZones(ctx context.Context, r *rng.Source) error {
	if err := l.add(ctx, r); err != nil && !errors.Is(err, rig.ErrSkipped) {
		return err
	}
	outcome := rig.ErrSkipped
	for zone := range l.zones {
		report, err := l.report(ctx)
		if err != nil {
			return err
		}
		if zone < len(report.Zones) && report.Zones[zone].Survived {
			if outcome = l.lose(ctx, &report.Zones[zone]); outcome != nil {
				break
			}
		}
	}
	return outcome
}

func (l *labels) lose(ctx context.Context, loss *zones.Loss) error {
	l.Logf("zone %s loses power: %v", loss.Zone, loss.Members)
	var survivor *rig.Machine
	var releases []func()
	for _, m := range l.Machines() {
		if slices.Contains(loss.Members, m.Name) {
			releases = append(releases, m.Down(rig.PowerLoss))
		} else {
			survivor = m
		}
	}
	err := l.Retry(ctx, func(ctx context.Context) error { return l.probe(ctx, survivor) })
	for _, release := range releases {
		release()
	}
	if err != nil {
		return fmt.Errorf("%s does not serve without zone %s: %w", survivor, loss.Zone, err)
	}
	l.Reach(ZoneLost)
	for _, m := range l.Machines() {
		if err := l.AwaitReady(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// probe writes through a member, and runs the probes of all workloads there.
func (l *labels) probe(ctx context.Context, m *rig.Machine) error {
	client, err := l.Etcd(m)
	if err == nil {
		_, err = client.Delete(ctx, "zone loss")
	}
	for _, w := range l.Workloads {
		if p, ok := w.(rig.Prober); ok && err == nil {
			err = p.Probe(ctx, m)
		}
	}
	return err
}
