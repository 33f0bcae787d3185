package node

import (
	"testing"

	"althing/process"
)

// A photographed is a machine whose snapshots count how often they are closed.
type photographed struct {
	process.Machine
	index  uint64
	closed map[uint64]int
}

func (p *photographed) State() process.State { return process.State{Index: p.index} }

func (p *photographed) Image() (process.Image, error) { return &photo{p: p, at: p.index}, nil }

type photo struct {
	process.Image
	p  *photographed
	at uint64
}

func (i *photo) State() process.State { return process.State{Index: i.at} }

func (i *photo) Close() error {
	i.p.closed[i.at]++
	return nil
}

// TestRetainedSnapshots: the last states are there for others, the rest are closed, and in the end each was closed
// once.
func TestRetainedSnapshots(t *testing.T) {
	m := &photographed{closed: make(map[uint64]int)}
	g := &Group{machine: m, inboxClosed: true}
	const n = 3 * process.CertifiedStates
	for m.index = 1; m.index <= n; m.index++ {
		g.certify(m.index)
		g.certifying.Wait()
	}
	for at := uint64(1); at <= n; at++ {
		i, done, err := g.openSnapshot(at)
		if err != nil || (i != nil) != (at > n-process.CertifiedStates) || (i == nil) != (m.closed[at] == 1) {
			t.Errorf("state %d of %d: %v, %v, closed %d times", at, n, i, err, m.closed[at])
		}
		if i != nil {
			if err := done(); err != nil {
				t.Error(err)
			}
		}
	}
	g.closeSnapshots()
	for at := uint64(1); at <= n; at++ {
		if m.closed[at] != 1 {
			t.Errorf("state %d was closed %d times", at, m.closed[at])
		}
	}
}
