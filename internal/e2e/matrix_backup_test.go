package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// enableContinuousBackup gives each member an encrypted --backup-url at its next start.
func (w *walk) enableContinuousBackup() {
	if advice := w.awaitFinding(w.other(), "backups"); !strings.Contains(advice, "--backup-url") {
		w.t.Errorf("the doctor does not recommend backups: %s", advice)
	}
	w.archive = values{"TARGET": filepath.Join(w.dir, "archive"), "KEYFILE": filepath.Join(w.dir, "archive.key")}
	w.must("althing backup keygen KEYFILE", w.archive)
	w.archived = w.ledger.snapshot()
	w.verify(w.archived, w.hostsNow()...)
	w.flags = append(w.flags, "--backup-url="+w.archive["TARGET"], "--backup-key-file="+w.archive["KEYFILE"],
		"--backup-flush-interval=1s")
}

// pointInTime restores the backup that has been running since the rolling restart, to the revision before a delete.
func (w *walk) pointInTime() {
	if !w.mode.ArchivesChanges() {
		w.verifyFullBackup()
		return
	}
	before := w.ledger.snapshot()
	var revision int64
	w.ask(w.other(), func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Put(ctx, "deleted by mistake", "precious")
		if err == nil {
			revision = r.Header.Revision
			_, err = c.Delete(ctx, "deleted by mistake")
		}
		return err
	})
	before[etcdAPI]["deleted by mistake"] = "precious"
	point := fmt.Sprint(" TARGET --key-file=KEYFILE --to-revision=", revision)
	w.awaitSuccess("althing backup verify" + point)
	next := w.plan(matrixMembers)
	defer next.shutDown()
	for _, h := range next.members {
		w.must("althing restore"+point+" --name="+h.name+" --data-dir="+h.dir+" --initial-cluster="+
			next.initialCluster()+fmt.Sprint(" --bump-revision=0 --min-revision=", revision+1e9), w.archive)
	}
	next.found()
	next.requireAuth()
	next.verify(before, next.members[0])
}

// verifyFullBackup checks the trial restore of the first full backup. The column "restore" starts a cluster from one.
func (w *walk) verifyFullBackup() {
	var result struct{ Restored struct{ Keys, StoreKeys int } }
	w.check(json.Unmarshal([]byte(w.awaitSuccess("althing backup verify TARGET --key-file=KEYFILE -o json")), &result))
	want := 0
	for _, keys := range w.archived {
		want += len(keys)
	}
	if got := result.Restored; got.Keys+got.StoreKeys < want {
		w.t.Errorf("the full backup has %+v, and %d were acknowledged before it", got, want)
	}
	_, refusal, err := w.try("althing backup verify TARGET --key-file=KEYFILE --to-revision=1", w.archive)
	if err == nil || !strings.Contains(refusal, "only full backups") {
		w.t.Errorf("a restore to a revision: %s", refusal)
	}
}

// awaitSuccess repeats a command on the continuous backup until it succeeds, and returns its output.
func (w *walk) awaitSuccess(command string) (stdout string) {
	eventually(w.t, func(context.Context) (stderr string) {
		var err error
		if stdout, stderr, err = w.try(command, w.archive); err != nil {
			return fmt.Sprintf("%s: %v: %s%s", command, err, stdout, stderr)
		}
		return ""
	})
	return stdout
}
