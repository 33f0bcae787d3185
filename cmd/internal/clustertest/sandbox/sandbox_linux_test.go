package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	switch {
	case IsAgent():
		_ = RunAgent() // The runner notices its end.
	case IsRunner():
		if err := inside(); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
	default:
		m.Run()
	}
}

func TestNodes(t *testing.T) {
	var out bytes.Buffer
	code, err := Enter(t.Context(), t.TempDir(), &out, &out)
	if (err != nil || strings.Contains(out.String(), "with sudo")) && os.Getenv("CI") == "" {
		t.Skipf("this machine allows no namespaces: %v %s", err, &out)
	}
	if code != 0 || err != nil {
		t.Fatalf("exit %d, %v: %s", code, err, &out)
	}
}

func inside() error {
	var dir string
	ctx, err := Attach(&dir, func() {})
	if err != nil {
		return err
	}
	w, err := NewNetwork([]Host{{"a", "10.77.0.11"}, {"b", "10.77.0.12"}, {"c", "10.77.0.13"}},
		[]io.Writer{os.Stderr, os.Stderr, os.Stderr}, dir)
	if err != nil {
		return err
	}
	defer w.Close()
	return errors.Join(checkFilters(w), checkSignals(ctx, w, dir))
}

// checkFilters counts the datagrams that b gets from a. Those from c are never dropped, and mark the end of a batch.
func checkFilters(w *Network) error {
	var receiver net.PacketConn
	if err := w.Nodes[1].InNetwork(func() (err error) {
		receiver, err = net.ListenPacket("udp4", ":7")
		return err
	}); err != nil {
		return err
	}
	a, errA := w.Nodes[0].Dial(context.Background(), "udp", "b:7")
	c, errC := w.Nodes[2].Dial(context.Background(), "udp", "b:7")
	if err := errors.Join(errA, errC, receiver.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		return err
	}
	for _, step := range []struct {
		drops     []Drop
		low, high int
	}{{nil, 990, 1000}, {[]Drop{{0, 1, 100}}, 0, 0}, {[]Drop{{1, 0, 100}}, 990, 1000}, {[]Drop{{0, 1, 30}}, 600, 800},
		{nil, 990, 1000}} {
		if err := w.Drop(step.drops); err != nil {
			return err
		}
		got, id, b := 0, fmt.Sprint(step), make([]byte, 100)
		for range 1000 {
			fmt.Fprint(a, id)
			fmt.Fprint(c, "end")
			for text := ""; text != "end"; {
				n, _, err := receiver.ReadFrom(b)
				if err != nil {
					return err
				}
				if text = string(b[:n]); text == id {
					got++
				}
			}
		}
		if got < step.low || got > step.high {
			return fmt.Errorf("with %v, %d of 1000 datagrams arrive", step.drops, got)
		}
	}
	return nil
}

// checkSignals has a daemon in each of two nodes. Only that of the first is paused and killed.
func checkSignals(ctx context.Context, w *Network, dir string) error {
	for _, n := range w.Nodes[:2] {
		if e := n.Run(ctx, Command{Script: "setsid sleep 600 & echo $! > $(cat /proc/sys/kernel/hostname)", Dir: dir,
			Env: os.Environ()}); e.Failure != "" {
			return errors.New(e.Failure)
		}
	}
	await := func(node int, state string) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		script := fmt.Sprintf(`until grep -q 'State:.%s' /proc/$(cat %c)/status; do sleep 0.01; done`, state, 'a'+node)
		if e := w.Nodes[node].Run(ctx, Command{Script: script, Dir: dir, Env: os.Environ()}); e.Failure != "" {
			return fmt.Errorf("the daemon of node %d is not in the state %s: %s", node, state, e.Failure)
		}
		return nil
	}
	w.Nodes[0].Pause()
	err := errors.Join(await(0, "T"), await(1, "S"))
	w.Nodes[0].Resume()
	err = errors.Join(err, await(0, "S"))
	if w.Nodes[0].Kill(); w.Nodes[0].HasProcesses() || !w.Nodes[1].HasProcesses() {
		return errors.New("a kill has missed its node, or has hit another")
	}
	return err
}
