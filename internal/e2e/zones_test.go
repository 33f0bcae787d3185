package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/testsuite"
	"althing/server/capability"
	"althing/server/mode/sharded/admin"
	"althing/server/zones"
)

// zoneOf returns the zone of the member with an index. Five Byzantine members tolerate one failure, so each has its
// own.
func (d *deployment) zoneOf(i int) string {
	if d.signs {
		return fmt.Sprint("z", i+1)
	}
	return fmt.Sprint("z", i%3+1)
}

// awaitSurvival waits until the doctor says that all members have a zone, and that the loss of each is survived.
func (d *deployment) awaitSurvival() {
	d.t.Helper()
	at := d.other()
	if d.mode.Cells[capability.ForceNewCluster] == capability.Ranged {
		d.must("althing ranges --wait --endpoints="+at.clientURL(), nil)
	}
	eventually(d.t, func(context.Context) string {
		stdout, _, _ := d.try("althing doctor -o json --endpoints="+at.clientURL(), nil)
		var said struct{ Zones *zones.Report }
		d.check(json.Unmarshal([]byte(stdout), &said))
		if r := said.Zones; r == nil || len(r.Unlabelled)+len(r.Fatal()) > 0 {
			return fmt.Sprintf("the doctor says of the zones: %+v", r)
		}
		return ""
	})
}

// withoutZone calls f while the members of a zone are killed.
func (d *deployment) withoutZone(zone string, f func()) {
	var lost []*host
	for _, h := range d.hostsNow() {
		if h.zone == zone {
			h.kill()
			lost = append(lost, h)
		}
	}
	f()
	for _, h := range lost {
		d.serve(h)
	}
	for _, h := range lost {
		d.awaitReady(h)
	}
}

// zoneLoss loses the largest zone. The next step checks the acknowledged writes.
func (w *walk) zoneLoss() {
	if w.awaitSurvival(); w.signs {
		return // Each zone has one member, and replace awaits writes while one is killed.
	}
	w.interrupt(func() {
		w.withoutZone("z1", func() {
			if w.lossy {
				w.ledger.start()
				defer w.ledger.stop()
			}
			w.ledger.awaitWrites()
		})
	})
}

// TestEveryRangeSurvivesEachZone also checks the leader priorities, and the commands that they constrain.
func TestEveryRangeSurvivesEachZone(t *testing.T) {
	testsuite.Long(t)
	for _, n := range []int{5, 7, 9} {
		t.Run(fmt.Sprint(n, " members"), func(t *testing.T) {
			d := newSite(t, modeNamed(t, "ranges")).plan(n)
			for i, h := range d.members {
				h.zone = d.zoneOf(i)
				h.bootstrap = append(h.bootstrap, fmt.Sprint("--leader-priority=", 2-i%3))
			}
			d.found()
			d.enableAuth()
			ledger := newWriteLedger(d, "")
			for zone := range 3 {
				d.awaitSurvival()
				l := d.awaitLeadersIn("z1")
				d.withoutZone(d.zoneOf(zone), func() {
					at := d.members[(zone+1)%3]
					for _, r := range l.Ranges[1:] {
						d.ask(at, func(ctx context.Context, c *clientv3.Client) error {
							_, err := c.Put(ctx, string(r.First)+"/zone", "")
							return err
						})
					}
				})
			}
			d.awaitLeadersIn("z1")
			d.expectZoneRefusals()
			ledger.stop()
			d.verify(ledger.snapshot(), d.members[0], d.members[n-1])
		})
	}
}

// Six members tolerate one Byzantine member, but their quorum of four survives the crash of two.
func TestByzantineClusterSurvivesAZoneWithAThird(t *testing.T) {
	testsuite.Long(t)
	for _, mode := range []string{"pbft", "hotstuff", "tendermint", "pnyx"} {
		t.Run(mode, func(t *testing.T) {
			d := newSite(t, modeNamed(t, mode)).plan(6)
			for i, h := range d.members {
				h.zone = fmt.Sprint("z", i%3+1)
			}
			d.found()
			ledger := newWriteLedger(d, "")
			d.awaitSurvival()
			for _, zone := range []string{"z1", "z2", "z3"} {
				d.withoutZone(zone, ledger.awaitWrites)
			}
			ledger.stop()
			d.verify(ledger.snapshot(), d.members[0], d.members[5])
		})
	}
}

// awaitLeadersIn waits until the members of one zone lead all groups, and returns the ranges.
func (d *deployment) awaitLeadersIn(zone string) (l admin.Listing) {
	d.t.Helper()
	zoneOf := make(map[string]string)
	for _, h := range d.members {
		zoneOf[h.name] = h.zone
	}
	eventually(d.t, func(context.Context) string {
		listed := d.must("althing ranges --wait -o json --endpoints="+d.other().clientURL(), nil)
		d.check(json.Unmarshal([]byte(listed), &l))
		for _, r := range l.Ranges {
			if zoneOf[r.Leader] != zone {
				return fmt.Sprintf("%s leads range %d", r.Leader, r.Range)
			}
		}
		if h := d.leader(); h.zone != zone {
			return h.name + " leads the meta group"
		}
		return ""
	})
	return l
}

func (d *deployment) expectZoneRefusals() {
	at := " --endpoints=" + d.leader().clientURL()
	for command, want := range map[string]string{
		"althing ranges move 3 m1 m4 m2":                           "--ignore-zones",
		fmt.Sprintf("etcdctl move-leader %x", d.memberIDs()["m2"]): "--leader-priority",
	} {
		if _, refusal, err := d.try(command+at, nil); err == nil || !strings.Contains(refusal, want) {
			d.t.Errorf("%s: %s", command, refusal)
		}
	}
	listed := d.must("althing ranges move 3 m1 m4 m2 --ignore-zones"+at, nil)
	if !strings.Contains(listed, "needs zone z1") {
		d.t.Errorf("the placement is not marked: %s", listed)
	}
	d.awaitFinding(d.other(), "zone-fatal")
	if listed := d.must("althing member list"+at, nil); !strings.Contains(listed, "z3    0") {
		d.t.Errorf("the member list lacks the labels: %s", listed)
	}
}

// TestLabelsWaitForTheLastUpgrade would stop the member of 0.2 at an unknown command if labels did not wait.
func TestLabelsWaitForTheLastUpgrade(t *testing.T) {
	old := released(t, release02)
	for _, name := range []string{"raft", "pbft"} {
		t.Run(name, func(t *testing.T) {
			d := newSite(t, modeNamed(t, name)).plan(4)
			last := d.members[3]
			for i, h := range d.members[:3] {
				h.zone = fmt.Sprint("z", i)
			}
			last.binary = old
			d.found()
			d.enableAuth()
			d.awaitFinding(d.members[0], "labels-pending")
			ledger := newWriteLedger(d, "")
			ledger.awaitWrites()
			d.verify(ledger.snapshot(), last)
			last.stop()
			last.binary, last.zone = "", "z3"
			d.serve(last)
			d.awaitReady(last)
			d.awaitSurvival()
			ledger.stop()

			last.stop()
			last.binary, last.zone = old, ""
			d.serve(last)
			if refusal := d.awaitExit(last); !strings.Contains(refusal, "version") {
				t.Errorf("release 0.2 says of a store with labels: %s", refusal)
			}
		})
	}
}
