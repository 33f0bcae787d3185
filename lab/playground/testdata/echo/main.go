// Command echo serves the page with a protocol that is not in the catalogue, for the test in tools/browser.
package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os/signal"
	"syscall"

	"althing/lab/playground"
	"althing/process"
)

// An echo sends a request to another replica, and each message back to its sender.
type echo struct{ self process.ID }

type said struct{ Text string }

func (*said) Kind() string                            { return "Said" }
func (s *said) AppendBinary(b []byte) ([]byte, error) { return append(b, s.Text...), nil }

func (e *echo) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Submit:
		out.Send(e.self%2+1, &said{string(in.Reqs[0].Cmd)})
	case process.Receive:
		out.Send(in.From, in.Msg)
	}
}
func (e *echo) Clone() process.Process                           { return e }
func (e *echo) AppendState(b []byte) []byte                      { return b }
func (e *echo) Status() process.Status                           { return process.Status{Role: "echo"} }
func (e *echo) Progress(b []process.Progress) []process.Progress { return b }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	p := process.Protocol{Name: "echo", New: func(c process.Config) process.Process { return &echo{c.Self} },
		Decode: func(b []byte) (process.Msg, error) { return &said{string(b)}, nil }}
	fmt.Println("Look at it:", httptest.NewServer(playground.Handler([]process.Protocol{p}, nil)).URL)
	<-ctx.Done()
}
