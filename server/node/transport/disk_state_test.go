package transport

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"althing/process"
)

// told collects what Config.Refused is told.
type told chan error

func (t told) as(data DiskState, known map[process.ID]DiskState) func(*Config) {
	return func(c *Config) {
		c.WireVersion, c.Data, c.Timeout = 1, data, 2*time.Second
		c.Recall = func(id process.ID) DiskState { return known[id] }
		c.Refused = func(_ process.ID, why error) { t <- why }
	}
}

// Nodes 1 and 2 meet; each remembers something of the other, or nothing.
func TestMeetAgain(t *testing.T) {
	is := DiskState{Incarnation: 5, Process: 50, End: 100} // both
	for _, c := range []struct {
		name           string
		known1, known2 DiskState // what the other remembers of 1, and of 2
		tell1, tell2   error     // what they are told; without a word they are connected
	}{
		{name: "strangers"},
		{name: "the same process, whose log has grown", known1: DiskState{5, 50, 200}, known2: DiskState{5, 50, 200}},
		{name: "a restart", known1: DiskState{5, 49, 100}, known2: DiskState{5, 49, 7}},
		{name: "1 has lost its data", known1: DiskState{4, 49, 7}, known2: DiskState{5, 50, 100}, tell1: ErrLost},
		{name: "2 has lost its data", known2: DiskState{4, 49, 7}, tell2: ErrLost},
		{name: "1 has an older copy", known1: DiskState{5, 49, 101}, tell1: ErrOlder},
		{name: "2 has an older copy", known2: DiskState{5, 49, 101}, tell2: ErrOlder},
		{name: "neither can tell", known1: DiskState{4, 49, 7}, known2: DiskState{4, 49, 7}},
	} {
		t.Run(c.name, func(t *testing.T) {
			noLeaks(t)
			told1, told2 := make(told, 100), make(told, 100)
			two := start(t, 2, "127.0.0.1:0", told2.as(is, map[process.ID]DiskState{1: c.known1}))
			one := start(t, 1, "127.0.0.1:0", told1.as(is, map[process.ID]DiskState{2: c.known2}))
			one.Add(2, two.Addr().String())
			switch {
			case c.tell1 != nil:
				if err := wait(t, told1); !errors.Is(err, c.tell1) {
					t.Errorf("1 is told %v", err)
				}
			case c.tell2 != nil:
				if err := wait(t, told2); !errors.Is(err, c.tell2) {
					t.Errorf("2 is told %v", err)
				}
			case c.known1.Incarnation == 4:
				until(t, "both say why", func() bool {
					return one.log.has("are not those that replica") && two.log.has("are not those that replica")
				})
			default:
				wait(t, one.up)
			}
			if len(told1)+len(told2) > 0 || len(one.up) > 0 {
				t.Errorf("%d and %d more words, and %d connections", len(told1), len(told2), len(one.up))
			}
		})
	}
}

// A second process with the data of one that runs is refused, and the first is not
// disturbed. One that takes the place of one that has ended is let in.
func TestCopy(t *testing.T) {
	noLeaks(t)
	told := make(told, 100)
	b := start(t, 2, "127.0.0.1:0", told.as(DiskState{Incarnation: 5}, nil))
	first := start(t, 1, "127.0.0.1:0", told.as(DiskState{Incarnation: 6, Process: 1}, nil))
	first.Add(2, b.Addr().String())
	wait(t, first.up)
	second := start(t, 1, "127.0.0.1:0", told.as(DiskState{Incarnation: 6, Process: 2}, nil))
	second.Add(2, b.Addr().String())
	if err := wait(t, told); !errors.Is(err, ErrCopied) || !strings.Contains(err.Error(), "at 127.0.0.1:") {
		t.Errorf("the copy is told %v", err)
	}
	if len(second.up) > 0 || len(first.down) > 0 {
		t.Error("the copy took the place of the one that runs")
	}
	must(t, first.Close())
	wait(t, second.up)
}

// A node that is refused tries again forever, and each side says why once.
func TestRefusedOnceInTheLog(t *testing.T) {
	noLeaks(t)
	told := make(told, 100)
	var tries atomic.Int32
	b := start(t, 2, "127.0.0.1:0", func(c *Config) {
		told.as(DiskState{Incarnation: 5}, nil)(c)
		c.Recall = func(process.ID) DiskState { tries.Add(1); return DiskState{Incarnation: 7} }
	})
	a := start(t, 1, "127.0.0.1:0", told.as(DiskState{Incarnation: 6}, nil))
	a.Add(2, b.Addr().String())
	until(t, "it tries ten times", func() bool { return tries.Load() > 10 })
	for _, n := range []*node{a, b} {
		n.log.mu.Lock()
		if lines := strings.Count(n.log.b.String(), "has lost its data"); lines != 1 {
			t.Errorf("%d lines", lines)
		}
		n.log.mu.Unlock()
	}
}

// release 0.1 has a text for it, and no number.
func TestLostAsLevelZeroSaysIt(t *testing.T) {
	err := &RefusedError{"replica 3 has lost its data: remove the member, and add it again with an empty directory", 1}
	if !errors.Is(err, ErrLost) {
		t.Error("not understood")
	}
	if err := (&RefusedError{"it wants node 3, and this is node 2", 1}); err.Unwrap() != nil {
		t.Errorf("%v is taken for %v", err, err.Unwrap())
	}
}

// Later releases may say more in the second part; what makes no sense is refused.
func TestSecondPart(t *testing.T) {
	noLeaks(t)
	b := start(t, 2, "127.0.0.1:0", levelOne)
	good := appendRecord(nil, DiskState{Process: 1}, DiskState{})
	longer := append([]byte{good[0] + 3}, append(good[1:len(good):len(good)], "new"...)...)
	bad := append([]byte{}, good...)
	bad[5]++
	for _, c := range []struct {
		record []byte
		ok     bool
	}{{good, true}, {longer, true}, {bad, false}, {[]byte{3, 1, 2, 3}, false}} {
		conn := dialRaw(t, b)
		h := hello{forFrames, 7, 1, 2, 5, 200}
		write(t, conn, h.append(nil))
		wireVersion, err := readWelcome(conn)
		if must(t, err); wireVersion != 1 {
			t.Fatalf("level %d", wireVersion)
		}
		write(t, conn, c.record)
		if err := readAnswer(conn); (err == nil) != c.ok {
			t.Errorf("%x: %v", c.record, err)
		}
	}
}

// What was sent before Close arrives.
func TestFarewell(t *testing.T) {
	noLeaks(t)
	a, b := pair(t, nil)
	a.Send(2, 1, 1, text("the last word"))
	must(t, a.Close())
	if f := wait(t, b.frames); string(f.Payload) != "the last word" {
		t.Errorf("got %q", f.Payload)
	}
}

// The outcome of the first dial is known, whatever it is.
func TestTried(t *testing.T) {
	noLeaks(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, ln.Close())
	b := start(t, 2, "127.0.0.1:0", nil)
	a := start(t, 1, "127.0.0.1:0", nil)
	a.Add(2, b.Addr().String())
	a.Add(3, ln.Addr().String())
	must(t, a.Tried(t.Context(), 2))
	var refused *net.OpError
	if err := a.Tried(t.Context(), 3); !errors.As(err, &refused) || errors.Is(err, io.EOF) {
		t.Errorf("nobody listens there: %v", err)
	}
}

// A peer that restarts after a power loss waits for the end of its old connection. Its removal ends that wait.
func TestRemovedWhileConnecting(t *testing.T) {
	var removed atomic.Bool
	checked := make(chan struct{}, 100)
	a := start(t, 1, "127.0.0.1:0", func(c *Config) {
		c.WireVersion, c.Timeout = 1, patience
		c.CheckIncarnation = func(process.ID, uint64) error {
			if removed.Load() {
				return ErrRemoved
			}
			checked <- struct{}{}
			return nil
		}
	})
	ours, _ := net.Pipe()
	old := &inbound{conn: ours, process: 1, done: make(chan struct{})}
	must(t, a.registerInbound(2, old))
	refusals := make(chan error, 100)
	b := start(t, 2, "127.0.0.1:0", func(c *Config) {
		c.WireVersion, c.Data = 1, DiskState{Incarnation: 5, Process: 2}
		c.Refused = func(_ process.ID, why error) { refusals <- why }
	})
	b.Add(1, a.Addr().String())
	wait(t, checked)
	removed.Store(true)
	a.mu.Lock()
	delete(a.inbound, 2)
	a.mu.Unlock()
	close(old.done)
	select {
	case <-b.up:
		t.Error("the removed peer was accepted")
	case why := <-refusals:
		if !errors.Is(why, ErrRemoved) {
			t.Errorf("refused with %v", why)
		}
	}
}
