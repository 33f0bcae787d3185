package node

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"althing/process"
)

// slowStager is a machine that lets something happen before it reads a state.
type slowStager struct {
	process.Machine
	meanwhile func()
}

func (*slowStager) StagesConcurrently() {}

func (s *slowStager) Stage(r io.Reader) (process.State, error) {
	s.meanwhile()
	_, err := io.Copy(io.Discard, r)
	return process.State{}, err
}

// A Byzantine member may send a state as slowly as it likes. It must not hold up the applier, nor the states of others.
func TestSnapshotOfAByzantineMember(t *testing.T) {
	m := new(slowStager)
	var now time.Duration
	g := &Group{n: &Node{o: Options{Stopwatch: func() time.Duration { return now }}}, machine: m, signer: new(signer)}
	g.app.ended = make(chan struct{})
	close(g.app.ended) // whatever needs the applier fails
	stage := func(meanwhile func()) error {
		m.meanwhile = meanwhile
		_, err := g.stage(strings.NewReader("state"), 9)
		return err
	}
	late := func() { now += stageTime + time.Second }
	if err := stage(late); !errors.Is(err, errSlowSnapshot) {
		t.Errorf("a slow state: %v", err)
	}
	if err := stage(late); err != nil {
		t.Errorf("a state that has twice the time: %v", err)
	}
	leave, err := g.admit(2, nil, 9)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.admit(2, nil, 9); err == nil {
		t.Error("one member sends two states at a time")
	}
	leave()
	if _, err := g.admit(2, nil, 9); err != nil {
		t.Errorf("the next state of the member: %v", err)
	}
	if stage(func() { g.applied.Store(9) }) == nil {
		t.Error("a state is read although the member has caught up")
	}
}
