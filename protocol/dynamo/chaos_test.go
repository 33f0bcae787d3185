package dynamo

import (
	"errors"
	"math/rand/v2"
	"time"

	"althing/process"
	"althing/world"
)

// chaos drives a cluster with random deliveries, losses, crashes and partitions.
type chaos struct {
	*cluster
	*rand.Rand
	deaf      process.ID // a third of the nodes, which this one stands for, gets no writes
	afterStep func()
}

// try does what may not be possible now.
func (z *chaos) try(err error) {
	z.t.Helper()
	if !errors.As(err, new(world.Cannot)) {
		z.do(err)
	}
}

func (z *chaos) node() process.ID { return process.ID(1 + z.IntN(z.w.Replicas())) }

// steps moves random messages, and causes rarer events. action is one of these.
func (z *chaos) steps(n int, action func(at process.ID)) {
	for range n {
		id, flights := z.node(), z.w.Flights()
		switch n := z.IntN(1000); {
		case !z.w.Up(id):
			if n < 100 {
				z.try(z.w.Restart(id))
			}
		case n < 1:
			z.try(z.w.Crash(id, z.IntN(z.w.Unsynced(id)+1)))
		case n < 4:
			z.try(z.w.Cut(id, z.node()))
		case n < 64:
			action(id)
		case n < 70:
			z.w.Advance(z.w.Now() + 10*time.Millisecond)
			z.try(z.w.Timeout(id, tick))
		case n < 350 || len(flights) == 0:
			z.try(z.w.Sync(id, z.w.Unsynced(id)))
		default:
			z.transmit(flights[z.IntN(len(flights))])
		}
		z.afterStep()
	}
}

// transmit delivers a message or loses it. Most losses hit writes and comparisons, so that replicas stay divergent.
func (z *chaos) transmit(f world.Flight) {
	_, put := f.Msg.(*Put)
	_, compare := f.Msg.(*Compare)
	if f.From != f.To && (put && f.To%3 == z.deaf%3 || compare && z.IntN(2) == 0 || z.IntN(30) == 0) {
		z.try(z.w.Drop(f.ID))
	} else {
		z.try(z.w.Deliver(f.ID))
	}
}
