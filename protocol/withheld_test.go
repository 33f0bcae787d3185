package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/tendermint"
)

// A Byzantine replica sends each of its bundles to all but one honest replica. No honest leader may lose its round
// because it was the one.
func TestBundleWithheldFromARotatingLeader(t *testing.T) {
	for _, p := range []process.Protocol{hotstuff.Protocol, tendermint.Protocol} {
		for _, n := range []int{4, 7} {
			t.Run(fmt.Sprint(p.Name, "/", n), func(t *testing.T) {
				c, lost := newCluster(t, p, n, process.Config{}), 0
				c.byzantine = 4
				c.drop = func(p *packet) bool {
					v, ok := p.msg.(*signed.Vote)
					if p.msg.Kind() == "Timeout" || ok && v.Digest == (signed.Digest{}) {
						lost++
					}
					return false
				}
				const bundles = 12
				for i := range bundles {
					b := &signed.Bundle{By: 4, Life: 9, Number: uint64(i), Reqs: []process.Request{{Cmd: []byte("x")}}}
					for _, to := range c.ids {
						if int(to) != 1+(i+2)%n {
							c.send(4, to, b)
						}
					}
					c.run(time.Second)
				}
				if lost > 0 || c.replicas[1].state.Index != bundles {
					t.Errorf("%d timeouts and nil votes: %v", lost, c)
				}
			})
		}
	}
}
