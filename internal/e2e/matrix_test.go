package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/protocol"
	"althing/server/capability"
	"althing/server/mode/sharded/admin"
)

var matrixModes = flag.String("matrix", "", "modes for TestMatrix: main, all, or names separated by commas")

// mainModes has one mode for each way in which a member is put together.
var mainModes = []string{"nakamoto-open", "raft", "ranges", "pbft", "dynamo", "pnyx"}

// matrixMembers is more than the three replicas of a range or of a Dynamo key.
const matrixMembers = 5

// TestMatrix walks the capability matrix. For each mode it runs every procedure on one cluster with TLS and
// authentication, under a writer, and then checks every acknowledged write. It takes the commands from what the
// members and the doctor recommend. A procedure that the matrix rules out must be refused, with advice that works.
func TestMatrix(t *testing.T) {
	names := strings.Split(*matrixModes, ",")
	switch *matrixModes {
	case "":
		t.Skip("run by make matrix")
	case "main":
		names = mainModes
	case "all":
		names = nil
		for _, m := range capability.Modes {
			names = append(names, m.Name)
		}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newWalk(t, modeNamed(t, name)).run()
		})
	}
}

func modeNamed(t *testing.T, name string) capability.Mode {
	i := slices.IndexFunc(capability.Modes, func(m capability.Mode) bool { return m.Name == name })
	if i < 0 {
		t.Fatalf("there is no mode %q", name)
	}
	return capability.Modes[i]
}

// A walk takes one cluster through a row of the matrix.
type walk struct {
	*deployment
	ledger    *writeLedger
	lossy     bool  // The protocol may lose acknowledged writes when a member fails.
	smallDisk *host // nil if the test may not mount one

	backup       string
	backedUp     acknowledged
	archive      values       // the TARGET and the KEYFILE of the continuous backup
	archived     acknowledged // before it began
	refusals     []string     // that recommend a new cluster
	lastRevision int64
	miner        *host // that has joined an open network
}

func newWalk(t *testing.T, mode capability.Mode) *walk {
	p, _ := protocol.Find(mode.Protocol)
	w := &walk{deployment: newSite(t, mode).plan(matrixMembers), lossy: p.Facts.Loses && !p.Facts.Seals}
	w.backup, w.currentOnly = filepath.Join(w.dir, "backup.db"), true
	if os.Geteuid() == 0 {
		w.smallDisk = w.members[0]
		smallDisk(t, w.smallDisk.dir, "256m")
	}
	if p.Facts.Seals { // Each label takes several blocks, which the rolling restart would wait for in turn.
		for i, h := range w.members {
			h.zone = w.zoneOf(i)
		}
	}
	w.openNetwork()
	w.found()
	w.enableAuth()
	w.ledger = newWriteLedger(w.deployment, "")
	return w
}

func (w *walk) run() {
	w.ledger.awaitWrites()
	steps := []struct {
		capability.Procedure
		do func()
	}{
		{capability.FullDisk, w.fullDisk}, {capability.Add, w.add}, {capability.Remove, w.remove},
		{capability.Move, w.move}, {capability.RollingRestart, w.rollingRestart},
		{capability.ZoneLoss, w.zoneLoss}, {capability.Backup, w.backUp},
		{capability.StoreRepair, w.storeRepair}, {capability.Replace, w.replace},
		{capability.PointInTime, w.pointInTime},
		{capability.ForceNewCluster, w.forceNewCluster}, {capability.Restore, w.restore},
	}
	if len(steps) != int(capability.Procedures) {
		w.t.Fatal("a procedure has no step")
	}
	for _, step := range steps {
		began := time.Now()
		if open := w.openStep(step.Procedure); open != nil {
			step.do = open
		}
		step.do()
		w.t.Logf("%s: %v", step.Procedure, time.Since(began).Round(100*time.Millisecond))
	}
	w.requireFollowed()
}

// settled checks that the cluster has the expected members, takes writes, and has lost none.
func (w *walk) settled() {
	w.t.Helper()
	w.memberIDs()
	w.ledger.awaitWrites()
	members := w.hostsNow()
	w.verify(w.ledger.snapshot(), members[0], members[len(members)-1])
}

// interrupt stops a member in some way. A protocol that admits losing writes in flight has none meanwhile.
func (w *walk) interrupt(stop func()) {
	if w.lossy {
		w.ledger.stop()
		defer w.ledger.start()
		w.verify(w.ledger.snapshot(), w.hostsNow()...)
	}
	stop()
}

// change runs a membership command as the matrix says, and reports whether the mode supports it.
func (w *walk) change(p capability.Procedure, command string, h *host) bool {
	direct := command + " --endpoints=" + w.other(h).clientURL()
	switch w.mode.Cells[p] {
	case capability.No:
		w.refusals = append(w.refusals, w.refused(direct))
		return false
	case capability.Signed:
		w.follow(w.refused(direct)+" `"+command+" --endpoints=http://PROXY`", h)
	case capability.Approved:
		w.follow(w.refused(direct), h)
	default:
		w.must(direct, nil)
	}
	return true
}

// fullDisk leaves a member less space than its reserve. Writes go on, and the member recovers by itself.
func (w *walk) fullDisk() {
	h := w.smallDisk
	if h == nil {
		w.t.Log("full disk: not tested, because only root may mount a small disk")
		return
	}
	other := fill(w.t, h.dir, 16<<20)
	w.awaitFinding(w.other(h), "disk-full")
	w.ledger.awaitWrites()
	w.check(os.Remove(other))
	w.awaitReady(h)
	w.settled()
}

// add starts a member first, and follows the advice in its log.
func (w *walk) add() {
	h := w.newHost("added")
	if !w.mode.Supports(capability.Add) {
		w.change(capability.Add, "etcdctl member add added --peer-urls="+h.peerURL(), h)
		return
	}
	w.join(h)
	w.diagnose(h)
	w.settled()
}

func (w *walk) join(h *host) {
	w.newKey(h)
	h.bootstrap = []string{"--join=" + w.other().clientURL()}
	w.serve(h)
	h.await("waiting until this member is added")
	w.follow(h.out.text(), h)
	w.swap(nil, h)
	w.awaitReady(h)
	switch w.mode.Name {
	case "dynamo":
		w.must("althing ring --wait "+h.clientURL(), nil)
	case "ranges", "ranges-clock":
		w.must("althing ranges --wait --endpoints="+h.clientURL(), nil)
	}
}

// remove removes the leader, which then exits.
func (w *walk) remove() {
	h := w.leader()
	if w.change(capability.Remove, "althing member remove "+h.name, h) {
		w.swap(h, nil)
		w.awaitExit(h)
		w.settled()
	}
}

// move gives a member another address and directory.
func (w *walk) move() {
	old := w.leader()
	if old == w.smallDisk { // A mount point cannot be renamed.
		old = w.other(old)
	}
	h := w.newHost(old.name)
	h.key = old.key
	if !w.change(capability.Move, fmt.Sprintf("etcdctl member update %x --peer-urls=%s", w.memberIDs()[old.name],
		h.peerURL()), old) {
		return
	}
	w.interrupt(func() { old.stop() })
	w.check(os.Remove(h.dir))
	w.check(os.Rename(old.dir, h.dir))
	w.serve(h)
	w.swap(old, h)
	w.awaitReady(h)
	w.settled()
}

// rollingRestart also gives the members their zones and a continuous backup, so the steps before it run without them,
// and the others with.
func (w *walk) rollingRestart() {
	w.enableContinuousBackup()
	for i, h := range w.hostsNow() {
		h.zone = w.zoneOf(i)
		w.interrupt(func() {
			if code := h.stop(); code != 0 {
				w.t.Fatalf("%s exited with %d", h.name, code)
			}
		})
		w.serve(h)
		w.awaitReady(h)
	}
	w.settled()
}

// backUp saves what restore reads.
func (w *walk) backUp() {
	w.backedUp = w.ledger.snapshot()
	at := w.other()
	w.verify(w.backedUp, at) // A backup is as new as its member.
	w.must("etcdctl snapshot save BACKUP --endpoints="+at.clientURL(), values{"BACKUP": w.backup})
	w.must("althing snapshot status BACKUP", values{"BACKUP": w.backup})
}

// storeRepair deletes the store of the leader, which gets it back without an operator.
func (w *walk) storeRepair() {
	h := w.leader()
	w.interrupt(h.kill)
	w.check(os.RemoveAll(filepath.Join(h.dir, "kv")))
	w.serve(h)
	w.awaitReady(h)
	h.await("was rebuilt from")
	w.verify(w.ledger.snapshot(), h)
	w.settled()
}

// replace loses two disks, one after the other. It follows the doctor for one, and for the other the last line
// of the member that was started with an empty directory.
func (w *walk) replace() {
	first := w.leader()
	w.interrupt(first.kill)
	w.ledger.awaitWrites()
	advice := w.awaitFinding(w.other(first), "member-down")
	if w.mode.Supports(capability.Replace) {
		w.replaceAsAdvised(first, advice)
	} else {
		w.refusals = append(w.refusals, advice,
			w.refused("althing member replace "+first.name+" --endpoints="+w.other(first).clientURL()))
		w.serve(first)
		w.awaitReady(first)
	}
	second := w.founder(first)
	w.interrupt(second.kill)
	w.wipe(second, "signing.key")
	w.serve(second)
	if advice = w.awaitExit(second); w.mode.Supports(capability.Replace) {
		w.replaceAsAdvised(second, advice)
		return
	}
	w.swap(second, nil)
	w.ledger.awaitWrites()
	w.ledger.stop()
	next := w.followToNewCluster(advice, filepath.Join(w.dir, "refound.db"))
	next.verify(w.ledger.snapshot(), next.members[0], next.members[matrixMembers-1])
	next.shutDown()
	for _, refusal := range w.refusals {
		if got, want := kinds(w.recommended(refusal)), kinds(w.recommended(advice)); !slices.Equal(got, want) {
			w.t.Errorf("a refusal recommends %q, and the walk ran %q: %s", got, want, refusal)
		}
	}
	w.ledger.start()
}

func kinds(commands []string) (all []string) {
	for _, command := range commands {
		all = append(all, subcommand.FindString(command))
	}
	return all
}

// founder returns a member that still has the flags with which the cluster was founded.
func (w *walk) founder(except *host) *host {
	for _, h := range w.hostsNow() {
		if h != except && len(h.bootstrap) == 1 && strings.HasPrefix(h.bootstrap[0], "--initial-cluster=") {
			return h
		}
	}
	w.t.Fatal("no founder is left")
	return nil
}

// wipe empties a member's directory, except for one file.
func (w *walk) wipe(h *host, except string) {
	entries, err := os.ReadDir(h.dir)
	w.check(err)
	for _, e := range entries {
		if e.Name() != except {
			w.check(os.RemoveAll(filepath.Join(h.dir, e.Name())))
		}
	}
}

func (w *walk) replaceAsAdvised(h *host, advice string) {
	w.wipe(h, "")
	h.memberKeys = ""
	printed := strings.Fields(strings.ReplaceAll(w.follow(advice, h), "\\\n", " "))
	if !slices.Contains(printed, "--zone="+h.zone) {
		w.t.Errorf("the command for the new member lacks its zone: %q", printed)
	}
	w.launch(h, slices.Concat(printed[1:], w.localFlags(h)))
	h.bootstrap = nil
	w.awaitReady(h)
	w.settled()
}

// forceNewCluster loses all members but one, and follows the doctor.
func (w *walk) forceNewCluster() {
	w.ledger.stop()
	last, all := w.other(), w.ledger.snapshot()
	w.verify(all, last)
	missing := w.rangesNotOn(last)
	w.ask(last, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Put(ctx, "last", "write")
		if err == nil {
			w.lastRevision = r.Header.Revision
		}
		return err
	})
	for _, h := range w.hostsNow() {
		if h != last {
			h.kill()
			w.swap(h, nil)
		}
	}
	w.disconnect()
	advice := w.awaitFinding(last, "majority-lost")
	if supported := w.mode.Supports(capability.ForceNewCluster); supported != strings.Contains(advice, "--force-new") {
		w.t.Fatalf("--force-new-cluster is supported: %v, but the doctor says: %s", supported, advice)
	} else if !supported {
		w.restoreAsAdvised(advice)
		last.kill()
		w.serve(last, "--force-new-cluster")
		if refusal := w.awaitExit(last); !slices.Equal(kinds(w.recommended(refusal)), kinds(w.recommended(advice))) {
			w.t.Errorf("the doctor says: %s\nbut the member says: %s", advice, refusal)
		}
		return
	}
	last.kill()
	w.serve(last, "--force-new-cluster")
	if len(missing) > 0 {
		w.serve(last, "--force-new-cluster", discardFlag(w.t, w.awaitExit(last)))
		all[etcdAPI] = maps.Clone(all[etcdAPI])
		maps.DeleteFunc(all[etcdAPI], func(key, _ string) bool { return inRanges(missing, key) })
	}
	w.awaitReady(last)
	if w.mode.Cells[capability.ForceNewCluster] == capability.Partial {
		all = acknowledged{etcdAPI: all[etcdAPI]}
	}
	w.ledger = newWriteLedger(w.deployment, "after-")
	w.join(w.newHost("regrown"))
	w.settled()
	w.verify(all, w.hostsNow()...)
	w.ledger.stop()
	w.shutDown()
}

// rangesNotOn returns the ranges of which a member has no replica, once none is moving.
func (w *walk) rangesNotOn(h *host) []admin.Range {
	if w.mode.Cells[capability.ForceNewCluster] != capability.Ranged {
		return nil
	}
	var l admin.Listing
	w.check(json.Unmarshal([]byte(w.must("althing ranges --wait -o json --endpoints="+h.clientURL(), nil)), &l))
	return rangesNotOn(&l, h.name)
}

// restore creates a cluster from the backup, unless the loss of the quorum has led to that already.
func (w *walk) restore() {
	if w.mode.Supports(capability.ForceNewCluster) || w.mode.Protocol == "pnyx" {
		w.restoreAsAdvised(w.mode.LostAll())
	}
}

func (w *walk) restoreAsAdvised(advice string) {
	next := w.followToNewCluster(advice, w.backup)
	defer next.shutDown()
	next.verify(w.backedUp, next.members[0], next.members[matrixMembers-1])
	next.ask(next.members[0], func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Put(ctx, "first", "write")
		if err == nil && r.Header.Revision <= w.lastRevision {
			w.t.Errorf("revision %d follows %d of the old cluster", r.Header.Revision, w.lastRevision)
		}
		return err
	})
	ledger := newWriteLedger(next, "restored-")
	ledger.awaitWrites()
	ledger.stop()
	next.verify(ledger.snapshot(), next.members[0])
}
