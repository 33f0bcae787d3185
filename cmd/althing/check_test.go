package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/cmd/internal/cli/check"
)

// write puts text into a file of its own.
func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const stale = `{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"write","value":1}
{"process":1,"type":"invoke","f":"read"}
{"process":1,"type":"ok","f":"read","value":null}
`

func TestCheck(t *testing.T) {
	fresh := strings.Replace(stale, `"value":null`, `"value":1`, 1)
	for _, c := range []struct {
		text string
		args string
		code int
		says string
	}{
		{fresh, "", exitOK, "holds"},
		{fresh, "--model=kv", exitOK, "certificate: verified"},
		{stale, "", exitBad, "certificate: verified"},
		{stale, "--consistency=linearizable", exitBad, "get  from"},
		{"", "", exitUsage, "no event was found"},
		{" \r\n", "--format=json", exitUsage, "no event was found"},
		{"hello\n", "--format=log", exitUsage, "no event was found"},
		{`{"process":"nemesis","type":"info","f":"kill"}`, "", exitUsage, "only 1 of faults"},
		{stale + `{"process":2,"type":"info","f":"write","value":7}`, "", exitUsage,
			"line 5: process 2 has an outcome without a call; 1 events were passed over"},
		{"\xef\xbb\xbf" + strings.ReplaceAll(fresh, "\n", "\r\n"), "", exitOK, "holds (2 operations"},
		{strings.NewReplacer(`:0`, `:"ann"`, `"process":1`, `"process":"bob"`).Replace(stale), "", exitBad,
			"clients: 0 is ann, 1 is bob"},
		{stale + "{", "", exitUsage, "line 5: the file ends within an event"},
		{stale, "--consistency=sequential", exitOK, "certificate: verified"},
		{stale, "--consistency=causal", exitOK, "certificate: verified (--certificate"},
		{stale, "--consistency=pram", exitOK, "certificate: verified (--certificate"},
		{stale, "--consistency=read-your-writes", exitOK, "certificate: verified (--certificate"},
		{stale, "--consistency=convergence", exitUnknown, "no two sessions"},
		{stale, "--model=lock --consistency=causal", exitUsage, "for model lock: linearizable"},
		{stale, "--model=queue", exitUsage, `line 1: a queue has no operation "write": expected the model register or`},
		{stale, "--format=edn", exitUsage, "line 1"},
		{stale, "--format=xml", exitUsage, "expected one of auto"},
		{stale, "--model=tree", exitUsage, "expected one of register"},
		{stale, "--consistency=strong", exitUsage, "for model register: linearizable, read-your-writes"},
		{stale, "--timeout=0s", exitUsage, "more than 0"},
	} {
		args := append([]string{"check", write(t, c.text)}, strings.Fields(c.args)...)
		if code, out, err := command(args...); code != c.code || !strings.Contains(out+err, c.says) {
			t.Errorf("check %s: exit %d, want %d with %q:\n%s%s\n%s", c.args, code, c.code, c.says, out, err, c.text)
		}
	}
	if code, _, _ := command("check", "/no/such/file"); code != exitUsage {
		t.Errorf("a file that is not there: exit %d", code)
	}
}

// TestCheckHelp: the history in the help is one, and says what the help says of it.
func TestCheckHelp(t *testing.T) {
	code, out, err := command("check", "--help")
	if code != exitOK || !strings.Contains(out, strings.Split(check.SampleHistory, "\n")[5]) {
		t.Errorf("exit %d:\n%s%s", code, out, err)
	}
	path := write(t, check.SampleHistory)
	for level, want := range map[string]int{"linearizable": exitBad, "sequential": exitOK} {
		if code, out, err := command("check", "--model=kv", "--consistency="+level, path); code != want {
			t.Errorf("%s: exit %d:\n%s%s", level, code, out, err)
		}
	}
}

const skew = `{:process 0 :type :invoke :f :txn :value [[:append x 1] [:r y nil]]}
{:process 1 :type :invoke :f :txn :value [[:append y 1] [:r x nil]]}
{:process 0 :type :ok :f :txn :value [[:append x 1] [:r y []]]}
{:process 1 :type :ok :f :txn :value [[:append y 1] [:r x []]]}
`

// asked has reads without a place for the answer, as Elle takes them, and no :f.
const asked = `{:process 0 :type :invoke :value [[:append x 1]]}
{:process 0 :type :ok :value [[:append x 1]]}
{:process 1 :type :invoke :value [[:r x] [:r y]]}
{:process 1 :type :ok :value [[:r x [1]] [:r y nil]]}
`

const aborted = `{:process 0 :type :invoke :f :txn :value [[:append x 1]]}
{:process 0 :type :fail :f :txn :value [[:append x 1]]}
{:process 1 :type :invoke :f :txn :value [[:r x nil]]}
{:process 1 :type :ok :f :txn :value [[:r x [1]]]}
`

const registers = `{:process 0 :type :invoke :f :txn :value [[:w x 1] [:w y 1]]}
{:process 0 :type :ok :f :txn :value [[:w x 1] [:w y 1]]}
{:process 1 :type :invoke :f :txn :value [[:r x nil] [:r y nil]]}
{:process 1 :type :ok :f :txn :value [[:r x 1] [:r y nil]]}
`

// TestCheckSaysWhatIsVerified: where nothing but the search has looked at the
// reason, nothing is called verified.
func TestCheckSaysWhatIsVerified(t *testing.T) {
	for _, c := range []struct{ text, model, level, reason, proof string }{
		{aborted, "list-append", "serializable", "G1a", "certificate: verified"},
		{registers, "rw-register", "read-atomic", "fractured-read", "certificate: verified"},
		{registers, "rw-register", "serializable", "G-single", "certificate: verified"},
		{"w(1,1,0,0)\nr(1,1,1,1)\nr(1,0,1,2)\n", "rw-register", "causal", "causality", "certificate: verified"},
	} {
		code, out, err := command("check", write(t, c.text), "--model="+c.model, "--consistency="+c.level)
		if code != exitBad || !strings.Contains(out, c.reason) || !strings.Contains(out, c.proof) {
			t.Errorf("exit %d:\n%s%s", code, out, err)
		}
	}
}

func TestCheckTransactions(t *testing.T) {
	if code, out, err := command("check", write(t, asked), "--model=list-append", "--consistency=serializable"); code !=
		exitOK || !strings.Contains(out, "holds (2 transactions") {
		t.Errorf("without f: exit %d:\n%s%s", code, out, err)
	}
	path := write(t, skew)
	for _, c := range []struct {
		model, level string
		code         int
		says         string
	}{
		{"list-append", "serializable", exitBad, "write-skew:"},
		{"list-append", "serializable", exitBad, "certificate: verified"},
		{"list-append", "snapshot-isolation", exitOK, "certificate: verified"},
		{"list-append", "linearizable", exitUsage, "for model list-append: read-committed"},
		{"rw-register", "serializable", exitUsage, `line 1: a rw-register has no operation "append"`},
	} {
		code, out, err := command("check", path, "--model", c.model, "--consistency", c.level)
		if code != c.code || !strings.Contains(out+err, c.says) {
			t.Errorf("%s %s: exit %d, want %d with %q:\n%s%s", c.model, c.level, code, c.code, c.says, out, err)
		}
	}
}

// TestCheckOfMany: the worst verdict counts, and an order is written.
func TestCheckOfMany(t *testing.T) {
	good, bad := write(t, strings.Replace(stale, `"value":null`, `"value":1`, 1)), write(t, stale)
	order := filepath.Join(t.TempDir(), "order")
	if code, _, err := command("check", bad, good); code != exitBad {
		t.Errorf("exit %d: %s", code, err)
	}
	if code, _, err := command("check", good, "--order", order); code != exitOK {
		t.Errorf("exit %d: %s", code, err)
	}
	text, err := os.ReadFile(order)
	if err != nil || strings.Count(string(text), "\n") != 2 {
		t.Errorf("%v: %q", err, text)
	}
	if code, _, err := command("check", good, bad, "--certificate", order); code != exitUsage {
		t.Errorf("a certificate of two: exit %d: %s", code, err)
	}
}

// TestCheckWritesCertificates: what proves a verdict is in the file that the
// command names.
func TestCheckWritesCertificates(t *testing.T) {
	for _, c := range []struct{ text, args, has string }{
		{stale, "--consistency=linearizable", `"core":[0,1]`},
		{stale, "--consistency=causal", `"order":[0,1]`},
		{stale, "--consistency=pram", `{"session":1,"order":[1,0]}`},
		{stale, "--consistency=sequential", `"order":[1,0]`},
		{skew, "--model=list-append --consistency=serializable", `"anomaly":"write-skew","cycle":[{"from":0,"to":1,` +
			`"why":"rw","key":"y","new":"1"}`},
		{skew, "--model=list-append --consistency=snapshot-isolation", `"order":[0,1],"starts":[0,0]}`},
	} {
		path := filepath.Join(t.TempDir(), "certificate")
		args := append([]string{"check", write(t, c.text), "--certificate", path}, strings.Fields(c.args)...)
		_, out, _ := command(args...)
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), c.has) {
			t.Errorf("%s: %v: want %s in\n%s%s", c.args, err, c.has, text, out)
		}
		if !strings.Contains(out, "verified and written to "+path) || !strings.Contains(string(text), `{"verdict":"`) {
			t.Errorf("%s: %s%s", c.args, out, text)
		}
	}
	if code, _, err := command("check", write(t, stale), "--certificate=/no/such/file"); code != exitUsage {
		t.Errorf("a file that cannot be: exit %d: %s", code, err)
	}
}

// TestCheckMaps: a map is neither a list nor a pair of a key and a value.
func TestCheckMaps(t *testing.T) {
	op := func(f, in, out string) string {
		event := `{"process":0,"type":"%s","f":"` + f + `","value":%s}` + "\n"
		return fmt.Sprintf(event+event, "invoke", in, "ok", out)
	}
	a, b := `{"a":1}`, `{"b":2}`
	for _, c := range []struct {
		args, text string
		code       int
	}{
		{"--model=set", op("add", "1", "1") + op("read", "null", a), exitUsage},
		{"--model=cas", op("cas", a, a), exitUsage},
		{"--model=list-append --consistency=serializable", op("txn", `[["r",1,null]]`, `[["r",1,`+a+`]]`), exitUsage},
		{"--model=register", op("write", a, a) + op("write", b, b) + op("read", "null", b), exitOK},
		{"--model=register", op("write", a, a) + op("write", b, b) + op("read", "null", a), exitBad},
	} {
		args := append([]string{"check", write(t, c.text)}, strings.Fields(c.args)...)
		if code, out, err := command(args...); code != c.code {
			t.Errorf("check %s: exit %d, want %d:\n%s%s\n%s", c.args, code, c.code, out, err, c.text)
		}
	}
}

// TestCheckAdvisesTimeout: a longer timeout is advised only if the time ran out.
func TestCheckAdvisesTimeout(t *testing.T) {
	for timeout, advised := range map[string]bool{"1h": false, "1ns": true} {
		code, _, err := command("check", write(t, stale), "--consistency=convergence", "--timeout="+timeout)
		if code != exitUnknown || strings.Contains(err, "--timeout") != advised {
			t.Errorf("--timeout=%s: exit %d: %s", timeout, code, err)
		}
	}
}
