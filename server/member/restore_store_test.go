package member

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/protocol/multileader"
	"althing/server/etcd/backup"
	"althing/server/member/deploy"
	"althing/server/mode"
)

// A storeCluster is a cluster of a leaderless store.
type storeCluster struct {
	seats    []*seat
	founders map[string][]string
	members  []*Member
}

func planStore(t *testing.T, n int) *storeCluster {
	c := &storeCluster{founders: make(map[string][]string), members: make([]*Member, n)}
	for i := range n {
		s := newSeat(t, fmt.Sprint("m", i+1))
		c.seats, c.founders[s.name] = append(c.seats, s), s.peerURLs()
	}
	return c
}

func (c *storeCluster) start(t *testing.T, p process.Protocol) error {
	errs := make([]error, len(c.seats))
	var starting sync.WaitGroup
	for i, s := range c.seats {
		starting.Go(func() {
			c.members[i], errs[i] = s.start(t, func(to *Config) { to.Protocol, to.Founders = p, c.founders })
		})
	}
	starting.Wait()
	return errors.Join(errs...)
}

func (c *storeCluster) restore(t *testing.T, file string) {
	for _, s := range c.seats {
		_, err := (&Restoration{File: file, Dir: s.dir, Name: s.name, Founders: c.founders}).Run()
		must(t, err)
	}
}

// TestRestoreStore: a cluster of another size has the keys of the store at once, and after a restart.
func TestRestoreStore(t *testing.T) {
	for _, p := range []process.Protocol{dynamo.Protocol, multileader.LastWriter} {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			restoreStore(t, p)
		})
	}
}

func restoreStore(t *testing.T, p process.Protocol) {
	const keys = 20
	path := func(i int) string { return fmt.Sprint("/buckets/b/keys/k", i) }
	old, file := planStore(t, 4), filepath.Join(t.TempDir(), "backup.db")
	must(t, old.start(t, p))
	if process.Keeps(p) { // This changes the names of the bucket's keys, so they are found only with its properties.
		old.seats[0].awaitRiak(t, "PUT", "/buckets/b/props", `{"props":{"last_write_wins":true}}`, "204")
	}
	for i := range keys {
		old.seats[i%4].awaitRiak(t, "PUT", path(i), "old", "204")
	}
	old.seats[0].awaitRiak(t, "DELETE", path(0), "", "204")
	server := old.members[0].current().host.Server
	_, err := server.Backup(t.Context(), file)
	must(t, err)
	f, err := backup.Open(file, backup.Options{})
	must(t, err)
	if n, err := mode.CheckBackup(f); errors.Join(err, f.Close()) != nil || n != keys-1 {
		t.Errorf("the backup has %d keys: %v", n, err)
	}
	must(t, errors.Join(old.members[2].Close(), old.members[3].Close()))
	_, err = server.Backup(t.Context(), file+"2")
	if !errors.Is(err, backup.ErrIncomplete) || !strings.Contains(err.Error(), "m3 does not answer, member m4") {
		t.Errorf("a backup without two members: %v", err)
	}

	next := planStore(t, 2)
	next.restore(t, file)
	if err := next.start(t, multileader.Siblings); err == nil || !strings.Contains(err.Error(), "--protocol="+p.Name) {
		t.Fatalf("a start with another protocol: %v", err)
	}
	for _, value := range []string{"old", "new"} {
		must(t, next.start(t, p))
		for i := 1; i < keys; i++ {
			s := next.seats[i%2]
			if got := s.riak(t, "GET", path(i), ""); got != "200 "+value {
				t.Fatalf("%s: got %s, want %s", path(i), got, value)
			}
			s.awaitRiak(t, "PUT", path(i), "new", "204")
		}
		next.seats[1].awaitRiak(t, "GET", path(0), "", "404")
		must(t, errors.Join(next.members[0].Close(), next.members[1].Close()))
	}
	if _, err := os.Stat(filepath.Join(next.seats[0].dir, deploy.RestoredFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the restored data stay on the disk twice: %v", err)
	}

	damaged := planStore(t, 1)
	damaged.restore(t, file)
	must(t, os.Truncate(filepath.Join(damaged.seats[0].dir, deploy.RestoredFile), 0))
	if err := damaged.start(t, p); err == nil || !strings.Contains(err.Error(), "restore this member again") {
		t.Errorf("a start with damaged data: %v", err)
	}
}
