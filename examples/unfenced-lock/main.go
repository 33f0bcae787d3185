// Unfenced-lock shows a lock with a lease that protects a file. A client is paused, or its write is delayed, until the
// lease has expired and another client has the lock. Its write then lands among those of the new holder. The fix is a
// fencing token: the lock numbers its grants, and the storage refuses a token below the highest that it has seen.
//
//	go run ./examples/unfenced-lock explore
//	go run ./examples/unfenced-lock explore -system fixed
package main

import (
	"fmt"
	"slices"
	"time"

	"althing/lab"
)

type (
	acquire struct{}
	grant   struct{ token int }
	write   struct{ token int }

	expire struct{}
	retry  struct{}
)

const (
	lockID, storageID = 1, 2
	lease             = 500 * time.Millisecond
)

type lock struct {
	taken bool // A crash frees the lock early, which fencing tolerates as well.
	token int  `lab:"durable"`
}

func (l *lock) Handle(c *lab.Context, event any) {
	switch event.(type) {
	case acquire:
		if !l.taken {
			l.taken = true
			l.token++
			c.Send(c.From(), grant{l.token})
			c.SetTimer(expire{}, lease)
		}
	case expire:
		l.taken = false
	}
}

// A client writes to the file whenever it gets the lock.
type client struct{}

func (*client) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case lab.Start, retry:
		c.Send(lockID, acquire{})
		c.SetRandomTimer(retry{}, lease/2, lease)
	case grant:
		c.Send(storageID, write(e))
	}
}

type storage struct {
	fenced bool  // the fix
	writes []int `lab:"durable"` // the token of each accepted write
}

func (s *storage) Handle(_ *lab.Context, event any) {
	if e, ok := event.(write); ok {
		if n := len(s.writes); s.fenced && n > 0 && e.token < s.writes[n-1] {
			return
		}
		s.writes = append(s.writes, e.token)
	}
}

// noStaleWrite says that a former holder of the lock never overwrites what a later one wrote.
func noStaleWrite(s lab.State) error {
	for _, st := range lab.Nodes[*storage](s) {
		if !slices.IsSorted(st.writes) {
			return fmt.Errorf("the file was written under the grants %v, in that order", st.writes)
		}
	}
	return nil
}

func handedOver(s lab.State) bool {
	for _, st := range lab.Nodes[*storage](s) {
		return len(st.writes) > 1 && st.writes[0] != st.writes[1]
	}
	return false
}

func system(name string, fenced bool) lab.System {
	return lab.System{
		Name:       name,
		Nodes:      []lab.Node{&lock{}, &storage{fenced: fenced}, &client{}, &client{}},
		Invariants: lab.Invariants{"NoStaleWrite": noStaleWrite},
		Goals:      lab.Goals{"HandedOver": handedOver},
		Bounds:     lab.Bounds{Timeouts: 2, Crashes: 1},
	}
}

var flawed, fixed = system("flawed", false), system("fixed", true)

func main() { lab.Main(flawed, fixed) }
