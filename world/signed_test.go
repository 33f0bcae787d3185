package world

import (
	"errors"
	"testing"

	"althing/process"
	"althing/process/simsig/signtest"
)

// A signed message arrives with the signatures of all that it quotes, or not at all. If an honest replica sends one
// that would be lost, that is a violation.
func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		name            string
		lie             signtest.Lie
		wire            bool
		claims, reports uint64 // that each replica hears of one claim
	}{
		{"honest", signtest.None, false, 1, 3},
		{"honest, through bytes", signtest.None, true, 1, 3},
		{"an invented quote", signtest.Invents, false, 1, 0},
		{"another one's name", signtest.Poses, false, 0, 0},
	} {
		w, err := claim(t, c.lie, Config{Replicas: 3, Wire: c.wire}, true)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		for id := process.ID(1); id <= 3; id++ {
			if s := w.Status(id); s.Epoch != c.claims || s.Last != c.reports {
				t.Errorf("%s: replica %d heard %d claims and %d reports, want %d and %d",
					c.name, id, s.Epoch, s.Last, c.claims, c.reports)
			}
		}
		_, err = claim(t, c.lie, Config{Replicas: 3, Wire: c.wire}, false)
		if got := violated(err); (got == "Authenticity") != (c.lie != signtest.None) {
			t.Errorf("%s, from an honest replica: %v", c.name, err)
		}
	}
}

func TestMessageMustFitInAFrame(t *testing.T) {
	c := Config{Replicas: 3, Process: process.Config{FrameBytes: 4}}
	if _, err := claim(t, signtest.None, c, false); violated(err) != "Frame" {
		t.Errorf("from an honest replica: %v", err)
	}
	if w, err := claim(t, signtest.None, c, true); err != nil || w.Status(2).Epoch != 0 {
		t.Errorf("from a Byzantine replica: %v, and replica 2 heard %d claims", err, w.Status(2).Epoch)
	}
}

// Forge sends what a compromised replica can sign, and nothing in the name of another.
func TestForge(t *testing.T) {
	w := New(signtest.Protocol(signtest.None), Config{Replicas: 3})
	err := errors.Join(w.Restart(1), w.Restart(2), w.Restart(3), w.Submit(1, []process.Request{{Cmd: []byte("x")}}))
	if err != nil {
		t.Fatal(err)
	}
	data, _ := w.Flights()[0].Msg.AppendBinary(nil)
	if err := w.Forge(1, 2, data, 0); err != errHonest {
		t.Errorf("an honest replica: %v", err)
	}
	for _, from := range []process.ID{3, 1} {
		w.News.Reset()
		if err := errors.Join(w.Compromise(from), w.Forge(from, 2, data, 0)); err != nil {
			t.Fatal(err)
		}
		if err := w.Deliver(w.News.Sent[0]); err != nil || (w.Status(2).Epoch == 1) != (from == 1) {
			t.Errorf("from replica %d: %v, and replica 2 heard %d claims", from, err, w.Status(2).Epoch)
		}
	}
	if err := w.Forge(1, 2, nil, 0); err != errMalformed {
		t.Errorf("no bytes: %v", err)
	}
}

// claim has replica 1 make a claim, and delivers all messages.
func claim(t *testing.T, lie signtest.Lie, c Config, byzantine bool) (*World, error) {
	w := New(signtest.Protocol(lie), c)
	for id := process.ID(1); id <= 3; id++ {
		err := w.Restart(id)
		if byzantine {
			err = errors.Join(err, w.Compromise(id))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	err := w.Submit(1, []process.Request{{Cmd: []byte("claim")}})
	for fs := w.Flights(); len(fs) > 0 && err == nil; fs = w.Flights() {
		err = w.Deliver(fs[0].ID)
	}
	return w, err
}

func violated(err error) string {
	if v, ok := errors.AsType[*Violation](err); ok {
		return v.Name
	}
	return ""
}
