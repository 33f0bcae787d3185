package node_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/process"
	"althing/server/node"
)

// ask asks until there is a connection.
func ask(c *cluster, from, to process.ID, text string) (string, error) {
	c.t.Helper()
	for {
		b, err := c.group(from).Ask(c.t.Context(), to, []byte(text))
		if !errors.Is(err, node.ErrNotSent) {
			return string(b), err
		}
		c.barrier(from)
	}
}

// TestAsk: a member answers questions of others, each its own, and waits no longer
// than whoever asks.
func TestAsk(t *testing.T) {
	c := newCluster(t, 3, func(o *node.Options) { o.WireVersion = 1 })
	ended, waits := make(chan struct{}), make(chan struct{}, 1)
	c.group(2).Answer(func(ctx context.Context, from process.ID, q []byte) []byte {
		if string(q) == "wait" {
			waits <- struct{}{}
			<-ctx.Done()
			close(ended)
		}
		return append(bytes.ToUpper(q), byte('0'+from))
	})
	for _, from := range []process.ID{1, 3} {
		want := string([]byte{'H', 'E', 'Y', byte('0' + from)})
		if got, err := ask(c, from, 2, "hey"); got != want || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 1)
	defer cancel()
	if _, err := c.group(1).Ask(ctx, 2, []byte("hey")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the end: %v", err)
	}
	lost := make(chan error, 1)
	go func() {
		_, err := ask(c, 1, 2, "wait")
		lost <- err
	}()
	<-waits
	c.nodes[1].RemovePeer(2)
	if err := <-lost; !errors.Is(err, node.ErrUnanswered) {
		t.Errorf("the connection ended before the answer: %v", err)
	}
	c.close(2)
	<-ended
	if _, err := c.group(1).Ask(t.Context(), 3, nil); !errors.Is(err, node.ErrNotSent) {
		t.Errorf("a member without answers: %v", err)
	}
}

// TestAskEarlier: a member of release 0.1 is not asked, for it would not answer.
func TestAskEarlier(t *testing.T) {
	c := newCluster(t, 2, nil)
	if _, err := ask(c, 1, 2, "hey"); !errors.Is(err, node.ErrUnsupported) {
		t.Error(err)
	}
}

// waiter is a context that reports when a call of Ask has sent its question and begins to wait.
type waiter struct {
	context.Context
	waits func()
}

func (w waiter) Done() <-chan struct{} {
	w.waits()
	return w.Context.Done()
}

// TestAskBeforeTheWayBack: a member that has just started gets questions before it is connected to the asker. Its
// refusals arrive nonetheless, of a group that does not answer yet and of a group that it does not have.
func TestAskBeforeTheWayBack(t *testing.T) {
	const silent, answering, missing = 1, 2, 3
	mayDial := make(chan struct{})
	c := newCluster(t, 2, func(o *node.Options) {
		o.WireVersion = 1
		groups := []uint32{answering, missing}
		if o.Self == 2 {
			groups = groups[:1]
			o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				select {
				case <-mayDial:
				case <-ctx.Done():
				}
				return new(net.Dialer).DialContext(ctx, network, address)
			}
		}
		for _, g := range groups {
			dir := filepath.Join(o.Dir, string(rune('0'+g)))
			err := os.MkdirAll(dir, 0o700)
			if err == nil {
				o.Groups[g], err = openAppender(dir, process.Group{Voters: []process.ID{1, 2}})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	})
	c.nodes[2].Group(answering).Answer(func(context.Context, process.ID, []byte) []byte {
		close(mayDial) // questions arrive in order
		return nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var asking sync.WaitGroup
	for _, g := range []uint32{silent, missing, answering} {
		sent := make(chan struct{})
		w := waiter{ctx, sync.OnceFunc(func() { close(sent) })}
		asking.Go(func() {
			for {
				_, err := c.nodes[1].Group(g).Ask(w, 2, nil)
				select {
				case <-sent:
				default:
					runtime.Gosched()
					continue // there is no connection yet
				}
				if g == answering && err != nil || g != answering && !errors.Is(err, node.ErrNotSent) {
					t.Errorf("group %d: %v", g, err)
				}
				return
			}
		})
		<-sent
	}
	asking.Wait()
}

// TestAskLosesTheWayBack: the asker waits no longer when the connection ends that the answer would come by.
func TestAskLosesTheWayBack(t *testing.T) {
	var back atomic.Pointer[net.Conn]
	c := newCluster(t, 2, func(o *node.Options) {
		if o.WireVersion = 1; o.Self == 2 {
			o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				back.Store(&conn)
				return conn, err
			}
		}
	})
	c.group(2).Answer(func(ctx context.Context, _ process.ID, _ []byte) []byte {
		(*back.Load()).Close()
		<-ctx.Done() // like an answer that was written and lost
		return nil
	})
	c.do(1, "both connections are in use")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := c.group(1).Ask(ctx, 2, nil); !errors.Is(err, node.ErrUnanswered) {
		t.Error(err)
	}
}
