package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"time"

	"althing/cmd/internal/clustertest/testfile"
)

func classify(result any, err error) string {
	_, failed := errors.AsType[Failure](err)
	_, fatal := errors.AsType[Fatal](err)
	switch {
	case errors.Is(err, ErrRefused):
		return "refused"
	case failed:
		return "failed"
	case fatal:
		return "fatal"
	case err != nil:
		return "unknown"
	}
	text, _ := json.Marshal(result)
	return string(text)
}

func TestAdapterReplies(t *testing.T) {
	read, write := Op{F: "read"}, Op{F: "write", Value: int64(1)}
	txn := Op{F: "txn", Value: []Action{{"append", int64(1), int64(2)}, {"r", int64(1), nil}}}
	says := func(reply string) string { return "echo '" + reply + "'" }
	value := func(v string) string { return says(`{"type":"ok","value":` + v + `}`) }
	for _, c := range []struct {
		workload     string
		op           Op
		script, want string
	}{
		{"register", read, value("7"), "7"},
		{"register", read, value(`"7"`), "7"},
		{"register", read, value("7.0"), "7"},
		{"register", read, value(`"garbage"`), `"garbage"`},
		{"register", read, "echo; printf '%s\\r\\n' '{\"type\":\"ok\",\"value\":null}'", "null"},
		{"register", read, says(`{"type":"ok"}`), "fatal"},
		{"register", read, value("[7]"), "fatal"},
		{"register", write, value("false"), "fatal"},
		{"register", write, says(`{"type":"fail"}`), "refused"},
		{"register", write, says(`{"type":"fail","error":"read-only"}`), "failed"},
		{"register", write, says(`{"type":"info"}`), "unknown"},
		{"register", write, "exit 1", "unknown"},
		{"register", write, says("connecting..."), "fatal"},
		{"register", write, says(`{"type":"done"}`), "fatal"},
		{"set", read, value(`["1",2]`), "[1,2]"},
		{"set", read, value("null"), "fatal"},
		{"set", read, value("[]"), "[]"},
		{"set", read, value("3"), "fatal"},
		{"counter", read, value(`"x"`), "fatal"},
		{"bank", read, value(`{"0":"5"}`), `{"0":5}`},
		{"bank", read, value("[5]"), "fatal"},
		{"lock", Op{F: "acquire"}, value("true"), "fatal"},
		{"list-append", txn, value(`[["append",1,2],["r",1,["2"]]]`), `[["append",1,2],["r",1,[2]]]`},
		{"list-append", txn, value(`[["r",1,[2]]]`), "fatal"},
		{"list-append", txn, value(`[["append",1,2],["r",1,null]]`), "fatal"},
	} {
		conn := open(t, c.workload, c.script)
		if got := classify(conn.Do(t.Context(), c.op)); got != c.want {
			t.Errorf("%s %s, %s: got %s, want %s", c.workload, c.op.F, c.script, got, c.want)
		}
	}
}

func TestAdapterThatRepliesUnasked(t *testing.T) {
	conn := open(t, "set", `yes '{"type":"ok"}'`)
	for got := ""; got != "fatal"; time.Sleep(time.Millisecond) {
		if got = classify(conn.Do(t.Context(), Op{F: "add"})); got != "fatal" && got != "null" {
			t.Fatalf("got %s", got)
		}
	}
}

func TestAdapterThatHangs(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if got := classify(open(t, "set", `printf '{"type":'; sleep 600`).Do(ctx, Op{F: "add"})); got != "unknown" {
		t.Errorf("got %s", got)
	}
}

// open starts an adapter that runs a script when it gets its first operation.
func open(t *testing.T, workload, script string) Conn {
	t.Helper()
	conn, err := Open(t.Context(), &Config{Workload: workload, Nodes: []Node{{}}, Log: io.Discard,
		InNetwork: func(f func() error) error { return f() }, Client: testfile.Client{Type: testfile.Adapter,
			Timeout: testfile.Duration{Duration: time.Minute},
			Command: `read x; echo '{"type":"ok"}'; read x; ` + script}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}
