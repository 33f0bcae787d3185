package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/freeport"
	"althing/oracle"
	"althing/oracle/oracletest"
	reader "althing/server/oraclenode/client"
)

// An oracleNet is four operators as processes, of which o4 lies. Their feed has five honest sources, which say from
// 100.01 to 100.05, and four bad ones.
type oracleNet struct {
	t         *testing.T
	dir       string
	config    string // the flag
	port      int
	changed   atomic.Bool // one source has another format now
	undecided atomic.Bool // the only source of the feed final is down
	operators [5]*program
}

func (n *oracleNet) source(w http.ResponseWriter, r *http.Request) {
	switch name := r.URL.Path[1:]; {
	case name == "slow":
		<-r.Context().Done()
	case name == "result" && n.undecided.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case name == "lying":
		io.WriteString(w, `{"price": 250}`)
	case name == "limited":
		w.Header().Set("Retry-After", "2")
		w.WriteHeader(http.StatusTooManyRequests)
	case name == "changing" && n.changed.Load():
		io.WriteString(w, `{"data": {"cents": 10003}}`)
	case name == "changing":
		io.WriteString(w, `{"price": 100.03}`)
	default:
		fmt.Fprintf(w, `{"price": "100.0%s", "winner": "home"}`, name)
	}
}

func newOracleNet(t *testing.T) *oracleNet {
	n := &oracleNet{t: t, dir: t.TempDir(), port: freeport.Block(t, 10)}
	sources := httptest.NewServer(http.HandlerFunc(n.source))
	t.Cleanup(sources.Close)
	limited := httptest.NewServer(http.HandlerFunc(n.source)) // a 429 pauses all sources of its server
	t.Cleanup(limited.Close)
	text := "network: test\nperiod: 1s\nallow: [127.0.0.1]\noperators:\n"
	for i := 1; i <= 4; i++ {
		_, key, _ := command("keys", "new", filepath.Join(n.dir, fmt.Sprint(i), "signing.key"))
		text += fmt.Sprintf("- {name: o%d, key: %q, api: '127.0.0.1:%d', peer: '127.0.0.1:%d'}\n", i,
			strings.TrimSpace(key), n.port+i, n.port+5+i)
	}
	text += fmt.Sprintf("feeds:\n- {name: final, aggregate: majority, sources: [{url: '%s/result', path: winner}]}\n"+
		"- name: A/B\n  decimals: 2\n  heartbeat: 1s\n  filters: {spread: 5%%}\n  sources:\n", sources.URL)
	for name := range strings.FieldsSeq("slow lying changing 1 2 3 4 5") {
		text += fmt.Sprintf("  - {name: %s, url: '%s/%[1]s', path: price}\n", name, sources.URL)
	}
	text += fmt.Sprintf("  - {name: limited, url: '%s/limited', path: price}\n", limited.URL)
	n.config = "--config=" + n.write("feeds.yaml", text)
	for i := 1; i <= 4; i++ {
		n.start(i)
	}
	return n
}

func (n *oracleNet) write(name, text string) string {
	if err := os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
	return filepath.Join(n.dir, name)
}

func (n *oracleNet) start(i int) {
	n.operators[i] = launch(n.t, "oracle", "serve", n.config, "--data-dir", filepath.Join(n.dir, fmt.Sprint(i)),
		fmt.Sprintf("--lie=%t", i == 4))
}

// await returns the answer of an operator at a path, once it has the text.
func (n *oracleNet) await(i int, path, text string) (answer string) {
	n.t.Helper()
	eventually(n.t, fmt.Sprintf("%q at %s of o%d", text, path, i), func() bool {
		r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", n.port+i, path))
		if err != nil {
			return false
		}
		defer r.Body.Close()
		b, _ := io.ReadAll(r.Body)
		answer = string(b)
		return strings.Contains(answer, text)
	})
	return answer
}

// progress waits for more reports than there are, and checks all.
func (n *oracleNet) progress(more int) (all []oracle.Document) {
	n.t.Helper()
	read := func() int {
		_, out, _ := command("oracle", "get", "A/B", "--history=1000", "-ojson", n.config)
		json.Unmarshal([]byte(out), &all)
		return len(all)
	}
	want := read() + more
	eventually(n.t, "new reports", func() bool { return read() >= want })
	for _, d := range all {
		if v, ok := oracle.Number(d.Values[0].Value); !ok || v.Units < 10001 || v.Units > 10005 {
			n.t.Errorf("round %d reports %s", d.Round, d.Values[0].Value)
		}
	}
	return all
}

func (n *oracleNet) expect(code int, text string, args ...string) {
	n.t.Helper()
	got, out, err := command(append([]string{"oracle"}, args...)...)
	if got != code || !strings.Contains(out+err, text) {
		n.t.Errorf("%q: exit %d, expected %d and %q:\n%s%s", args, got, code, text, out, err)
	}
}

// TestOracleWithLiars: the reports stay right among bad sources and with an operator that lies, also as the leader, and
// the log says who deviated and how.
func TestOracleWithLiars(t *testing.T) {
	t.Parallel() // it mostly waits for rounds
	n := newOracleNet(t)
	n.progress(2)
	n.changed.Store(true)
	for _, said := range []string{
		`source=slow .*no answer within 200ms`,
		`source=lying .*value=250.00 .*5% or more from the median`,
		`source=limited .*HTTP 429`,
		`source=changing .*nothing at .*price.* an object with .*data`,
		`deviates operator=o4 .*observed \S+ for \S+, and \S+ was agreed`,
		`lies operator=o4 .*proposed a report`,
	} {
		n.operators[1].await(t, said, 1)
	}
	n.undecided.Store(true)
	all := n.progress(4)
	eventually(t, "status to fail for a feed whose source is down", func() bool {
		code, _, err := command("oracle", "status", n.config)
		return code == exitBad && strings.Contains(err, "1 of 2 feeds are dead, such as final")
	})
	n.undecided.Store(false)
	n.await(2, "/v1/deviations", `"operator":"o4","kind":"far-value","lie":false,"feed":"A/B"`)
	n.await(2, "/metrics", `althing_oracle_deviations_total{kind="far-value",operator="o4"}`)
	for _, honest := range n.operators[1:4] {
		if text := honest.text(); strings.Count(text, "lies operator=") != strings.Count(text, "lies operator=o4") {
			t.Error("an honest operator is called a liar")
		}
	}
	n.readers()

	// Three go on without the liar, and two do not. One that lost its data gets even the reports that are never
	// repeated.
	n.operators[4].stop(t, syscall.SIGKILL)
	n.progress(4)
	final := n.await(3, "/v1/feeds/final", `"home"`)
	n.operators[3].stop(t, syscall.SIGKILL)
	n.await(1, "/health", "no connection to o3, o4")
	n.expect(1, "a report needs 3 of 4", "status", n.config)
	n.operators[2].stop(t, syscall.SIGKILL)
	os.RemoveAll(filepath.Join(n.dir, "3", fmt.Sprintf("%x", all[0].Network[:8])))
	n.start(2)
	n.start(3)
	n.progress(2)
	n.expect(exitOK, "home", "verify", n.config, n.write("two.json", final+n.await(3, "/v1/feeds/final", `"home"`)))
	if code := n.operators[1].stop(t, syscall.SIGTERM); code != exitOK {
		t.Errorf("exit %d", code)
	}
}

// readers tries the API and the commands that read it.
func (n *oracleNet) readers() {
	report := n.await(1, "/v1/feeds/A/B", `"value":"100.0`)
	var d oracle.Document
	json.Unmarshal([]byte(report), &d)
	for _, path := range []string{"/v1/feeds", "/v1/reports/latest", fmt.Sprint("/v1/reports/", d.Round),
		"/v1/history/A%2FB?limit=2"} {
		n.expect(exitOK, "Valid", "verify", n.config, n.write("r.json", n.await(1, path, "signatures")))
	}
	n.await(1, "/v1/reports/1", "no report of round 1")
	n.await(1, "/v1/history/A/B?limit=0", "from 1 to 100")
	n.expect(1, "did you mean A/B", "get", "a/b", n.config)
	n.expect(1, "--max-age", "get", "A/B", "--max-age=1ms", n.config)
	n.expect(1, "NOT VALID", "verify", n.config, n.write("r.json", strings.Replace(report, "100.0", "900.0", 1)))
	for _, text := range []string{"", "[]", "null", "{}", report[:50],
		strings.Replace(report, `"value":`, `"value":"9","Value":`, 1)} {
		n.expect(exitUsage, "expected a report", "verify", n.config, n.write("r.json", text))
	}
	n.expect(1, "in use by another process", "serve", n.config, "--data-dir", filepath.Join(n.dir, "1"),
		"--listen-peer=127.0.0.1:0", "--listen-api=127.0.0.1:0")
}

// TestOracleUp types what up prints, and copies the feeds into a cluster.
func TestOracleUp(t *testing.T) {
	n := &oracleNet{t: t, dir: t.TempDir()}
	up := launch(t, "oracle", "up", "--nodes=4", "--data", n.dir, fmt.Sprint("--port=", freeport.Block(t, 9)))
	for _, line := range up.await(t, `  althing (oracle .*)`, 3) {
		eventually(t, line[1], func() bool { code, _, _ := command(strings.Fields(line[1])...); return code == exitOK })
	}
	n.expect(exitUsage, "has 4", "up", "--nodes=7", "--data", n.dir)
	n.config = "--config=" + filepath.Join(n.dir, "feeds.yaml")
	kv := storeForOracle(t)
	launch(t, "oracle", "store", "ETH/USD", n.config, "--endpoints", kv.Endpoints()[0])
	eventually(t, "the feed in the store", func() bool {
		r, err := kv.Get(t.Context(), "oracle/", clientv3.WithPrefix())
		if err != nil || len(r.Kvs) != 1 {
			return false
		}
		n.expect(exitOK, "ETH/USD", "verify", n.config, n.write("stored.json", string(r.Kvs[0].Value)))
		return true
	})
	if code := up.stop(t, syscall.SIGINT); code != exitOK {
		t.Errorf("exit %d", code)
	}
}

func storeForOracle(t *testing.T) *clientv3.Client {
	address := freeport.Addr(t)
	launch(t, "serve", "--data-dir", t.TempDir(), "--listen-client-urls=http://"+address,
		"--listen-peer-urls=http://"+freeport.Addr(t))
	kv, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kv.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	eventually(t, "the store", func() bool { _, err := kv.Get(ctx, "x"); return err == nil })
	return kv
}

// overtaken lets another writer come between a read and the transaction after it.
type overtaken struct {
	clientv3.KV
	other func()
}

func (o overtaken) Txn(ctx context.Context) clientv3.Txn { o.other(); return o.KV.Txn(ctx) }

func TestOracleStoresOnlyNewer(t *testing.T) {
	kv, old, next := storeForOracle(t), oracletest.New("old"), oracletest.New("next")
	store := func(kv clientv3.KV, n oracletest.Network, round uint64, want bool) {
		t.Helper()
		got, err := reader.Store(t.Context(), kv, "p/", n.Network, n.Document(n.Report(round, "a=1")))
		if got != want || err != nil {
			t.Errorf("round %d of %s: written %t, %v", round, n.Name(), got, err)
		}
	}
	store(kv, old, 5, true)
	store(kv, old, 5, false)
	store(kv, old, 4, false)
	store(overtaken{kv, func() { store(kv, old, 7, true) }}, old, 6, false)
	store(kv, next, 9, true)
	store(kv, old, 8, false)
	forged := next.Document(next.Report(99, "a=1"))
	forged.Values[0].Value = "9"
	if written, err := reader.Store(t.Context(), kv, "p/", next.Network, forged); written || err == nil {
		t.Error("a forged report is stored")
	}
	text, _ := json.Marshal(forged)
	kv.Put(t.Context(), "p/a", string(text))
	store(kv, next, 10, true)
}

func TestSimOracle(t *testing.T) {
	if code, out, err := command("sim", "oracle", "--seeds=5"); code != exitOK ||
		!strings.Contains(out, "5 of 5 seeds") {
		t.Errorf("exit %d: %s%s", code, out, err)
	}
	t.Chdir(t.TempDir())
	_, out, _ := command("sim", "oracle", "--seeds=50", "--lying-sources=2")
	_, broken, _ := strings.Cut(out, "BROKEN: SourceRange")
	_, repeat, _ := strings.Cut(broken, "repeat: althing")
	repeat, _, _ = strings.Cut(repeat, "\n")
	if code, again, _ := command(strings.Fields(repeat)...); code != 1 || !strings.HasSuffix(again, broken) {
		t.Errorf("%s\nrepeated, exit %d:\n%s", out, code, again)
	}
	if code, _, err := command("view", "run.jsonl", "-o", "run.html"); code != exitOK {
		t.Error(err)
	}
}
