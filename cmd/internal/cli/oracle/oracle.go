// Package oracle implements "althing oracle" and "althing sim oracle".
package oracle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
	"althing/server/telemetry"
)

// Commands are those of althing oracle.
type Commands struct {
	Up     upCommand     `cmd:"" help:"Run a network on this machine, with sources of its own."`
	Serve  serveCommand  `cmd:"" help:"Run one operator of a network."`
	Test   testCommand   `cmd:"" help:"Fetch the sources once, and show how the value of each feed comes about."`
	Get    getCommand    `cmd:"" help:"Print the latest values, or the history of a feed, after checking the signatures."`
	Verify verifyCommand `cmd:"" help:"Verify a report, or equivocation evidence, offline."`
	Status statusCommand `cmd:"" help:"Show which operators take part, which feeds are dead, and who deviated."`
	Store  storeCommand  `cmd:"" help:"Keep feeds with their signatures in a cluster with the etcd API."`
	Deploy deployCommand `cmd:"" help:"Create the contract that verifies the network's reports on an EVM chain."`
	Relay  relayCommand  `cmd:"" help:"Submit new reports, and rotations of the operators, to the contract."`
	Call   callCommand   `cmd:"" help:"Read a feed from its contract, or pull a report through the contract."`

	Address addressCommand `cmd:"" help:"Print the address with which an operator signs for contracts."`
	Rotate  rotateCommand  `cmd:"" help:"Sign the handover to the next operators, which readers and contracts follow."`
}

const (
	configName = "feeds.yaml"
	upDir      = "oracle-data"
)

// load reads a configuration. Without a name it takes the one in this folder, or that of althing oracle up.
func load(name string) (*feeds.Config, string, error) {
	for _, usual := range []string{configName, filepath.Join(upDir, configName)} {
		if _, err := os.Stat(usual); name == "" && !errors.Is(err, fs.ErrNotExist) {
			name = usual
		}
	}
	if name == "" {
		return nil, "", terminal.Usage(errors.New("there is no feeds.yaml in this folder: name the configuration of " +
			"the network, or start one with althing oracle up"))
	}
	text, err := textfile.ReadFile(name, feeds.MaxFileBytes)
	if err != nil {
		return nil, name, terminal.Ending(err, terminal.ExitUsage)
	}
	c, err := feeds.Parse(text)
	if err != nil {
		return nil, name, badFile(name, "%w", err)
	}
	c.Rotations, err = loadRotations(rotationsBeside(name))
	return c, name, err
}

func badFile(name, format string, args ...any) error {
	return terminal.Ending(fmt.Errorf("%s: %w", name, fmt.Errorf(format, args...)), terminal.ExitUsage)
}

// networkFlags are for commands that need the operators' keys.
type networkFlags struct {
	Config string `env:"ALTHING_ORACLE_CONFIG" placeholder:"FILE"`
}

// FlagHelp implements terminal.FlagHelper.
func (networkFlags) FlagHelp() map[string]string {
	return map[string]string{
		"config": "Configuration of the network (default: feeds.yaml, or else oracle-data/feeds.yaml).",
	}
}

func (f *networkFlags) network() (c *feeds.Config, err error) {
	if c, f.Config, err = load(f.Config); err == nil && c.Network == nil {
		return nil, badFile(f.Config, "it names no operators: add network and operators, or use --config with the "+
			"file that has them")
	}
	return c, err
}

// readerFlags are for commands that ask the operators.
type readerFlags struct {
	networkFlags
	Timeout time.Duration `default:"5s" help:"Time to wait for each answer."`
}

func (f *readerFlags) connect() (*feeds.Config, *client.Client, error) {
	if f.Timeout <= 0 {
		return nil, nil, terminal.Wrong("timeout", f.Timeout, "expected more than 0")
	}
	c, err := f.network()
	if err != nil {
		return nil, nil, err
	}
	reader, err := client.New(c, f.Timeout)
	if err != nil {
		return nil, nil, badFile(f.Config, "%w", err)
	}
	reader = f.follow(context.Background(), reader)
	return reader.Config(), reader, nil
}

// follow returns the reader for the current operators. It saves the rotations that it learns of, so that the former
// operators cannot hide them later, and need not keep answering.
func (f *networkFlags) follow(ctx context.Context, reader *client.Client) *client.Client {
	next := reader.Follow(ctx)
	if rotations := next.Config().Rotations; len(rotations) > len(reader.Config().Rotations) {
		_ = replaceFile(rotationsBeside(f.Config), rotations) // In a read-only directory, each run learns them again.
	}
	return next
}

type outputFlag struct {
	Output string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

func logger(name string, format telemetry.Format, level slog.Level, to *terminal.Output) *slog.Logger {
	return telemetry.NewJournal(name, telemetry.Outlet{To: to.Err, Format: format, Level: level}).Log()
}
