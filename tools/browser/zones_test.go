package browser

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// freeURLs returns URLs with distinct loopback ports that nothing listens at.
func freeURLs(t *testing.T, n int) (urls []string) {
	t.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		urls = append(urls, "http://"+l.Addr().String())
	}
	return urls
}

// TestZones looks at a cluster that has most of its members in one zone.
func TestZones(t *testing.T) {
	needBrowser(t)
	urls := freeURLs(t, 9)
	peers, clients, metrics := urls[:3], urls[3:6], urls[6:]
	var founders []string
	for i, peer := range peers {
		founders = append(founders, fmt.Sprintf("n%d=%s", i+1, peer))
	}
	for i, zone := range []string{"east", "east", "west"} {
		run := exec.Command(binary, "serve", fmt.Sprint("--name=n", i+1), "--zone="+zone, "--data-dir="+t.TempDir(),
			"--listen-peer-urls="+peers[i], "--initial-advertise-peer-urls="+peers[i],
			"--listen-client-urls="+clients[i], "--advertise-client-urls="+clients[i],
			"--listen-metrics-urls="+metrics[i], "--initial-cluster="+strings.Join(founders, ","), "--log-level=error")
		run.Stderr = os.Stderr
		if err := run.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = run.Process.Kill(), run.Wait() })
	}
	p := open(t, "about:blank")
	p.await("the member serves its page", func(ctx context.Context) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(metrics[0], "http://"))
		if err == nil {
			err = c.Close()
		}
		return err
	})
	p.visit(metrics[0])
	p.says("The placement survives the loss of zone west, but not of east.")
	p.says("east: n1, n2")
	p.says("Without it, there is no quorum for the consensus group.")
	p.until(`[...document.querySelectorAll('#zones .tag')].map((e) => e.textContent).join() === 'fatal,survived'`)
	p.shoot("zones")
}
