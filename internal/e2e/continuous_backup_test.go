package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/terminal"
	"althing/internal/testsuite"
	"althing/server/archive/blob"
)

// s3Login is the access key and the secret of every S3 server in these tests.
const s3Login = "althing-test"

// No process of these tests may use the developer's credentials, or ask a metadata service for others.
func init() {
	os.Setenv("AWS_ACCESS_KEY_ID", s3Login)
	os.Setenv("AWS_SECRET_ACCESS_KEY", s3Login)
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	os.Unsetenv("AWS_SESSION_TOKEN")
}

// exits runs a command of althing that must exit with a code, and returns all that it prints. Unless result is nil, it
// asks for JSON and decodes it.
func exits(t *testing.T, code int, result any, args ...string) string {
	t.Helper()
	if result != nil {
		args = append(slices.Clip(args), "-o", "json")
	}
	cmd := exec.CommandContext(minutes(t), sure(binary()), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		t.Fatalf("althing %s: %v, want exit code %d\n%s%s", strings.Join(args, " "), errorText(err), code, out, &stderr)
	}
	if result != nil {
		if err := json.Unmarshal(out, result); err != nil {
			t.Fatalf("althing %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	return string(out) + stderr.String()
}

// A backupTarget is the location of a continuous backup, with its key file.
type backupTarget struct {
	t        *testing.T
	url, key string
}

func newEncryptedTarget(t *testing.T, url string) *backupTarget {
	b := &backupTarget{t, url, filepath.Join(t.TempDir(), "backup.key")}
	exits(t, 0, nil, "backup", "keygen", b.key)
	return b
}

func (b *backupTarget) serveFlags() []string {
	return []string{"--backup-url=" + b.url, "--backup-key-file=" + b.key}
}

// A backupReport is the output of "althing backup list" and "althing backup verify".
type backupReport struct {
	Generations []struct {
		KeyID    string
		Spans    []struct{ Last struct{ Revision int64 } }
		Problems []string
	}
	Restored struct{ Revision, Keys int64 }
	OK       bool
}

// awaitRevision waits until the backup reaches a revision.
func (b *backupTarget) awaitRevision(revision int64) {
	b.t.Helper()
	await(b.t, fmt.Sprint("the backup reaches revision ", revision), func() bool {
		var r backupReport
		// The command fails until there is a base backup.
		out, _ := exec.CommandContext(minutes(b.t), sure(binary()), "backup", "list", b.url, "-o", "json").Output()
		if json.Unmarshal(out, &r) != nil || len(r.Generations) == 0 {
			return false
		}
		spans := r.Generations[len(r.Generations)-1].Spans
		return len(spans) > 0 && spans[len(spans)-1].Last.Revision >= revision
	})
}

// A restoredMember is the output of "althing restore".
type restoredMember struct {
	ClusterID    uint64
	FileRevision int64 // of the restored point
	Revision     int64 // at which the new cluster begins
	SameFlags    []string
}

// restore restores the first member to a point, the others with the flags that it prints, and starts them all.
func (b *backupTarget) restore(c *cluster, point ...string) (first restoredMember) {
	b.t.Helper()
	for i, serve := range c.args {
		args := []string{"restore", b.url, "--key-file", b.key}
		for _, name := range []string{"--name", "--data-dir", "--initial-cluster"} {
			args = append(args, name, serve[slices.Index(serve, name)+1])
		}
		var m restoredMember
		if exits(b.t, 0, &m, append(args, point...)...); i == 0 {
			first, point = m, m.SameFlags
		}
		if m.ClusterID != first.ClusterID || m.Revision != first.Revision || m.FileRevision != first.FileRevision {
			b.t.Fatalf("m%d is restored as %+v, but m0 as %+v", i, m, first)
		}
	}
	for i := range c.args {
		c.start(i)
	}
	return first
}

// reveals reports whether an object in a folder of the target has a text, as it is or compressed.
func (b *backupTarget) reveals(folder, text string) (found bool) {
	b.t.Helper()
	store := sure(blob.Open(b.url))
	err := store.List(b.t.Context(), folder, "", func(e blob.Entry) bool {
		name := path.Join(folder, e.Name)
		if e.Size == 0 {
			found = b.reveals(name, text)
			return !found
		}
		r := sure(store.Get(b.t.Context(), name))
		defer r.Close()
		found = containsUnpacked(sure(io.ReadAll(r)), []byte(text))
		return !found
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return found
}

// containsUnpacked searches data, and every Zstandard frame in them.
func containsUnpacked(data, text []byte) bool {
	const magic = "\x28\xb5\x2f\xfd"
	decoder := sure(zstd.NewReader(nil))
	defer decoder.Close()
	found := bytes.Contains(data, text)
	for at := bytes.Index(data, []byte(magic)); at >= 0 && !found; at = bytes.Index(data, []byte(magic)) {
		plain, _ := decoder.DecodeAll(data[at:], nil) // What follows the frame is an error.
		found, data = bytes.Contains(plain, text), data[at+1:]
	}
	return found
}

// loseDisks kills all members, and deletes their data.
func (c *cluster) loseDisks() {
	c.t.Helper()
	for _, m := range c.members {
		_ = m.cmd.Process.Kill() // All at once, so that no member takes over.
	}
	for i, m := range c.members {
		m.kill()
		if err := os.RemoveAll(c.dir(i)); err != nil {
			c.t.Fatal(err)
		}
	}
}

func currentRevision(t *testing.T, cl *clientv3.Client) int64 {
	return sure(cl.Get(minutes(t), "any")).Header.Revision
}

// TestRestoreAfterLossOfAllDisks: the latest point has every acknowledged write up to its revision, and no later one.
func TestRestoreAfterLossOfAllDisks(t *testing.T) {
	t.Parallel()
	t.Run("one group", func(t *testing.T) { restoreUnderLoad(t) })
	t.Run("ranges", func(t *testing.T) {
		testsuite.Long(t)
		restoreUnderLoad(t, "--ranges=4")
	})
}

func restoreUnderLoad(t *testing.T, flags ...string) {
	const promisedLoss = 5 * time.Second
	target := newEncryptedTarget(t, t.TempDir())
	c := newCluster(t, 3, append(target.serveFlags(), flags...)...)
	cl, ledger := c.client(), newPutLedger(c)
	c.leader(cl)
	stop := ledger.writeTimes(testsuite.Size(1, 4))
	defer stop()
	ledger.awaitMore(t, 50)
	covered := currentRevision(t, cl)
	target.awaitRevision(covered)
	ledger.awaitMore(t, testsuite.Size(50, 10_000))
	killed := time.Now()
	c.loseDisks()
	stop()

	restored := target.restore(c)
	if restored.FileRevision < covered {
		t.Fatalf("restored revision %d, but the backup had reached %d", restored.FileRevision, covered)
	}
	ctx := minutes(t)
	var lost int
	var loss time.Duration
	present := keysOf(sure(cl.Get(ctx, "", clientv3.WithFromKey(), clientv3.WithKeysOnly())))
	for key, put := range ledger.acknowledged {
		if put.revision >= restored.Revision {
			t.Fatalf("the new cluster begins at %d, but the old one had reached %d", restored.Revision, put.revision)
		}
		if put.revision <= restored.FileRevision {
			continue
		}
		if _, found := slices.BinarySearch(present, key); found {
			t.Fatalf("%s of revision %d is in the restore of revision %d", key, put.revision, restored.FileRevision)
		}
		lost, loss = lost+1, max(loss, killed.Sub(sure(time.Parse(time.RFC3339Nano, put.value))))
		delete(ledger.acknowledged, key)
	}
	for i := range c.members {
		if err := ledger.verify(ctx, i); err != nil {
			t.Error(err)
		}
	}
	target.awaitRevision(restored.Revision) // The new cluster backs itself up, even before its first write.
	t.Logf("restored %d acknowledged writes, and lost %d of the last %.2f s", len(ledger.acknowledged), lost,
		loss.Seconds())
	if loss > promisedLoss && !testing.Short() { // A short run shares the machine with other tests.
		t.Errorf("the writes of %v are lost, want at most %v", loss, promisedLoss)
	}
}

// writeTimes runs some writers for each member until the result is called. A value is the time at which it was sent.
func (l *putLedger) writeTimes(perMember int) (stop func()) {
	ctx, cancel := context.WithCancel(l.clients[0].Ctx())
	var writers sync.WaitGroup
	for i := range perMember * len(l.clients) {
		writers.Go(func() {
			for ticks := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-ticks {
				_ = l.put(ctx, i%len(l.clients), time.Now().Format(time.RFC3339Nano)) // It fails during an outage.
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

// awaitMore waits until n more writes are acknowledged.
func (l *putLedger) awaitMore(t *testing.T, n int) {
	t.Helper()
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.acknowledged)
	}
	n += count()
	await(t, "more writes are acknowledged", func() bool { return count() >= n })
}

// TestBackupCommands checks what scripts rely on: the exit codes and the JSON of keygen, list and verify.
func TestBackupCommands(t *testing.T) {
	t.Parallel()
	target := newEncryptedTarget(t, t.TempDir())
	key := sure(os.ReadFile(target.key))
	exits(t, terminal.ExitUsage, nil, "backup", "keygen", target.key)
	if !bytes.Equal(sure(os.ReadFile(target.key)), key) || sure(os.Stat(target.key)).Mode().Perm() != 0o600 {
		t.Error("the key file was replaced, or others may read it")
	}
	list, verify := []string{"backup", "list", target.url}, []string{"backup", "verify", target.url}
	exits(t, terminal.ExitUsage, nil, list...)

	c := newCluster(t, 1, append(target.serveFlags(), "--backup-flush-interval=200ms")...)
	cl := c.client()
	c.leader(cl)
	var revision int64
	for i := range 4 { // The first may be in the base backup, and each of the others is in a segment of its own.
		revision = sure(cl.Put(minutes(t), fmt.Sprint(i), "confidential")).Header.Revision
		target.awaitRevision(revision)
	}
	c.loseDisks()
	if target.reveals("", "confidential") {
		t.Error("a value is readable without the key")
	}
	var r backupReport
	if exits(t, 0, &r, list...); len(r.Generations) != 1 || r.Generations[0].KeyID == "" {
		t.Errorf("list: %+v", r)
	}
	exits(t, terminal.ExitUsage, nil, verify...)
	exits(t, terminal.ExitUsage, nil, append(verify, "--key-file", newEncryptedTarget(t, "").key)...)
	verify = append(verify, "--key-file", target.key)
	if exits(t, 0, &r, verify...); !r.OK || r.Restored.Revision != revision || r.Restored.Keys != 4 {
		t.Errorf("verify: %+v, want 4 keys at revision %d", r, revision)
	}

	segments := sure(filepath.Glob(filepath.Join(target.url, "*", "log", "*.segment")))
	segment := segments[len(segments)-2]
	data := sure(os.ReadFile(segment))
	data[len(data)/2] ^= 1
	if err := os.WriteFile(segment, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if exits(t, terminal.ExitBad, &r, verify...); r.OK || len(r.Generations[0].Problems) == 0 {
		t.Errorf("verify with a damaged segment: %+v", r)
	}
	if err := os.Remove(segment); err != nil {
		t.Fatal(err)
	}
	r = backupReport{}
	if exits(t, terminal.ExitBad, &r, list...); len(r.Generations[0].Problems) == 0 {
		t.Errorf("list with a missing segment: %+v", r)
	}
	out := exits(t, terminal.ExitBad, nil, "restore", target.url, "--key-file", target.key, "--data-dir", c.dir(0))
	if !strings.Contains(out, "last restorable point") {
		t.Errorf("restore with a missing segment:\n%s", out)
	}
}
