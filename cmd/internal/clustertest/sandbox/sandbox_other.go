//go:build !linux

package sandbox

import (
	"context"
	"errors"
	"io"
	"net"
)

var errNotLinux = errors.New("starting nodes needs Linux namespaces; on this system, only --endpoints works")

// Enter fails on this system, so nothing else in this file is called.
func Enter(context.Context, any, io.Writer, io.Writer) (int, error) { return 0, errNotLinux }

// Attach needs Linux.
func Attach(any, func()) (context.Context, error) { return nil, errNotLinux }

// RunAgent needs Linux.
func RunAgent() error { return errNotLinux }

// CanSwitchUser needs Linux.
func CanSwitchUser() bool { return false }

// A Network needs Linux.
type Network struct{ Nodes []Node }

// NewNetwork needs Linux.
func NewNetwork([]Host, []io.Writer, string) (*Network, error) { return nil, errNotLinux }

// Drop needs Linux.
func (*Network) Drop([]Drop) error { return errNotLinux }

// Close needs Linux.
func (*Network) Close() {}

// A Node needs Linux.
type Node interface {
	Start(Command) <-chan Exit
	Run(context.Context, Command) Exit
	Kill()
	Pause()
	Resume()
	HasProcesses() bool
	InNetwork(func() error) error
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}
