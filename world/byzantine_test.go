package world

import (
	"testing"

	"althing/process"
	"althing/process/simsig"
	"althing/process/simsig/signtest"
)

// Twins speak with one voice: each replica hears a claim of their ID, from the one or the
// other, and a message to the ID reaches both.
func TestTwins(t *testing.T) {
	w := New(signtest.Protocol(signtest.None), Config{Replicas: 3})
	for id := process.ID(1); id <= 3; id++ {
		if err := w.Restart(id); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Twin(1); err != nil {
		t.Fatal(err)
	}
	if !w.Lies(1) || !w.Lies(4) || w.Lies(2) || w.Name(4) != 1 || w.Replicas() != 4 {
		t.Fatalf("%d replicas, and 4 is known as %d", w.Replicas(), w.Name(4))
	}
	ask := func(id process.ID) {
		t.Helper()
		if err := w.Submit(id, []process.Request{{Cmd: []byte("claim")}}); err != nil {
			t.Fatal(err)
		}
		for fs := w.Flights(); len(fs) > 0; fs = w.Flights() {
			if err := w.Deliver(fs[0].ID); err != nil { // the process would panic at a forged name
				t.Fatal(err)
			}
		}
	}
	heard := func(want ...uint64) {
		t.Helper()
		for i, n := range want {
			if s := w.Status(process.ID(i + 1)); s.Epoch != n {
				t.Errorf("replica %d heard %d claims, want %d", i+1, s.Epoch, n)
			}
		}
	}
	ask(2)
	heard(1, 1, 1, 1)
	ask(4) // it tells itself, but not its twin
	heard(1, 2, 2, 2)
	if err := w.Cut(1, 3); err != nil {
		t.Fatal(err)
	}
	ask(1)
	heard(2, 3, 2, 2)
}

// An accuser accuses replica 1 with a claim.
type accuser struct {
	process.Process
	proofs []process.Proof
}

func (a *accuser) Accusations() []process.Proof { return a.proofs }

// Nobody is accused without a proof, or although it is honest.
func TestAccusations(t *testing.T) {
	claim := &signtest.Claim{By: 1, Number: 1}
	for _, c := range []struct {
		name string
		msg  process.Msg
		lies bool
		ok   bool
	}{
		{"a liar, with a proof", simsig.Sign(claim, 1), true, true},
		{"a liar, without a proof", claim, true, false},
		{"an honest replica", simsig.Sign(claim, 1), false, false},
	} {
		p := signtest.Protocol(signtest.None)
		proof := process.Proof{Liar: 1, Text: "replica 1 lied", Msg: c.msg.(process.Signed)}
		honest := p.New
		p.New = func(o process.Config) process.Process { return &accuser{honest(o), []process.Proof{proof}} }
		w := New(p, Config{Replicas: 2})
		if c.lies {
			if err := w.Twin(1); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Restart(2); (err == nil) != c.ok || len(w.Accused()) > 0 != c.ok {
			t.Errorf("%s: %v, accused %v", c.name, err, w.Accused())
		}
	}
}
