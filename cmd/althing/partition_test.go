package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A network has members in network namespaces of their own. Each has two links to the hub, a namespace between them:
// one for clients, and one for the other members, which can be moved to another bridge.
type network struct {
	prefix string
	hub    string
}

// ip runs the command of that name.
func ip(args ...string) error {
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// newNetwork skips the test where a process may not make namespaces.
func newNetwork(t *testing.T, members int) *network {
	t.Helper()
	n := &network{prefix: fmt.Sprintf("althing%d-", os.Getpid())}
	n.hub = n.prefix + "hub"
	if err := ip("netns", "add", n.hub); err != nil {
		t.Skipf("it takes root, and the command ip: %v", err)
	}
	names := []string{n.hub}
	t.Cleanup(func() {
		for _, name := range names {
			if err := ip("netns", "del", name); err != nil {
				t.Error(err)
			}
		}
	})
	do := func(args string) {
		t.Helper()
		if err := ip(strings.Fields(args)...); err != nil {
			t.Fatal(err)
		}
	}
	for _, bridge := range []string{"clients", "one", "two"} {
		do(fmt.Sprintf("-n %s link add %s type bridge", n.hub, bridge))
		do(fmt.Sprintf("-n %s link set %s up", n.hub, bridge))
	}
	do(fmt.Sprintf("-n %s addr add 10.78.0.1/24 dev clients", n.hub))
	for i := range members {
		own := n.member(i)
		do("netns add " + own)
		names = append(names, own)
		do(fmt.Sprintf("-n %s link set lo up", own))
		for _, l := range []struct{ name, bridge, subnet string }{
			{"c", "clients", "10.78.0"}, {"p", "one", "10.77.0"}} {
			do(fmt.Sprintf("-n %s link add %s%d type veth peer name %s netns %s", n.hub, l.name, i, l.name, own))
			do(fmt.Sprintf("-n %s link set %s%d up master %s", n.hub, l.name, i, l.bridge))
			do(fmt.Sprintf("-n %s addr add %s.%d/24 dev %s", own, l.subnet, i+10, l.name))
			do(fmt.Sprintf("-n %s link set %s up", own, l.name))
		}
	}
	return n
}

func (n *network) member(i int) string { return fmt.Sprint(n.prefix, i) }

// part has those members reach only each other, and the rest likewise; with none, all reach all.
func (n *network) part(t *testing.T, members int, those ...int) {
	t.Helper()
	bridges := make([]string, members)
	for i := range bridges {
		bridges[i] = "one"
	}
	for _, i := range those {
		bridges[i] = "two"
	}
	for i, bridge := range bridges {
		if err := ip("-n", n.hub, "link", "set", fmt.Sprint("p", i), "master", bridge); err != nil {
			t.Fatal(err)
		}
	}
}

// dial connects from the hub.
func (n *network) dial(ctx context.Context, network, address string) (net.Conn, error) {
	runtime.LockOSThread() // and ends with the thread, if it cannot go back
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer func() { _ = here.Close() }()
	hub, err := os.Open("/run/netns/" + n.hub)
	if err != nil {
		return nil, err
	}
	defer func() { _ = hub.Close() }()
	if err := unix.Setns(int(hub.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	c, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
	if unix.Setns(int(here.Fd()), unix.CLONE_NEWNET) == nil {
		runtime.UnlockOSThread()
	}
	return c, err
}

// TestSetThroughPartitions: two members are cut off from the other three, several times. Both sides take writes all the
// time, and afterwards nothing that was acknowledged is lost.
func TestSetThroughPartitions(t *testing.T) {
	t.Parallel()
	const members = 5
	n := newNetwork(t, members)
	f := newFleet(t, members, func(i int) (client, peer string) {
		return fmt.Sprintf("10.78.0.%d", i+10), fmt.Sprintf("10.77.0.%d", i+10)
	})
	f.http.Transport = &http.Transport{DialContext: n.dial, MaxIdleConnsPerHost: members}
	f.start = func(t *testing.T, i int, args ...string) *program {
		return launchIn(t, n.member(i), args...)
	}
	f.begin(t)
	s := beginSet(t, f)
	s.progress(t, "writes begin")
	for _, those := range [][]int{{0, 1}, {2, 3}, {4, 0}} {
		n.part(t, members, those...)
		for i := range members {
			eventually(t, fmt.Sprintf("n%d takes writes without %v", i+1, those), func() bool {
				code, _, _ := f.do(i, "PUT", "/buckets/b/keys/hello?w=1", "", "x")
				return code == http.StatusNoContent
			})
		}
		eventually(t, "two members do not reach three owners", func() bool {
			code, _, _ := f.do(those[0], "PUT", "/buckets/b/keys/hello?pw=3", "", "x")
			return code == http.StatusServiceUnavailable
		})
		s.progress(t, "writes go on")
		n.part(t, members)
		s.progress(t, "writes go on with all")
	}
	s.check(t)
}
