package protocol_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"althing/internal/seal"
	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
)

// A ring is four replicas whose messages arrive immediately. It keeps what they said.
type ring struct {
	p        process.Protocol
	replicas [4]process.Process
	said     []process.Msg
	now      time.Duration
	mines    [4]process.Sealed
}

// seal has a replica find the seal for what it works on, if there is something.
func (r *ring) seal(id process.ID) {
	if m := r.mines[id-1]; m != nil {
		r.mines[id-1] = nil
		r.step(id, process.Input{Kind: process.Receive, From: id, Msg: seal.Work(m)})
	}
}

func (r *ring) step(id process.ID, in process.Input) {
	var out process.Output
	in.Now = r.now
	r.replicas[id-1].Step(in, &out)
	for _, e := range out.Effects {
		switch e.Kind {
		case process.Send, process.SendNow, process.SendState:
			if m, ok := e.Msg.(process.Sealed); ok {
				r.mines[id-1] = m
				break
			}
			m := seal.Sign(e.Msg, id)
			if len(r.said) < 2000 {
				r.said = append(r.said, m)
			}
			r.step(e.To, process.Input{Kind: process.Receive, From: id, Msg: m})
		case process.Certify:
			r.step(id, process.Input{Kind: process.Certified, State: &process.State{Index: e.Index}})
		}
	}
}

// twist gives one number in v, which may be deep inside, a value that no honest replica sends.
func twist(v reflect.Value, rng *rand.Rand) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			twist(v.Elem(), rng)
		}
	case reflect.Struct:
		if v.NumField() > 0 {
			twist(v.Field(rng.IntN(v.NumField())), rng)
		}
	case reflect.Slice:
		switch n := v.Len(); {
		case n > 0 && v.CanSet() && rng.IntN(4) == 0:
			v.Set(v.Slice(0, n-1))
		case n > 0:
			twist(v.Index(rng.IntN(n)), rng)
		}
	case reflect.Uint64:
		if v.CanSet() {
			was := v.Uint()
			all := []uint64{0, 1, was + 1, was - 1, was + 17, 1 << 32, math.MaxInt64, math.MaxUint64 - 1,
				math.MaxUint64}
			v.SetUint(all[rng.IntN(len(all))])
		}
	}
}

// TestLiarsEndNobody: no message that a liar can sign makes an honest replica panic, for that ends its
// process. Liars in simulations run honest code, and never send such.
func TestLiarsEndNobody(t *testing.T) {
	const liar = 2
	for _, p := range protocol.All {
		if p.Facts.Faults != process.Byzantine {
			continue
		}
		r := &ring{p: p}
		group := process.Group{Voters: []process.ID{1, 2, 3, 4}}
		for i := range r.replicas {
			r.replicas[i] = p.New(process.Config{Self: process.ID(i + 1)})
			begin := process.Input{Kind: process.Start, State: &process.State{Group: group}}
			r.replicas[i].Step(begin, &process.Output{})
		}
		for n := range 40 {
			q := process.Request{Cmd: fmt.Appendf(nil, "put k %d", n)}
			r.now += 10 * time.Millisecond
			r.step(process.ID(n%4+1), process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
			r.step(process.ID(n%3+1), process.Input{Kind: process.Timeout, Timer: process.Timer(n%3 + 1)})
			r.seal(process.ID(n%4 + 1))
		}
		rng, tried := rand.New(rand.NewPCG(1, 2)), 0
		for range testsuite.Size(10_000, 30_000) {
			b, err := r.said[rng.IntN(len(r.said))].AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			m, err := p.Decode(b)
			if err != nil {
				t.Fatal(err)
			}
			v := reflect.ValueOf(m).Elem()
			if by := v.FieldByName("By"); by.IsValid() {
				by.SetUint(liar)
			}
			twist(v, rng)
			b, _ = m.AppendBinary(nil)
			if m, err = p.Decode(b); err != nil {
				continue
			}
			if m = seal.Sign(m, liar); !seal.Holds(m, liar) {
				continue // it quotes what others never signed
			}
			tried++
			victim := r.replicas[0].Clone()
			func() {
				defer func() {
					if x := recover(); x != nil {
						t.Fatalf("%s: %s %+v: %v", p.Name, m.Kind(), m, x)
					}
				}()
				victim.Step(process.Input{Kind: process.Receive, From: liar, Now: r.now, Msg: m}, &process.Output{})
				for timer := process.Timer(1); timer <= 3; timer++ {
					victim.Step(process.Input{Kind: process.Timeout, Timer: timer, Now: r.now}, &process.Output{})
				}
			}()
		}
		if tried < 3000 {
			t.Errorf("%s: only %d messages were signed", p.Name, tried)
		}
	}
}
