package e2e

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/internal/freeport"
	"althing/internal/testsuite"
	"althing/server/zones"
)

// A zonedStore is a Dynamo cluster whose member i is, or will be, in the zone that letter i names.
type zonedStore struct {
	*cluster
	letters string
}

const noRedis = "--listen-redis-urls="

func planZonedStore(t *testing.T, letters string) *zonedStore {
	return &zonedStore{planCluster(t, len(letters), "--protocol=dynamo", noRedis), letters}
}

func (z *zonedStore) label(i int) { z.args[i] = append(z.args[i], "--zone="+z.letters[i:i+1]) }

// in returns the members of a zone.
func (z *zonedStore) in(zone rune) (all []int) {
	for i, letter := range z.letters {
		if letter == zone {
			all = append(all, i)
		}
	}
	return all
}

// riak returns the status and the body of a response, or an error's text. header has names and values by turns.
func (z *zonedStore) riak(i int, method, path, body string, header ...string) string {
	r, err := http.NewRequestWithContext(z.t.Context(), method, z.clients[i]+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "text/plain")
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	a, err := (&http.Client{Timeout: 30 * time.Second}).Do(r)
	if err != nil {
		return err.Error()
	}
	defer a.Body.Close()
	text, _ := io.ReadAll(a.Body) // A truncated body fails the comparison.
	return a.Status[:3] + " " + strings.TrimSpace(string(text))
}

// expect repeats a request until its response begins with want.
func (z *zonedStore) expect(i int, method, path, body, want string) {
	z.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got := z.riak(i, method, path, body)
		if strings.HasPrefix(got, want) {
			return
		}
		if time.Now().After(deadline) || strings.HasPrefix(got, "404") && strings.Contains(path, "pr=") {
			z.t.Fatalf("%s %s at m%d: %s, want %s", method, path, i, got, want)
		}
	}
}

// redis sends one command, and compares the beginning of the reply.
func (z *zonedStore) redis(port int, command, want string) {
	z.t.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		z.t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s\r\n", command)
	if got, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(got, want) {
		z.t.Errorf("%s: %q, %v; want %s", command, got, err, want)
	}
}

func (z *zonedStore) command(args ...string) string {
	z.t.Helper()
	p := start(z.t, args...)
	select {
	case <-p.done:
	case <-time.After(3 * time.Minute):
		z.t.Fatalf("%v does not return:\n%s", args, p.out.text())
	}
	if !p.cmd.ProcessState.Success() {
		z.t.Fatalf("%v:\n%s", args, p.out.text())
	}
	return p.out.text()
}

// awaitRing waits until all members serve, and the rebalance is complete.
func (z *zonedStore) awaitRing() string {
	z.t.Helper()
	for i := range z.clients {
		z.expect(i, "GET", "/ping", "", "200")
	}
	return z.command("ring", z.clients[0], "--wait", "--timeout=30s")
}

// write adds keys through all members until stop is called, which returns those that were acknowledged. Each one is
// read back at once through another member.
func (z *zonedStore) write() (stop func() []string) {
	var ledger []string
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; !stopped.Load(); n++ {
			key := fmt.Sprint("/buckets/ledger/keys/", n)
			if time.Sleep(10 * time.Millisecond); z.riak(n%len(z.clients), "PUT", key+"?pw=2", key) != "204 " {
				continue
			}
			ledger = append(ledger, key)
			if got := z.riak((n+1)%len(z.clients), "GET", key+"?pr=2", ""); strings.HasPrefix(got, "404") {
				z.t.Errorf("a read with pr=2 misses %s, which was written with pw=2", key)
			}
		}
	})
	stop = func() []string { stopped.Store(true); writer.Wait(); return ledger }
	z.t.Cleanup(func() { stop() })
	return stop
}

// TestDynamoLosesEachZone labels a running cluster in a rolling restart that does not wait for the rebalance. Then
// every key is readable and writable with two owners while any one zone is down.
func TestDynamoLosesEachZone(t *testing.T) {
	testsuite.Long(t)
	for _, letters := range []string{"aabbc", "aaabbcc", "aaabbbccc"} {
		t.Run(letters, func(t *testing.T) {
			z := planZonedStore(t, letters)
			for i := range letters {
				z.start(i)
			}
			z.awaitRing()
			stop := z.write()
			for i := range letters {
				z.members[i].stop()
				z.label(i)
				z.start(i)
				z.expect(i, "GET", "/buckets/b/keys/k?r=all", "", "404")
			}
			t.Log("\n" + z.awaitRing())
			ledger := stop()
			if t.Logf("%d writes were acknowledged", len(ledger)); len(ledger) == 0 {
				t.FailNow()
			}
			z.requireSurvival()
			for i, zone := range "abc" {
				for _, m := range z.in(zone) {
					z.members[m].kill()
				}
				at := z.in(rune("bca"[i]))[0]
				for _, key := range ledger {
					z.expect(at, "GET", key+"?pr=2", "", "200 "+key)
				}
				for n := range 400 { // These cover the partitions.
					z.expect(at, "PUT", fmt.Sprintf("/buckets/%c/keys/%d?pw=2", zone, n), "v", "204")
				}
				for _, m := range z.in(zone) {
					z.start(m)
				}
				z.awaitRing()
			}
		})
	}
}

// requireSurvival checks the report that doctor and the dashboard show.
func (z *zonedStore) requireSurvival() {
	z.t.Helper()
	var why struct{ Zones zones.Report }
	a, err := http.Get(z.metrics(0) + "/why")
	if err != nil {
		z.t.Fatal(err)
	}
	defer a.Body.Close()
	err = json.NewDecoder(a.Body).Decode(&why)
	if err != nil || len(why.Zones.Zones) != 3 || len(why.Zones.Fatal()) > 0 {
		z.t.Errorf("the report is %+v, %v", why.Zones, err)
	}
}

// backup saves a snapshot, and returns its path.
func (z *zonedStore) backup() string {
	z.t.Helper()
	r, err := z.client().Snapshot(z.t.Context())
	if err != nil {
		z.t.Fatal(err)
	}
	defer r.Close()
	file := filepath.Join(z.t.TempDir(), "backup.db")
	b, err := io.ReadAll(r)
	if err := errors.Join(err, os.WriteFile(file, b, 0o600)); err != nil {
		z.t.Fatal(err)
	}
	return file
}

// TestDynamoLocalQuorums: a bucket with copies per zone works in each zone while the other is down, and comes back
// from a backup.
func TestDynamoLocalQuorums(t *testing.T) {
	testsuite.Long(t)
	const letters, set = "aaabbbc", "/types/sets/buckets/b/datatypes/k?include_context=false&"
	z, redisPort := planZonedStore(t, letters), freeport.Block(t, len(letters))
	for i := range letters {
		z.label(i)
		z.args[i][slices.Index(z.args[i], noRedis)] += fmt.Sprint("redis://127.0.0.1:", redisPort+i)
		z.start(i)
	}
	z.awaitRing()
	const props, declared = "/types/sets/buckets/b/props", `{"props":{"zone_n_val":{"a":2,"b":3}}}`
	z.expect(0, "PUT", props, `{"props":{"zone_n_val":{"a":4}}}`, "400 zone_n_val: zone a has 3 of the 4 members")
	z.expect(0, "PUT", props, `{"props":{"zone_n_val":{"x":1}}}`, "400 zone_n_val: zone x has 0 of the 1 members")
	z.expect(1, "PUT", props, declared, "204")
	z.expect(1, "PUT", "/buckets/redis/props", declared, "204")
	z.redis(redisPort+6, "GET k", "-ERR the bucket declares no copies in the zone of this member")
	if got := z.riak(6, "PUT", "/buckets/redis/keys/k?r=quorum&w=quorum", "v", "If-None-Match", "*"); got != "204 " {
		t.Errorf("a conditional write in a zone without copies: %s", got)
	}
	z.expect(6, "GET", set, "", "400 the bucket declares no copies in the zone of this member")
	for i, zone := range "ab" {
		other := z.in(rune("ba"[i]))
		for _, m := range other {
			z.members[m].kill()
		}
		for _, m := range z.in(zone) {
			z.expect(m, "POST", set+"pw=local_quorum", fmt.Sprintf(`{"add":"%d"}`, m), "204")
			z.redis(redisPort+m, fmt.Sprint("SADD k ", m), ":1")
			z.redis(redisPort+z.in(zone)[0], fmt.Sprint("SREM k ", m), ":1")
		}
		for _, m := range other {
			z.start(m)
		}
		z.awaitRing()
	}
	const all = `200 {"type":"set","value":["0","1","2","3","4","5"]}`
	z.expect(0, "GET", set, "", all)
	z.expect(3, "GET", set, "", all)
	z.expect(0, "PUT", props, `{"props":{"zone_n_val":{"a":3,"b":3}}}`, "409")
	z.expect(0, "PUT", "/buckets/plain/keys/k", "v", "204")

	file, restored := z.backup(), planZonedStore(t, letters)
	for i, args := range restored.args {
		z.members[i].kill()
		restored.command("restore", file, "--name", fmt.Sprint("m", i), "--data-dir", restored.dir(i),
			"--initial-cluster", args[slices.Index(args, "--initial-cluster")+1])
		restored.label(i)
	}
	for i := range letters {
		restored.start(i)
	}
	restored.expect(0, "GET", set+"pr=local_quorum", "", all)
	restored.awaitRing()
	for _, m := range restored.in('a') {
		restored.members[m].kill()
	}
	restored.expect(3, "GET", set+"pr=local_quorum", "", all)
	restored.expect(3, "GET", "/buckets/plain/keys/k?pr=2", "", "200 v")
}
