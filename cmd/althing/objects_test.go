package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"althing/internal/freeport"
	"althing/server/mode/dynamo"
)

// A fleet is members of a store that always takes writes, each a process of its own.
type fleet struct {
	dir     string
	clients []string // host:port of each member
	flags   [][]string
	run     []*program
	http    *http.Client
	// start starts a member; launch if it needs no place of its own.
	start func(t *testing.T, i int, args ...string) *program
}

// newFleet places n members; at returns the host of one, for clients and for the other members.
func newFleet(t *testing.T, n int, at func(i int) (client, peer string)) *fleet {
	f := &fleet{dir: t.TempDir(), run: make([]*program, n), http: &http.Client{Timeout: 10 * time.Second},
		start: func(t *testing.T, _ int, args ...string) *program { return launch(t, args...) }}
	first, founders := freeport.Block(t, 4*n), []string{}
	for i := range n {
		_, peer := at(i)
		founders = append(founders, fmt.Sprintf("n%d=http://%s:%d", i+1, peer, first+4*i+1))
	}
	for i := range n {
		client, peer := at(i)
		url := func(scheme, host string, k int) string { return fmt.Sprintf("%s://%s:%d", scheme, host, first+4*i+k) }
		f.clients = append(f.clients, fmt.Sprintf("%s:%d", client, first+4*i))
		f.flags = append(f.flags, []string{"serve", "--protocol=dynamo", fmt.Sprintf("--name=n%d", i+1),
			"--data-dir=" + filepath.Join(f.dir, fmt.Sprint("n", i+1)),
			"--listen-client-urls=" + url("http", client, 0), "--listen-peer-urls=" + url("http", peer, 1),
			"--listen-metrics-urls=" + url("http", client, 2),
			"--listen-redis-urls=" + url("redis", client, 3), "--initial-cluster=" + strings.Join(founders, ",")})
	}
	return f
}

func local(int) (client, peer string) { return "127.0.0.1", "127.0.0.1" }

// begin starts all members, and waits until each takes writes.
func (f *fleet) begin(t *testing.T) {
	t.Helper()
	for i := range f.run {
		f.run[i] = f.start(t, i, f.flags[i]...)
	}
	for i := range f.run {
		f.serves(t, i)
	}
}

func (f *fleet) serves(t *testing.T, i int) {
	t.Helper()
	eventually(t, fmt.Sprintf("n%d takes writes", i+1), func() bool {
		code, _, _ := f.do(i, "PUT", "/buckets/b/keys/hello", "", "x")
		return code == http.StatusNoContent
	})
}

func (f *fleet) kill(t *testing.T, i int) {
	t.Helper()
	if err := f.run[i].cmd.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-f.run[i].ended
}

// do returns the status of a request, the values of its answer, and what the client has seen.
func (f *fleet) do(i int, method, path, seen, body string) (code int, values []string, clock string) {
	r, err := http.NewRequest(method, "http://"+f.clients[i]+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, ""
	}
	r.Header.Set("Accept", "multipart/mixed, */*;q=0.5")
	r.Header.Set("Content-Type", "text/plain")
	if seen != "" {
		r.Header.Set("X-Riak-Vclock", seen)
	}
	a, err := f.http.Do(r)
	if err != nil {
		return 0, nil, ""
	}
	defer func() { _ = a.Body.Close() }()
	clock = a.Header.Get("X-Riak-Vclock")
	kind, words, _ := mime.ParseMediaType(a.Header.Get("Content-Type"))
	if kind != "multipart/mixed" {
		text, err := io.ReadAll(a.Body)
		if err != nil {
			return 0, nil, ""
		}
		return a.StatusCode, []string{string(text)}, clock
	}
	for parts := multipart.NewReader(a.Body, words["boundary"]); ; {
		p, err := parts.NextPart()
		if err == io.EOF {
			return a.StatusCode, values, clock
		}
		text, bad := io.ReadAll(p)
		if err != nil || bad != nil {
			return 0, nil, ""
		}
		values = append(values, string(text))
	}
}

// theSet is the one key that all clients write.
const theSet = "/buckets/jepsen/keys/set"

// set returns the elements of the set: those of all siblings together.
func (f *fleet) set(i int, query string) (all map[string]bool, clock string, ok bool) {
	code, values, clock := f.do(i, "GET", theSet+query, "", "")
	if code != http.StatusOK && code != http.StatusMultipleChoices && code != http.StatusNotFound {
		return nil, "", false
	}
	all = make(map[string]bool)
	for _, v := range values {
		for word := range strings.SplitSeq(v, ",") {
			if code != http.StatusNotFound {
				all[word] = true
			}
		}
	}
	return all, clock, true
}

// A setTest has several clients add elements to one set, as Jepsen does: each reads it, and writes what it has read
// with an element more.
type setTest struct {
	f      *fleet
	mu     sync.Mutex
	acked  []string
	count  atomic.Int64
	end    context.CancelFunc
	adders sync.WaitGroup
}

func beginSet(t *testing.T, f *fleet) *setTest {
	s := &setTest{f: f}
	var ctx context.Context
	ctx, s.end = context.WithCancel(t.Context())
	for i := range f.clients {
		s.adders.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				s.add(i, fmt.Sprintf("%d.%d", i, n))
			}
		})
	}
	t.Cleanup(s.stop)
	return s
}

func (s *setTest) add(i int, element string) {
	all, clock, ok := s.f.set(i, "?r=1")
	if !ok {
		return
	}
	all[element] = true
	text := strings.Join(slices.Sorted(maps.Keys(all)), ",")
	if code, _, _ := s.f.do(i, "PUT", theSet+"?w=2", clock, text); code == http.StatusNoContent {
		s.mu.Lock()
		s.acked = append(s.acked, element)
		s.mu.Unlock()
		s.count.Add(1)
	}
}

func (s *setTest) progress(t *testing.T, what string) {
	t.Helper()
	before := s.count.Load()
	eventually(t, what, func() bool { return s.count.Load() >= before+20 })
}

func (s *setTest) stop() {
	s.end()
	s.adders.Wait()
}

// check waits until each member reads all that was acknowledged from the owners: a write that others took for them may
// still be on its way.
func (s *setTest) check(t *testing.T) {
	t.Helper()
	s.stop()
	for i := range s.f.clients {
		s.complete(t, i)
	}
}

func (s *setTest) complete(t *testing.T, i int) {
	t.Helper()
	missing := s.acked
	defer func() {
		if len(missing) > 0 {
			t.Errorf("n%d lacks %d of %d acknowledged elements: %.200v", i+1, len(missing), len(s.acked), missing)
		}
	}()
	eventually(t, fmt.Sprintf("n%d has the whole set", i+1), func() bool {
		if all, _, ok := s.f.set(i, "?r=all&pr=all"); ok {
			missing = slices.DeleteFunc(slices.Clone(s.acked), func(e string) bool { return all[e] })
		}
		return len(missing) == 0
	})
}

// TestRingWhileAMemberHangs: the others are shown, and the one that says nothing is not waited for.
func TestRingWhileAMemberHangs(t *testing.T) {
	f := newFleet(t, 3, local)
	f.begin(t)
	hung := f.run[2].cmd.Process
	if err := hung.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = hung.Signal(syscall.SIGCONT) }()
	code, out, err := command("ring", "http://"+f.clients[0], "--timeout=1m", "-o", "json")
	var ring dynamo.Ring
	if fail := json.Unmarshal([]byte(out), &ring); fail != nil || code != exitOK || len(ring.Members) != 3 ||
		!ring.Members[1].Reached || ring.Members[2].Reached {
		t.Errorf("exit %d, %v\n%s%s", code, fail, out, err)
	}
}

// TestStoreContinuesAlone: when most members are lost for good, one that is left goes on with its copies.
func TestStoreContinuesAlone(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, local)
	f.begin(t)
	eventually(t, "all members have the value", func() bool {
		code, _, _ := f.do(1, "PUT", "/buckets/b/keys/k?w=all", "", "v")
		return code == http.StatusNoContent
	})
	for i := range f.run {
		f.kill(t, i)
	}
	f.run[0] = f.start(t, 0, append(slices.Clone(f.flags[0]), "--force-new-cluster")...)
	f.serves(t, 0)
	if code, values, _ := f.do(0, "GET", "/buckets/b/keys/k", "", ""); code/100 != 2 && code != 300 ||
		!slices.Contains(values, "v") {
		t.Errorf("%d, %q", code, values)
	}
}

// TestStoreBeginsWithABackup: it has the properties of buckets and the data.
func TestStoreBeginsWithABackup(t *testing.T) {
	f := newFleet(t, 1, local)
	f.begin(t)
	const props = "/buckets/views/props"
	if code, _, _ := f.do(0, "PUT", props, "", `{"props":{"n_val":2}}`); code != http.StatusNoContent {
		t.Fatal(code)
	}
	const key = "/buckets/views/keys/k"
	if code, _, _ := f.do(0, "PUT", key, "", "saved"); code != http.StatusNoContent {
		t.Fatal(code)
	}
	s, err := dial(t, f.clients[0]).Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(s)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(f.dir, "backup.db")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	f.run[0].stop(t, syscall.SIGTERM)
	for i, flag := range f.flags[0] {
		if strings.HasPrefix(flag, "--data-dir=") {
			f.flags[0][i] = "--data-dir=" + filepath.Join(f.dir, "new")
		}
	}
	restore := []string{"restore", file}
	for _, flag := range f.flags[0] {
		for _, name := range []string{"--name=", "--data-dir=", "--initial-cluster="} {
			if strings.HasPrefix(flag, name) {
				restore = append(restore, flag)
			}
		}
	}
	if code, _, said := command(restore...); code != exitOK {
		t.Fatalf("exit %d, %s", code, said)
	}
	f.begin(t)
	if _, values, _ := f.do(0, "GET", props, "", ""); !strings.Contains(strings.Join(values, ""), `"n_val":2`) {
		t.Error(values)
	}
	if code, values, _ := f.do(0, "GET", key, "", ""); !slices.Equal(values, []string{"saved"}) {
		t.Error(code, values)
	}
}

// TestRemoveKeepsData: a member that is removed hands over its data first, and the others have them.
func TestRemoveKeepsData(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4, local)
	f.begin(t)
	const keys = 30
	key := func(n int) string { return fmt.Sprintf("/buckets/b/keys/%d", n) }
	for n := range keys {
		if code, _, _ := f.do(n%4, "PUT", key(n)+"?w=1", "", fmt.Sprint(n)); code != http.StatusNoContent {
			t.Fatalf("%s: %d", key(n), code)
		}
	}
	eventually(t, "n2 has told its name, and is removed", func() bool {
		code, _, _ := command("member", "remove", "n2", "--endpoints=http://"+f.clients[0])
		return code == 0
	})
	<-f.run[1].ended
	for n := range keys {
		eventually(t, key(n), func() bool {
			code, values, _ := f.do(3, "GET", key(n)+"?r=all&pr=all", "", "")
			return code == http.StatusOK && values[0] == fmt.Sprint(n)
		})
	}
}
