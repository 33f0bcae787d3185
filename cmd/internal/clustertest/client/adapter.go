package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"althing/cmd/internal/clustertest/testfile"
)

const (
	// minOpenTimeout leaves an interpreter time to start on a busy machine.
	minOpenTimeout = 10 * time.Second
	// maxReplyBytes bounds a line of an adapter, which may hold a whole set.
	maxReplyBytes = 64 << 20
)

// An adapterConn is a process that speaks JSON lines. docs/testing/adapters.md specifies the protocol.
type adapterConn struct {
	*Config
	process       *exec.Cmd
	input, output *os.File
	lines         chan []byte // that are not empty; closed at the end of the output
	tooLong       bool        // set before lines is closed
}

// A greeting is the first request to an adapter.
type greeting struct {
	F        string  `json:"f"`
	Workload string  `json:"workload"`
	Node     Node    `json:"node"`
	Nodes    []Node  `json:"nodes"`
	Port     int     `json:"port,omitempty"`
	Timeout  float64 `json:"timeout"` // in seconds
}

type reply struct {
	Type  string `json:"type"`
	Value any    `json:"value"`
	Error any    `json:"error"`
}

func openAdapter(ctx context.Context, c *Config) (Conn, error) {
	a := &adapterConn{Config: c, process: exec.Command("/bin/sh", "-ec", c.Command)}
	if err := a.start(); err != nil {
		return nil, fmt.Errorf("start the adapter: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, max(c.Timeout.Duration, minOpenTimeout))
	defer cancel()
	_, err := a.call(ctx, greeting{"open", c.Workload, c.Nodes[0], c.Nodes, c.Port, c.Timeout.Seconds()})
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("the adapter did not answer open; it must flush its output after each line")
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

func (a *adapterConn) start() (err error) {
	var stdin, stdout *os.File
	if stdin, a.input, err = os.Pipe(); err != nil {
		return err
	}
	defer stdin.Close()
	if a.output, stdout, err = os.Pipe(); err != nil {
		a.input.Close()
		return err
	}
	defer stdout.Close()
	p := a.process
	p.Dir, p.Stdin, p.Stdout, p.Stderr, p.WaitDelay = a.Dir, stdin, stdout, a.Log, time.Second
	p.Env, p.SysProcAttr = append(os.Environ(), "PYTHONUNBUFFERED=1"), &syscall.SysProcAttr{Setpgid: true}
	if err = a.InNetwork(p.Start); err != nil {
		a.input.Close()
		a.output.Close()
		return err
	}
	a.lines = make(chan []byte)
	go a.receive()
	return nil
}

func (a *adapterConn) receive() {
	defer close(a.lines)
	lines := bufio.NewScanner(a.output)
	for lines.Buffer(nil, maxReplyBytes); lines.Scan(); {
		if line := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff"))); len(line) > 0 {
			a.lines <- bytes.Clone(line)
		}
	}
	a.tooLong = errors.Is(lines.Err(), bufio.ErrTooLong)
}

func (a *adapterConn) Close() {
	_ = syscall.Kill(-a.process.Process.Pid, syscall.SIGKILL)    // It may have exited.
	_ = a.process.Wait()                                         // It reports the kill.
	for err := error(nil); err == nil || err == syscall.EINTR; { // The runner is PID 1, and inherits the orphans.
		_, err = syscall.Wait4(-a.process.Process.Pid, nil, 0, nil)
	}
	a.input.Close()
	a.output.Close()
	for range a.lines {
	}
}

func (a *adapterConn) call(ctx context.Context, request any) (any, error) {
	select {
	case line, open := <-a.lines: // It would be taken for the reply to this request, and so on for all later ones.
		if open {
			return nil, Fatal{fmt.Errorf("the adapter wrote %.200q without a request: expected one reply to each",
				line)}
		}
	default:
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = a.input.SetDeadline(deadline) // Pipes have deadlines.
	}
	_ = json.NewEncoder(a.input).Encode(request) // If it fails, so does the wait for the reply.
	select {
	case line, open := <-a.lines:
		if open {
			return parseReply(line)
		} else if a.tooLong {
			return nil, Fatal{fmt.Errorf("the adapter wrote a line of more than %d MiB", maxReplyBytes>>20)}
		}
		return nil, errors.New("the adapter exited")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// absent is the value of a reply that has none, which differs from null.
type absent struct{}

func parseReply(line []byte) (any, error) {
	r := reply{Value: absent{}}
	d := json.NewDecoder(bytes.NewReader(line))
	d.UseNumber()
	if err := d.Decode(&r); err != nil || d.Decode(new(any)) != io.EOF ||
		!slices.Contains([]string{"ok", "fail", "info"}, r.Type) {
		return nil, Fatal{fmt.Errorf("the adapter wrote %.200q: expected one line of JSON with the type ok, fail or "+
			"info; other output belongs on standard error", line)}
	}
	var reason string
	if r.Error != nil {
		reason = fmt.Sprint(r.Error)
	}
	switch {
	case r.Type == "ok":
		return r.Value, nil
	case r.Type == "info":
		return nil, errors.New(cmp.Or(reason, "the adapter does not know the outcome"))
	case reason != "":
		return nil, Failure{errors.New(reason)}
	}
	return nil, ErrRefused
}

func (a *adapterConn) Do(ctx context.Context, op Op) (any, error) {
	value, err := a.call(ctx, op)
	if err != nil {
		return nil, err
	}
	result, expected := interpret(a.Workload, op, value)
	if expected != "" {
		request, _ := json.Marshal(op) // Both have been through JSON before.
		answer, _ := json.Marshal(value)
		got := fmt.Sprintf("the value %.200s", answer)
		if value == (absent{}) {
			got = "no value"
		}
		return nil, Fatal{fmt.Errorf("the adapter answered %s with %s: expected %s", request, got, expected)}
	}
	return result, nil
}

// interpret converts the value of a reply to the result of an operation. If it cannot, it says what was expected.
func interpret(workload string, op Op, value any) (result any, expected string) {
	switch {
	case op.F == "txn":
		return interpretActions(op.Value.([]Action), value)
	case op.F != "read" && op.F != "acquire":
		if value == false { // It would be recorded as a success.
			return nil, `the type "fail" if the operation did not take effect`
		}
		return nil, ""
	case workload == testfile.Set:
		if list, ok := scalars(value); ok {
			return list, ""
		}
		return nil, "a list of the set's elements, if only []"
	case workload == testfile.Bank:
		stored, ok := value.(map[string]any)
		all := Balances{}
		for account, balance := range stored {
			all[account], _ = scalar(balance)
			_, integer := all[account].(int64)
			ok = ok && (integer || balance == nil)
		}
		if !ok {
			return nil, "an object with an integer for each account"
		}
		return all, ""
	}
	result, ok := scalar(value)
	if _, integer := result.(int64); !ok || !integer && (op.F == "acquire" || workload == testfile.Counter &&
		value != nil) {
		return nil, "an integer, or null if a read finds none"
	}
	return result, ""
}

func interpretActions(asked []Action, value any) (result any, expected string) {
	const shape = "the list of the request, with a list, if only [], in the place of each null"
	answered, _ := value.([]any)
	if len(answered) != len(asked) {
		return nil, shape
	}
	actions := slices.Clone(asked)
	for i, a := range actions {
		answer, _ := answered[i].([]any)
		if len(answer) != len(a) || answer[0] != a[0] || fmt.Sprint(answer[1]) != fmt.Sprint(a[1]) {
			return nil, shape
		}
		if list, ok := scalars(answer[2]); !a.appends() && ok {
			actions[i][2] = list
		} else if !a.appends() {
			return nil, shape
		}
	}
	return actions, ""
}

// scalar accepts a number as a string too, because most stores return strings.
func scalar(value any) (result any, ok bool) {
	switch v := value.(type) {
	case nil:
		return nil, true
	case json.Number:
		if f, err := v.Float64(); err == nil && bytes.ContainsAny([]byte(v), ".eE") && f == float64(int64(f)) {
			return int64(f), true
		}
		return parse(v.String()), true
	case string:
		return parse(v), true
	}
	return nil, false
}

// scalars accepts a list. It does not take null for an empty one: an adapter that forgets to read would seem to show
// that everything was lost.
func scalars(value any) (list []any, ok bool) {
	items, ok := value.([]any)
	list = make([]any, len(items))
	for i, item := range items {
		var plain bool
		list[i], plain = scalar(item)
		ok = ok && plain && item != nil
	}
	return list, ok
}
