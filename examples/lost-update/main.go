// Lost-update shows two clients that increment a counter by reading it and writing it back. If both read the same
// value, one increment is lost. The fix is a compare-and-set: the store refuses a write that is based on an old value.
//
//	go run ./examples/lost-update explore
//	go run ./examples/lost-update explore -system fixed
package main

import (
	"fmt"

	"althing/lab"
)

type (
	read    struct{}
	value   struct{ n int }
	write   struct{ old, new int }
	written struct{}
)

const storeID = 1

type store struct {
	compareAndSet bool // the fix
	counter       int  `lab:"durable"`
}

func (s *store) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case read:
		c.Send(c.From(), value{s.counter})
	case write:
		if s.compareAndSet && e.old != s.counter {
			c.Send(c.From(), value{s.counter}) // The client tries again with the current value.
			return
		}
		s.counter = e.new
		c.Send(c.From(), written{})
	}
}

// A client increments the counter once.
type client struct{ done bool }

func (cl *client) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case lab.Start:
		c.Send(storeID, read{})
	case value:
		if !cl.done {
			c.Send(storeID, write{e.n, e.n + 1})
		}
	case written:
		cl.done = true
	}
}

func acknowledged(s lab.State) (n int) {
	for _, cl := range lab.Nodes[*client](s) {
		if cl.done {
			n++
		}
	}
	return n
}

// noLostUpdate allows a higher counter: an acknowledgement may be in flight, and a duplicate may count twice.
func noLostUpdate(s lab.State) error {
	for _, st := range lab.Nodes[*store](s) {
		if n := acknowledged(s); st.counter < n {
			return fmt.Errorf("%d increments were acknowledged, but the counter is %d", n, st.counter)
		}
	}
	return nil
}

func system(name string, compareAndSet bool) lab.System {
	return lab.System{
		Name:       name,
		Nodes:      []lab.Node{&store{compareAndSet: compareAndSet}, &client{}, &client{}},
		Invariants: lab.Invariants{"NoLostUpdate": noLostUpdate},
		Goals:      lab.Goals{"BothDone": func(s lab.State) bool { return acknowledged(s) == 2 }},
	}
}

var flawed, fixed = system("flawed", false), system("fixed", true)

func main() { lab.Main(flawed, fixed) }
