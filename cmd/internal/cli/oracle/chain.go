package oracle

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/ethrpc"
)

// chainFlags are for commands that call a node of an EVM chain.
type chainFlags struct {
	RPC string `env:"ALTHING_ORACLE_RPC" default:"http://127.0.0.1:8545" placeholder:"URL" help:"Node of the chain."`
}

// rpcTimeout is the time to wait for each response of a node.
const rpcTimeout = 15 * time.Second

// dial returns a client of the node, and the ID of its chain.
func (f *chainFlags) dial(ctx context.Context) (*ethrpc.Client, uint64, error) {
	node, err := ethrpc.New(f.RPC, rpcTimeout)
	if err != nil {
		return nil, 0, terminal.Usage(fmt.Errorf("--rpc: %w", err)) // The URL may contain an API key.
	}
	id, err := node.ChainID(ctx)
	if err != nil {
		err = fmt.Errorf("%w: name a running node with --rpc, or start one with npx @foundry-rs/anvil", err)
	}
	return node, id, err
}

// targetFlags are for commands that use a deployed contract.
type targetFlags struct {
	chainFlags
	Target string `placeholder:"NAME" help:"Target in the configuration (default: the one on the node's chain)."`
}

// choose returns the target that the flag names, or else the only one on a chain.
func (f *targetFlags) choose(c *feeds.Config, chainID uint64) (target evm.Target, err error) {
	var names []string
	for _, t := range c.Targets {
		if t.ChainID == chainID {
			if names = append(names, t.Name); t.Name == f.Target {
				return t, nil
			}
			target = t
		}
	}
	switch {
	case len(names) == 0:
		err = fmt.Errorf("the configuration has no target on the node's chain, %d: use another --rpc, or create "+
			"one with althing oracle deploy", chainID)
	case len(names) > 1 || f.Target != "":
		err = terminal.Usage(fmt.Errorf("choose one of the targets on the node's chain with --target: %s",
			strings.Join(names, ", ")))
	}
	return target, err
}

// payerFlags are for commands that send transactions.
type payerFlags struct {
	KeyFile string  `placeholder:"FILE" help:"File with the paying account's private key (default: $ALTHING_ORACLE_KEY)."`
	MaxFee  float64 `default:"200" placeholder:"GWEI" help:"The most to pay for a unit of gas."`
}

const (
	keyVariable     = "ALTHING_ORACLE_KEY"
	maxKeyFileBytes = 1024
	weiPerGwei      = 1e9
	maxFeeGwei      = 1e6 // keeps fees far from overflow
)

// feeLimit returns the flag in wei.
func (f *payerFlags) feeLimit() (uint64, error) {
	if !(f.MaxFee*weiPerGwei >= 1 && f.MaxFee <= maxFeeGwei) {
		return 0, terminal.Wrong("max-fee", f.MaxFee, "expected more than 0, and at most %.0f", maxFeeGwei)
	}
	return uint64(math.Round(f.MaxFee * weiPerGwei)), nil
}

// account returns the account of the key, or else the first for which the node signs.
func (f *payerFlags) account(ctx context.Context, node *ethrpc.Client) (ethrpc.Account, error) {
	text, origin := os.Getenv(keyVariable), keyVariable
	if f.KeyFile != "" {
		b, err := textfile.ReadFile(f.KeyFile, maxKeyFileBytes)
		if _, isKey := evm.ParseKey(f.KeyFile); err != nil && isKey == nil {
			return ethrpc.Account{}, terminal.Usage(errors.New("--key-file takes the name of a file, not a key"))
		} else if err != nil {
			return ethrpc.Account{}, terminal.Ending(err, terminal.ExitUsage)
		}
		text, origin = string(b), f.KeyFile
	} else if text == "" {
		unlocked, err := node.Unlocked(ctx)
		if err != nil {
			return ethrpc.Account{}, err
		} else if len(unlocked) == 0 {
			return ethrpc.Account{}, terminal.Usage(errors.New("the node has no unlocked account: give the private " +
				"key of one that can pay, with --key-file or " + keyVariable))
		}
		return unlocked[0], nil
	}
	key, err := evm.ParseKey(text)
	if err != nil {
		return ethrpc.Account{}, badFile(origin, "%w", err)
	}
	return ethrpc.Account{Address: key.Address(), Key: &key}, nil
}
