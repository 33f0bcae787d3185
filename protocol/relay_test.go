package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
)

// Whatever bundles a Byzantine backup sends to whom, an honest primary keeps its view.
func TestBackupCannotDeposePrimary(t *testing.T) {
	const primary, byzantine, frame = 2, 4, 64 << 10
	bundle := func(life, number uint64, size int) *signed.Bundle {
		return &signed.Bundle{By: byzantine, Life: life, Number: number,
			Reqs: []process.Request{{Cmd: make([]byte, size)}}}
	}
	largest := signed.LimitsOf(&process.Config{FrameBytes: frame}).Command()
	// An attack returns the bundles of the i-th round for one replica.
	for name, attack := range map[string]func(to process.ID, i uint64) []*signed.Bundle{
		"omits the primary": func(to process.ID, i uint64) []*signed.Bundle {
			return only(to != primary, bundle(9, i, 1))
		},
		"tells one backup": func(to process.ID, i uint64) []*signed.Bundle {
			return only(uint64(to) == 1+i%2*2, bundle(9, i, 1))
		},
		"equivocates": func(to process.ID, i uint64) []*signed.Bundle {
			return only(true, bundle(9, i, int(to)))
		},
		"numbers differ": func(to process.ID, i uint64) []*signed.Bundle {
			return only(true, bundle(i<<60+uint64(to), uint64(to)<<40, 1))
		},
		"fills the shares": func(to process.ID, i uint64) []*signed.Bundle {
			if to == primary {
				return only(true, bundle(1, 2*i, largest), bundle(1, 2*i+1, largest))
			}
			return only(true, bundle(9, 2*i, largest), bundle(9, 2*i+1, frame/8))
		},
		"too large": func(to process.ID, i uint64) []*signed.Bundle {
			return only(to != primary, bundle(9, i, largest+1))
		},
	} {
		for _, n := range []int{4, 7} {
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				c := newCluster(t, pbft.Protocol, n, process.Config{FrameBytes: frame})
				c.byzantine, c.replicas[byzantine].down = byzantine, true
				for i := range uint64(4) {
					for _, to := range c.ids {
						for _, b := range attack(to, i+1) {
							c.send(byzantine, to, b)
						}
					}
					c.run(time.Second)
					c.mustCommit(1, 1)
				}
				for _, id := range c.ids {
					if c.replicas[id].Status().Epoch != 1 || len(c.oversized) > 0 {
						t.Fatal(c)
					}
				}
			})
		}
	}
}

func only(condition bool, bundles ...*signed.Bundle) []*signed.Bundle {
	if !condition {
		return nil
	}
	return bundles
}

func TestNothingIsRelayedWithoutFaults(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	for _, id := range c.ids {
		c.mustCommit(id, 2)
		c.run(time.Second)
	}
	if c.sent["Batch"] > 0 {
		t.Errorf("sent %v", c.sent)
	}
}

// A primary that leaves out the requests of one replica is replaced, although it keeps executing its own, of which
// there always are older ones at the backups.
func TestCensoringPrimaryIsReplaced(t *testing.T) {
	const primary, victim = 2, 1
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.byzantine = primary
	c.drop = func(p *packet) bool {
		b, direct := p.msg.(*signed.Bundle)
		return p.to == primary && (direct && b.By == victim || p.msg.Kind() == "Batch")
	}
	for i := range uint64(100) {
		for _, to := range []process.ID{1, 3, 4} {
			c.send(primary, to, &signed.Bundle{By: primary, Life: 1, Number: i + 1})
		}
	}
	c.put(victim)
	for range 30 {
		c.submit(primary, process.Request{Kind: process.Read, Cmd: []byte("get")})
		c.run(100 * time.Millisecond)
	}
	if c.replicas[victim].state.Index != 1 {
		t.Error(c)
	}
}
