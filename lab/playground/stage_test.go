package playground

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol"
)

// TestEveryProtocolPlays: each protocol of the catalogue runs by itself, is explained, and goes back as it came.
func TestEveryProtocolPlays(t *testing.T) {
	for _, p := range protocol.All {
		play := &Play{Protocol: p.Name, Replicas: 4, Seed: 1, Run: 60}
		first, err := Perform(protocol.All, play)
		if err != nil || first.Violation != "" || len(first.Replicas) != 4 || len(first.Events) < 4 {
			t.Errorf("%s: %v, %+v", p.Name, err, first)
			continue
		}
		if s := About(p); len(s.Steps) < 2 || s.Messages == "" || s.About == "" {
			t.Errorf("%s is not explained: %+v", p.Name, s)
		}
		again, err := Perform(protocol.All, &Play{Protocol: p.Name, Replicas: 4, Seed: 1, Actions: first.Actions})
		if err != nil || text(t, again) != text(t, first) {
			t.Errorf("%s: the same actions come to something else: %v", p.Name, err)
		}
	}
}

func text(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestPlay has a leader elected, a request committed, and the leader crash.
func TestPlay(t *testing.T) {
	p := &Play{Protocol: "raft", Replicas: 3, Seed: 3, Run: 40}
	perform := func(more ...Action) *Scene {
		t.Helper()
		p.Actions = append(p.Actions, more...)
		s, err := Perform(protocol.All, p)
		if err != nil || s.Cannot != "" || s.Violation != "" {
			t.Fatalf("%v, %+v", err, s)
		}
		p.Actions = s.Actions
		return s
	}
	leader := perform().Replicas[0].Leader
	if leader == 0 {
		t.Fatal("no leader was elected")
	}
	s := perform(Action{Do: "submit", Node: leader, Text: "put k v"})
	if len(s.Answers) != 1 || !strings.HasPrefix(s.Answers[0], "put k v at ") {
		t.Errorf("the client was told %q", s.Answers)
	}
	s = perform(Action{Do: "crash", Node: leader})
	if r := s.Replicas[leader-1]; r.State != "down" || s.Replicas[leader%3].Leader == leader {
		t.Errorf("after the crash of %d: %+v", leader, s.Replicas)
	}
	p.Run = 0
	for _, wrong := range []Action{{Do: "crash", Node: leader}, {Do: "deliver", Flight: 1 << 40}, {Do: "sync", Node: 9},
		{Do: "fly"}, {Do: "timeout", Node: 1, Timer: 200}, {Do: "cut", Node: 1, Peer: 77}} {
		q := *p
		q.Actions = append(slices.Clone(p.Actions), wrong)
		if s, err := Perform(protocol.All, &q); err != nil || s.Cannot == "" || len(s.Actions) != len(p.Actions) {
			t.Errorf("%+v: %v, %q", wrong, err, s.Cannot)
		}
	}
	for _, wrong := range []Play{{Protocol: "none", Replicas: 3}, {Protocol: "raft"}, {Protocol: "raft", Replicas: 99},
		{Protocol: "raft", Replicas: 3, Run: 1 << 30}, {Protocol: "raft", Replicas: 3, Run: -1}} {
		if _, err := Perform(protocol.All, &wrong); err == nil {
			t.Errorf("%+v was played", wrong)
		}
	}
}

// TestBlocksAreFound: where work is proved, a play goes on by itself, too, and a request is committed.
func TestBlocksAreFound(t *testing.T) {
	p := &Play{Protocol: "nakamoto", Replicas: 3, Seed: 1, Run: 900,
		Actions: []Action{{Do: "submit", Node: 1, Text: "put k v"}, {Do: "seal", Node: 2}}}
	s, err := Perform(protocol.All, p)
	if err != nil || s.Cannot != "" || s.Violation != "" || s.Replicas[0].Commit == 0 || len(s.Answers) != 1 {
		t.Errorf("%v, %q, %q, %+v, %q", err, s.Cannot, s.Violation, s.Replicas, s.Answers)
	}
}

// An echo is a protocol of a few lines. What is submitted to it goes to its neighbour, which commits it.
type echo struct{ self process.ID }

type said struct{ process.Request }

func (*said) Kind() string                            { return "Said" }
func (s *said) AppendBinary(b []byte) ([]byte, error) { return append(b, s.Cmd...), nil }

func (e *echo) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Submit:
		out.Send(e.self%2+1, &said{in.Reqs[0]})
	case process.Receive:
		out.Send(in.From, in.Msg)
	}
}
func (e *echo) Clone() process.Process                           { return e }
func (e *echo) AppendState(b []byte) []byte                      { return b }
func (e *echo) Status() process.Status                           { return process.Status{Role: "echo"} }
func (e *echo) Progress(b []process.Progress) []process.Progress { return b }

// TestAnyProtocol: what the page needs comes from the contract.
func TestAnyProtocol(t *testing.T) {
	p := process.Protocol{Name: "echo", New: func(c process.Config) process.Process { return &echo{c.Self} },
		Decode: func(b []byte) (process.Msg, error) { return &said{process.Request{Cmd: b}}, nil }}
	s := httptest.NewServer(Handler([]process.Protocol{p}, nil))
	defer s.Close()
	ask := func(body string, want int) string {
		t.Helper()
		a, err := http.Post(s.URL+"/play", "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		var all json.RawMessage
		if a.StatusCode != want {
			t.Fatalf("%s: %s", body, a.Status)
		}
		_ = json.NewDecoder(a.Body).Decode(&all) // an error is no JSON
		return string(all)
	}
	got := ask(`{"protocol":"echo","replicas":2,"seed":1,"run":5,
		"actions":[{"do":"submit","node":1,"text":"hello"}]}`, 200)
	if strings.Count(got, `"msg":"Said"`) < 5 || !strings.Contains(got, `"role":"echo"`) {
		t.Error(got)
	}
	ask(`{"protocol":"echo","replicas":2,"seed":1,"actions":[{"did":"submit"}]}`, 400)
	ask(`no play`, 400)
	for path, want := range map[string]string{"/catalog": `"name":"echo"`, "/record": "null", "/": "<!doctype html>"} {
		a, err := http.Get(s.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 1000)
		n, _ := a.Body.Read(b)
		a.Body.Close()
		if !strings.Contains(string(b[:n]), want) {
			t.Errorf("%s: %s", path, b[:n])
		}
	}
}

// TestReadRecord reads a run, and refuses what is none.
func TestReadRecord(t *testing.T) {
	r, err := ReadRecord("x", strings.NewReader(`{"althing":2,"protocol":"raft","seed":7}
{"t":5,"seq":1,"kind":"crash","node":2}
`))
	if err != nil || len(r.Events) != 1 || fmt.Sprint(r.Events[0].Lines) != "[crash 2 (0 records)]" {
		t.Errorf("%v, %+v", err, r)
	}
	if _, err := ReadRecord("x", strings.NewReader("hello")); err == nil {
		t.Error("no trace was read")
	}
}
