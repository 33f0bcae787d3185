package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
)

// Costs are the times that a member's processor takes. Whatever is not named takes none.
type Costs struct {
	Client  time.Duration // to read a request of a client, and to answer it
	Pass    time.Duration // to pass a request to another member and get the answer, at both together
	Apply   time.Duration // to log and apply a step, at each replica
	Entry   time.Duration // the same for an entry, beside its steps
	Message time.Duration // to send and receive a message, at both together
	Flush   time.Duration // to write and sync the log
}

// Measured are the costs of a put on the machine of docs/performance.md, which says how they were found.
var Measured = Costs{Client: 14 * time.Microsecond, Pass: 12 * time.Microsecond, Apply: 14 * time.Microsecond,
	Entry: 20 * time.Microsecond, Message: 30 * time.Microsecond, Flush: 147 * time.Microsecond}

// A Load says what Measure asks of a cluster.
type Load struct {
	Shape
	Costs    Costs
	Clients  int // at each member; each makes one operation after the other
	Keys     int // of one operation; more than one are in different ranges
	Reads    bool
	Duration time.Duration
}

// Speed is what Measure found.
type Speed struct {
	PerSecond float64
	P50, P99  time.Duration
	Work      time.Duration // of all members, for one operation
	Busiest   float64       // the part of the time in which the busiest member worked
}

// Measure runs a load of puts or gets of random keys on a cluster without faults.
func Measure(p process.Protocol, l Load) (Speed, error) {
	if err := l.check(); err != nil {
		return Speed{}, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	w := newWorld(p, l.Shape)
	defer w.close()
	w.bootstrap()
	w.costs = l.Costs
	var took []time.Duration
	for _, m := range w.members {
		for i := 0; i < l.Clients && w.err == nil; i++ {
			l.client(m, func(d time.Duration) { took = append(took, d) })
		}
	}
	w.pass(l.Duration / 2) // until batches have their size
	for _, m := range w.members {
		m.worked = 0
	}
	took = nil
	if w.pass(l.Duration); len(took) == 0 {
		w.fail("Liveness: nothing was answered")
	}
	if w.err != nil {
		return Speed{}, w.err
	}
	slices.Sort(took)
	var work time.Duration
	for _, m := range w.members {
		work += m.worked / time.Duration(len(took))
	}
	busiest := slices.MaxFunc(w.members, func(a, b *member) int { return cmp.Compare(a.worked, b.worked) })
	return Speed{PerSecond: float64(len(took)) / l.Duration.Seconds(), P50: took[len(took)/2],
		P99: took[len(took)*99/100], Work: work, Busiest: min(1, float64(busiest.worked)/float64(l.Duration))}, nil
}

func (l *Load) client(m *member, done func(took time.Duration)) {
	w, began := m.w, m.w.now
	m.post(func() {
		m.spent += l.Costs.Client
		rs, t := m.directory.WithKeys(), new(kv.Txn)
		first := w.rand.Below(len(rs))
		for i := range l.Keys {
			key := fmt.Appendf(slices.Clip(rs[(first+i)%len(rs)].Span.First), "/%d/%d", i, w.rand.Below(1000))
			if l.Reads {
				t.Then = append(t.Then, &kv.Range{Key: key})
			} else {
				t.Then = append(t.Then, &kv.Put{Key: key, Value: key})
			}
		}
		op, do := kv.Op(t), m.node.Write
		if l.Keys == 1 {
			op = t.Then[0]
		}
		if l.Reads {
			do = m.node.Read
		}
		do(op, func(r *kv.Result) {
			if r.Err != nil {
				w.fail("Answer: %w", r.Err)
			}
			w.after(m.spent+time.Microsecond, func() {
				done(w.now - began)
				l.client(m, done)
			})
		})
	})
}
