// Package lab runs your own protocol under Althing's simulator, model checker and viewer.
//
// A System is a list of nodes and the invariants that they must keep. A Node is a plain struct with one method, which
// handles an event: Start, a message or a timer. Servers, clients and storage are all nodes. Messages and timers are
// plain values, and fields tagged `lab:"durable"` survive a crash. There is no codec, Clone or registration to write.
//
// Main gives a program the subcommands sim, explore, replay and view. Check runs a System in a test, and Simulate and
// Explore return what they find as a Result. The manual is docs/libraries/lab.md.
//
// # Plain data
//
// Nodes, messages and timers may consist of booleans, numbers, strings, and arrays, slices, maps, pointers, interfaces
// and structs of these. Fields may be unexported. They are copied by reflection: a message when it is sent, and a node
// between any two events. Within one value, pointers and maps that are shared stay shared, but slices do not. It is
// an error to hold a func, a channel, a time.Time, an error that is a pointer, a pointer in a map key, or a pointer to
// a field or an element of something else in the value.
//
// # Time
//
// Simulate has real durations: a timer fires when it is due, unless its node is paused, and clocks drift within
// System.Drift. Explore is asynchronous: a timer may fire at any moment, and only then does the clock of its node
// advance, to the time when the timer was due. A design that passes Explore is safe, within the bounds, whenever its
// timers fire. One that relies on bounded drift, such as a lease without fencing, can pass only Simulate.
package lab
