package serve

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"althing/cmd/internal/instance"
	"althing/server/etcd/backup"
)

func TestConfig(t *testing.T) {
	s, err := Parse([]string{"--name=b", "--listen-client-urls=http://0.0.0.0:2379",
		"--advertise-client-urls=http://b:2379", "--listen-peer-urls=http://0.0.0.0:2380",
		"--initial-advertise-peer-urls=http://b:2380",
		"--initial-cluster=a=http://a:2380,b=http://b:2380,c=http://c:2380,c=http://c2:2380"})
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Config()
	if err != nil {
		t.Fatal(err)
	}
	c := &p.Member
	if p.Dir != "b.althing" || len(c.Founders) != 3 || len(c.Founders["c"]) != 2 ||
		!slices.Equal(c.ClientURLs, []string{"http://b:2379"}) || c.Heartbeat.Milliseconds() != 100 ||
		c.Election.Milliseconds() != 500 || c.RequestBytes != 3<<19 || c.TxnOps != 128 || c.QuotaBytes != 2<<30 {
		t.Errorf("%+v", p)
	}
	// As etcdctl prints it: b has been added and has not started.
	s, err = Parse([]string{"--initial-cluster-state=existing", "--name=c",
		"--initial-cluster=a=http://a:2380,=http://b:2380,c=http://c:2380"})
	if err != nil {
		t.Fatal(err)
	}
	if p, err = s.Config(); err != nil || !slices.Equal(p.Member.Others, []string{"http://b:2380", "http://a:2380"}) {
		t.Errorf("one that joins: %+v: %v", p, err)
	}
	if s, err = Parse(nil); err != nil {
		t.Fatal(err)
	}
	if p, err = s.Config(); err != nil || len(p.Member.Founders) != 1 {
		t.Errorf("without flags: %+v: %v", p, err)
	}
}

// TestStaleInitialCluster: as in etcd, an --initial-cluster that does not fit matters only without data.
func TestStaleInitialCluster(t *testing.T) {
	s := Command{Name: "renamed", InitialCluster: []string{"a=http://old:2380"}, InitialClusterState: "new"}
	p := &instance.Config{Dir: t.TempDir()}
	if s.configureBootstrap(p) == nil {
		t.Error("accepted for an empty directory")
	}
	db := backup.Database(p.Dir)
	if err := errors.Join(os.MkdirAll(filepath.Dir(db), 0o700), os.WriteFile(db, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := s.configureBootstrap(p); err != nil || strings.Contains(s.conversionCommand(p), "--initial") {
		t.Errorf("on a directory of etcd: %v; %s", err, s.conversionCommand(p))
	}
}

// The depths are those of Rosenfeld's table for a risk of 0.1%.
func TestConfirmationsByRisk(t *testing.T) {
	for flags, want := range map[RiskFlags]int{{Risk: 0.001}: 6, {Attacker: 0.3}: 32,
		{Attacker: 0.5}: 0, {Risk: 1}: 0} {
		got := 0
		if err := flags.Choose(&got, false, true); got != want || (err != nil) != (want == 0) {
			t.Errorf("%+v: %d, %v", flags, got, err)
		}
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMemoryLimit(t *testing.T) {
	for flags, want := range map[string][2]int64{ // the shift, and the cache of a leaderless store
		"--memory-limit=1GiB": {0, 64 << 20}, "--memory-limit=1GB": {1, 32 << 20}, "--memory-limit=256MiB": {2,
			16 << 20},
		"--memory-limit=128MiB --data-cache-bytes=50331648": {3, 48 << 20},
	} {
		s, err := Parse(strings.Fields(flags))
		if err != nil {
			t.Fatal(err)
		}
		if p, err := s.Config(); err != nil || [2]int64{int64(p.Member.MemoryShift()), p.Mode.DataCache} != want {
			t.Errorf("%s: got %+v, %v", flags, p, err)
		}
	}
	s, err := Parse([]string{"--memory-limit=256"})
	if err == nil {
		_, err = s.Config()
	}
	if err == nil || !strings.Contains(err.Error(), "at least 128MiB") {
		t.Errorf("256 bytes: got %v", err)
	}
}
