// Sleep-then-commit shows a primary that sends an entry to its backup, sleeps for much longer than a round trip, and
// then commits. If the message is lost or late, a failover loses a committed entry, and no length of sleep prevents
// that. The fix is to commit when the backup has acknowledged the entry, and to retransmit until it has.
//
//	go run ./examples/sleep-then-commit explore
//	go run ./examples/sleep-then-commit explore -system fixed
package main

import (
	"fmt"
	"time"

	"althing/lab"
)

type (
	replicate struct{ last int } // the log, which is represented by the index of its last entry
	ack       struct{ last int }
	wake      struct{}
)

const (
	backupID = 2
	entries  = 3
	sleep    = 500 * time.Millisecond
)

// A primary commits a few entries, one at a time.
type primary struct {
	waitForAck bool // the fix
	committed  int  `lab:"durable"`
}

func (p *primary) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case wake:
		if !p.waitForAck {
			p.committed++ // The flaw: the passage of time says nothing about the backup.
		}
	case ack:
		if !p.waitForAck || e.last <= p.committed {
			return
		}
		p.committed = e.last
	}
	if p.committed < entries {
		c.Send(backupID, replicate{p.committed + 1})
		c.SetTimer(wake{}, sleep)
	}
}

type backup struct {
	last int `lab:"durable"`
}

func (b *backup) Handle(c *lab.Context, event any) {
	if e, ok := event.(replicate); ok {
		b.last = max(b.last, e.last)
		c.Send(c.From(), ack{b.last}) // Send waits for the disk. With SendNow, the fix would be flawed, too.
	}
}

// durability says that a failover would lose no committed entry.
func durability(s lab.State) error {
	for _, p := range lab.Nodes[*primary](s) {
		for _, b := range lab.Nodes[*backup](s) {
			if b.last < p.committed {
				return fmt.Errorf("entry %d is committed, but the backup's log ends at %d", p.committed, b.last)
			}
		}
	}
	return nil
}

func allCommitted(s lab.State) bool {
	for _, p := range lab.Nodes[*primary](s) {
		return p.committed == entries
	}
	return false
}

func system(name string, waitForAck bool) lab.System {
	return lab.System{
		Name:       name,
		Nodes:      []lab.Node{&primary{waitForAck: waitForAck}, &backup{}},
		Invariants: lab.Invariants{"Durability": durability},
		Goals:      lab.Goals{"AllCommitted": allCommitted},
	}
}

var flawed, fixed = system("flawed", false), system("fixed", true)

func main() { lab.Main(flawed, fixed) }
