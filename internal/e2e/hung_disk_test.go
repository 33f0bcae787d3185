package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// hangTime is how long the leader's disk hangs.
	hangTime = 20 * time.Second
	// hangLeaseTTL is short enough to expire during the hang, in seconds.
	hangLeaseTTL = 8
)

func (x *trial) command(name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		x.t.Errorf("%s %v: %v: %s", name, args, err, out)
	}
}

// mountImages gives each member a file system of its own, which can be frozen.
func (x *trial) mountImages() {
	if os.Geteuid() != 0 {
		x.t.Skip("only root may mount and freeze a file system")
	}
	for i := range x.members {
		image := filepath.Join(x.t.TempDir(), "image")
		x.command("mkfs.ext4", "-q", "-F", image, "1G")
		if x.command("mount", "-o", "loop", image, x.dir(i)); x.t.Failed() {
			x.t.FailNow() // A freeze would hit the machine's own file system.
		}
		x.t.Cleanup(func() { x.command("umount", x.dir(i)) })
		x.command("rmdir", filepath.Join(x.dir(i), "lost+found"))
	}
}

// hangLeader freezes the leader's file system while a client writes and renews a lease through a follower.
func (x *trial) hangLeader() string {
	x.mountImages()
	leader := x.begin().leader(x.client())
	follower := (leader + 1) % 3
	client := x.ledger.clients[follower]
	lease := sure(client.Grant(x.t.Context(), hangLeaseTTL)).ID
	renewals := sure(client.KeepAlive(x.t.Context(), lease))

	thaw := sync.OnceFunc(func() { x.command("fsfreeze", "--unfreeze", x.dir(leader)) })
	x.command("fsfreeze", "--freeze", x.dir(leader))
	defer thaw()
	longest, led := x.writeDuringHang(follower)
	ctx, cancel := context.WithTimeout(x.t.Context(), 2*time.Second)
	defer cancel()
	health := "fails"
	if x.ready(ctx, leader) == nil {
		health = "passes"
	}
	thaw()
	outcome := fmt.Sprintf("writes resume after at most %.1f s; %s; its `/readyz` %s; ", longest.Seconds(), led, health)
	for {
		select {
		case _, alive := <-renewals:
			if !alive {
				return "**a renewed lease expires**; " + outcome + x.observe()
			}
		default:
			return outcome + "a renewed lease survives; after the thaw " + x.observe()
		}
	}
}

// writeDuringHang returns the longest time without an acknowledged write, and says when the leadership moved.
func (x *trial) writeDuringHang(follower int) (longest time.Duration, led string) {
	const timeout = 500 * time.Millisecond
	client := x.ledger.clients[follower]
	status := func() (s *clientv3.StatusResponse, err error) {
		ctx, cancel := context.WithTimeout(x.t.Context(), timeout)
		defer cancel()
		return client.Status(ctx, x.clients[follower])
	}
	hung, began := sure(status()).Leader, time.Now()
	last := began
	for ticks := time.Tick(pollPause / 4); time.Since(began) < hangTime; <-ticks {
		ctx, cancel := context.WithTimeout(x.t.Context(), timeout)
		err := x.ledger.put(ctx, follower, "during the hang")
		cancel()
		if longest = max(longest, time.Since(last)); err == nil {
			last = time.Now()
		}
		if s, err := status(); led == "" && err == nil && s.Leader != 0 && s.Leader != hung {
			led = fmt.Sprintf("another member leads after %.1f s", time.Since(began).Seconds())
		}
	}
	if led == "" {
		led = "it keeps leading"
	}
	return longest, led
}
