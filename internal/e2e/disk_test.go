package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

// smallDisk mounts a disk of its own at dir, which goes with the test.
func smallDisk(t *testing.T, dir, size string) {
	t.Helper()
	err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size)
	if errors.Is(err, unix.EPERM) {
		t.Skip("only root may mount the small disk that this test needs")
	}
	if err != nil {
		t.Fatalf("mount a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
}

// fill has another program's file take all of a disk but for some bytes, and returns its name.
func fill(t *testing.T, dir string, but int64) string {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "other"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	chunk := bytes.Repeat([]byte{1}, 64<<10)
	for {
		var s unix.Statfs_t
		if err := unix.Statfs(dir, &s); err != nil {
			t.Fatal(err)
		}
		if int64(s.Bavail)*s.Bsize <= but {
			return f.Name()
		}
		if _, err := f.Write(chunk); errors.Is(err, unix.ENOSPC) {
			return f.Name()
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

// eventually calls f until it returns "", which says what is not yet as it should.
func eventually(t *testing.T, f func(ctx context.Context) (wrong string)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	wrong := ""
	for ctx.Err() == nil {
		once, cancel := context.WithTimeout(ctx, 10*time.Second)
		now := f(once)
		cancel()
		if now == "" {
			return
		}
		if wrong == "" || ctx.Err() == nil { // The last attempt may fail only for lack of time.
			wrong = now
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	t.Fatal(wrong)
}

// noise returns a value that takes the room that it has.
func noise(size int) string {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}

// puts waits until a put ends with want.
func puts(t *testing.T, cl *clientv3.Client, value string, want error) {
	t.Helper()
	eventually(t, func(ctx context.Context) string {
		_, err := cl.Put(ctx, "k", value)
		if err == want || want != nil && errors.Is(err, want) {
			return ""
		}
		return "a put ends with " + errorText(err) + ", not " + errorText(want)
	})
}

func errorText(err error) string {
	if err == nil {
		return "no error"
	}
	return err.Error()
}

// healthy waits until /health says what it should, and returns the answer.
func healthy(t *testing.T, metrics, want string) (answer string) {
	t.Helper()
	eventually(t, func(ctx context.Context) string {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, metrics+"/health", nil)
		if err != nil {
			return err.Error()
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		b, err := io.ReadAll(response.Body)
		if answer = string(b); err != nil || !strings.Contains(answer, `"health":"`+want+`"`) {
			return answer + errorText(err)
		}
		return ""
	})
	return answer
}

// readsOn checks that reads are answered on a full disk.
func readsOn(t *testing.T, cl *clientv3.Client, want string) {
	t.Helper()
	eventually(t, func(ctx context.Context) string {
		r, err := cl.Get(ctx, "k")
		if err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != want {
			return "a read ends with " + errorText(err)
		}
		return ""
	})
}

// quiet checks that a program has not said the same by the hundred, nor shown a stack.
func quiet(t *testing.T, p *program, most int) {
	t.Helper()
	text := p.out.text()
	if n := strings.Count(text, "\n"); n > most {
		t.Errorf("%d lines of log", n)
	}
	if strings.Contains(text, "goroutine") || strings.Contains(text, "panic") {
		t.Errorf("a stack in the log:\n%s", text)
	}
}

// TestBackupOnNearlyFullDisk: a member that is near its reserve gives a snapshot, as long as 32 MiB stay free.
func TestBackupOnNearlyFullDisk(t *testing.T) {
	c := planCluster(t, 1)
	smallDisk(t, c.dir(0), "96m") // The member needs 8 MiB free, and a backup 32 MiB.
	c.start(0)
	cl := c.client()
	puts(t, cl, "old", nil)
	snapshot := func() error {
		r, err := cl.Snapshot(t.Context())
		if err == nil {
			_, err = io.Copy(io.Discard, r)
			r.Close()
		}
		return err
	}
	fill(t, c.dir(0), 36<<20)
	if err := snapshot(); err != nil {
		t.Fatal(err)
	}
	puts(t, cl, "new", nil)
}

// TestFullDisk: writes are refused before the disk is full, reads go on also when it is, and all
// is well again when there is room.
func TestFullDisk(t *testing.T) {
	c := planCluster(t, 1)
	dir := c.dir(0)
	smallDisk(t, dir, "96m")
	c.start(0)
	cl := c.client()
	puts(t, cl, "old", nil)

	other := fill(t, dir, 4<<20)
	puts(t, cl, "old", rpctypes.ErrNoSpace)
	readsOn(t, cl, "old")
	if a := healthy(t, c.metrics(0), "false"); !strings.Contains(a, "ALARM NOSPACE") || !strings.Contains(a, dir) {
		t.Errorf("/health says %s", a)
	}
	if r, err := cl.AlarmList(t.Context()); err != nil || len(r.Alarms) != 1 {
		t.Errorf("alarms: %v, %v", r, err)
	}
	fill(t, dir, 0)
	readsOn(t, cl, "old")
	if _, err := cl.Delete(t.Context(), "none"); err != nil {
		t.Errorf("a deletion on a full disk: %v", err)
	}
	if err := os.Remove(other); err != nil {
		t.Fatal(err)
	}
	puts(t, cl, "new", nil)
	healthy(t, c.metrics(0), "true")

	large := noise(512 << 10) // until the member itself has filled the disk
	puts(t, cl, large, rpctypes.ErrNoSpace)
	readsOn(t, cl, large)
	r, err := cl.Get(t.Context(), "k")
	if err == nil {
		_, err = cl.Compact(t.Context(), r.Header.Revision)
	}
	if err != nil {
		t.Fatalf("a compaction on a full disk: %v", err)
	}
	bounded, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := cl.Defragment(bounded, cl.Endpoints()[0]); err != nil {
		t.Errorf("space is reclaimed on a full disk: %v", err)
	}
	puts(t, cl, "after", nil) // nobody else made room
	quiet(t, c.members[0], 60)
}

// TestStartOnFullDisk: one line names the directory, and the member starts when there is room.
func TestStartOnFullDisk(t *testing.T) {
	c := planCluster(t, 1)
	dir := c.dir(0)
	smallDisk(t, dir, "96m")
	c.start(0)
	cl := c.client()
	puts(t, cl, "old", nil)
	if code := c.members[0].stop(); code != 0 {
		t.Errorf("it stops with %d", code)
	}
	other := fill(t, dir, 0)
	c.start(0)
	<-c.members[0].done
	text := c.members[0].out.text()
	if code := c.members[0].cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(text, "no space left") ||
		!strings.Contains(text, dir) || strings.Count(text, "\n") > 1 {
		t.Errorf("a start on a full disk ends with %d and says\n%s", code, text)
	}
	if err := os.Remove(other); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	readsOn(t, cl, "old")
}

// ends waits until a program ends because of its directory, and checks that it says so in lines
// that hold all the words, without a stack.
func ends(t *testing.T, p *program, words ...string) {
	t.Helper()
	select {
	case <-p.done:
	case <-time.After(time.Minute):
		t.Fatal("it goes on")
	}
	if code := p.cmd.ProcessState.ExitCode(); code != 1 {
		t.Errorf("it ends with %d", code)
	}
	lines := strings.Split(strings.TrimSpace(p.out.text()), "\n")
	for _, w := range words {
		if last := lines[len(lines)-1]; !strings.Contains(last, w) {
			t.Errorf("the last line lacks %q: %s", w, last)
		}
	}
	quiet(t, p, 30)
}

// TestDirectoryInUse: who starts a second member with a directory is told what is wrong.
func TestDirectoryInUse(t *testing.T) {
	c := newCluster(t, 1)
	c.members[0].await("serving clients")
	second := planCluster(t, 1, "--data-dir", c.dir(0))
	second.start(0)
	ends(t, second.members[0], c.dir(0), "in use by another process")
}

// TestDeletedDirectory: a member whose directory is deleted ends, and does not acknowledge writes
// that go with it.
func TestDeletedDirectory(t *testing.T) {
	c := newCluster(t, 1)
	puts(t, c.client(), "v", nil)
	if err := os.RemoveAll(c.dir(0)); err != nil && !errors.Is(err, unix.ENOTEMPTY) {
		t.Fatal(err)
	}
	ends(t, c.members[0], c.dir(0), "deleted", "althing restore")
}

// TestDamagedFiles: a flipped bit in a file of the store ends a single member with a line that names the directory and
// the way out. For the WAL, see TestLostEntryOfSingleMember and TestDamagedLogAfterShutdown.
func TestDamagedFiles(t *testing.T) {
	for _, kind := range []string{"kv/*/*.sst", "kv/*/MANIFEST-*"} {
		t.Run(kind, func(t *testing.T) {
			c := newCluster(t, 1, "--snapshot-count=50")
			cl := c.client()
			for i := range 200 {
				if _, err := cl.Put(t.Context(), fmt.Sprint("k", i), noise(1000+i)); err != nil {
					t.Fatal(err)
				}
			}
			if code := c.members[0].stop(); code != 0 {
				t.Fatalf("it stops with %d", code)
			}
			files, err := filepath.Glob(filepath.Join(c.dir(0), kind))
			if err != nil || len(files) == 0 {
				t.Fatalf("files: %v, %v", files, err)
			}
			for _, name := range files {
				flip(t, name)
			}
			c.start(0)
			readAll(t, cl, c.members[0]) // damage in a table is seen when it is read
			ends(t, c.members[0], c.dir(0), "damaged", "althing restore")
		})
	}
}

// readAll has a member read all keys with their values, until it has done so or ends.
func readAll(t *testing.T, cl *clientv3.Client, p *program) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		select {
		case <-p.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	for ctx.Err() == nil {
		if _, err := cl.HashKV(ctx, cl.Endpoints()[0], 0); err == nil {
			return
		}
	}
}

// flip changes a bit in the middle of what a file holds.
func flip(t *testing.T, name string) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[len(bytes.TrimRight(b, "\x00"))/2] ^= 1
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}
