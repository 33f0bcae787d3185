package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/capability"
)

// openNetwork gives --open to this deployment alone, because the clusters that are restored from it are closed.
func (d *deployment) openNetwork() {
	if d.mode.IsOpen() {
		d.flags, d.site.mode.Flags = append(d.flags, d.mode.Flags...), nil
	}
}

// openStep returns what takes the place of a step in an open network, or nil. Authentication is enabled, so the writer
// stays with the founders.
func (w *walk) openStep(p capability.Procedure) func() {
	if !w.mode.IsOpen() {
		return nil
	}
	return map[capability.Procedure]func(){capability.Add: w.addMiner, capability.Remove: w.removeMiner,
		capability.Move: w.moveMiner, capability.Replace: w.replaceFounder,
		capability.ForceNewCluster: w.loseAllPeers}[p]
}

// joinAsAdvised starts an unregistered miner with the command in some advice.
func (w *walk) joinAsAdvised(h *host, advice string) {
	w.t.Helper()
	commands := w.recommended(advice)
	i := slices.IndexFunc(commands, func(c string) bool { return strings.HasPrefix(c, "althing serve ") })
	if i < 0 {
		w.t.Fatalf("no command joins: %s", advice)
	}
	command := w.complete(commands[i], values{"NAME": h.name, "DIR": h.dir, "URL": w.other(h).clientURL()})
	h.unregistered = true
	w.launch(h, slices.Concat(strings.Fields(command)[1:], w.localFlags(h),
		[]string{"--listen-peer-urls=" + h.peerURL(), "--listen-client-urls=" + h.clientURL()}))
	w.awaitReady(h)
	w.advised["althing serve"] = true
}

// addMiner follows the refusal of member add. The miner serves reads, and sends writes and administration elsewhere.
func (w *walk) addMiner() {
	h := w.newHost("added")
	w.joinAsAdvised(h, w.refused("etcdctl member add added --peer-urls="+h.peerURL()+" --endpoints="+
		w.other().clientURL()))
	w.verify(w.ledger.snapshot(), h)
	for _, request := range []func(context.Context, *clientv3.Client) error{
		func(ctx context.Context, c *clientv3.Client) error { _, err := c.Put(ctx, "k", "v"); return err },
		func(ctx context.Context, c *clientv3.Client) error { _, err := c.RoleAdd(ctx, "role"); return err },
	} {
		w.ask(h, func(ctx context.Context, c *clientv3.Client) error {
			if err := request(ctx, c); err == nil || !strings.Contains(err.Error(), "founder") {
				return fmt.Errorf("want a refusal that names the founders, got %w", err)
			}
			return nil
		})
	}
	w.miner = h
}

// removeMiner checks only the refusal, because moveMiner stops the miner.
func (w *walk) removeMiner() {
	h := w.other()
	if advice := w.refused("althing member remove " + h.name + " --endpoints=" + w.other(h).clientURL()); !strings.
		Contains(advice, "leaves by stopping") {
		w.t.Errorf("the removal of a founder is refused with: %s", advice)
	}
}

// moveMiner restarts the miner at another address without --join, and then lets it leave.
func (w *walk) moveMiner() {
	old, h := w.miner, w.newHost(w.miner.name)
	old.kill()
	w.check(os.Remove(h.dir))
	w.check(os.Rename(old.dir, h.dir))
	h.unregistered = true
	w.serve(h)
	w.awaitReady(h)
	if code := h.stop(); code != 0 {
		w.t.Fatalf("%s exited with %d", h.name, code)
	}
	w.settled()
}

// replaceFounder loses a founder's disk, and tries both ways in the doctor's advice: without its key, and with it.
func (w *walk) replaceFounder() {
	h := w.other(w.smallDisk)
	h.kill()
	advice := w.awaitFinding(w.other(h), "member-down")
	keyless := w.newHost(h.name)
	w.joinAsAdvised(keyless, advice)
	keyless.kill()
	w.wipe(h, "signing.key")
	w.serve(h)
	w.awaitReady(h)
	w.ask(h, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "signed", "by a founder again")
		return err
	})
	w.verify(w.ledger.snapshot(), h)
}

// loseAllPeers leaves one miner, and follows the doctor: first to a second miner, and then to a restored cluster.
func (w *walk) loseAllPeers() {
	w.ledger.stop()
	last, all := w.other(), w.ledger.snapshot()
	w.verify(all, last)
	for _, h := range w.hostsNow() {
		if h != last {
			h.kill()
			w.swap(h, nil)
		}
	}
	w.disconnect()
	advice := w.awaitFinding(last, "no-peers")
	second := w.newHost("second")
	w.joinAsAdvised(second, advice)
	w.verify(all, second)
	second.kill()
	last.kill()
	w.serve(last, "--force-new-cluster")
	if refusal := w.awaitExit(last); !slices.Contains(kinds(w.recommended(refusal)), "althing restore") {
		w.t.Errorf("--force-new-cluster is refused with: %s", refusal)
	}
	_, restore, _ := strings.Cut(advice, "If no miner has the chain")
	w.restoreAsAdvised(restore)
}
