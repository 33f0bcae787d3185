package oracle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/oracle/evm"
	"althing/server/ethrpc"
	"althing/server/oraclenode/client"
	"althing/server/oraclerelay"
	"althing/server/telemetry"
)

type relayCommand struct {
	Feeds []string `arg:"" optional:"" help:"Names of feeds (default: all that are numbers)."`
	readerFlags
	targetFlags
	payerFlags
	Poll      time.Duration `default:"1s" help:"Time between looks at the chain and the operators."`
	BumpAfter time.Duration `default:"30s" help:"Raise the fees of a transaction that is not mined after this time."`
	Takeover  time.Duration `default:"1m" help:"Time to leave an update to the relay that made the last one."`
	Once      bool          `help:"Exit as soon as the contract has the current reports."`
}

const (
	// repeatTime is how often a lasting failure is logged.
	repeatTime = time.Minute
	// maxCauses bounds the failures that are logged in that time.
	maxCauses = 16
	// maxFailures is how many consecutive steps may fail with --once. Operators need a moment to sign a new target.
	maxFailures = 10
)

// Run relays until a signal. Once it has started, it outlasts failures of the operators and of the node.
func (r *relayCommand) Run(to *terminal.Output) error {
	ctx, stop := terminal.Interrupted()
	defer stop()
	relay, err := r.start(ctx, logger("relay", telemetry.Text, slog.LevelInfo, to))
	if err != nil {
		return err
	}
	var failures int
	var warned bool
	var causes recentCauses
	for poll := time.Tick(r.Poll); ; {
		err := relay.Step(ctx, time.Now())
		switch {
		case ctx.Err() != nil && r.Once:
			return errors.New("interrupted before the contract had the current reports")
		case ctx.Err() != nil:
			return nil
		case err == nil && r.Once && relay.CaughtUp():
			_, err = fmt.Fprintf(to.Out, "The contract at %v has the current reports.\n", relay.Target.Address)
			return err
		case err == nil:
			if failures = 0; warned {
				warned = false
				relay.Log.Info("relaying again")
			}
		case r.Once && failures >= maxFailures:
			return err
		default:
			if failures++; causes.add(err, time.Now()) {
				warned = true
				relay.Log.Warn("could not relay everything: trying again", "error", err)
			}
		}
		select {
		case <-ctx.Done():
		case <-poll:
		}
	}
}

// recentCauses are the kinds of failure that were logged in the current period of repeatTime.
type recentCauses struct {
	since time.Time
	kinds []string
}

// numbers matches what differs between failures of one kind: rounds, nonces, fees and hashes.
var numbers = regexp.MustCompile(`0x[[:xdigit:]]+|[0-9]+`)

// add reports whether a failure is of a new kind, and should be logged.
func (c *recentCauses) add(err error, now time.Time) bool {
	if now.Sub(c.since) >= repeatTime {
		c.since, c.kinds = now, nil
	}
	summary, _, _ := strings.Cut(err.Error(), "\n")
	kind := numbers.ReplaceAllString(summary, "")
	if len(c.kinds) >= maxCauses || slices.Contains(c.kinds, kind) {
		return false
	}
	c.kinds = append(c.kinds, kind)
	return true
}

// start checks the flags, the node and the contract.
func (r *relayCommand) start(ctx context.Context, log *slog.Logger) (*oraclerelay.Relay, error) {
	limit, err := r.feeLimit()
	switch {
	case err != nil:
		return nil, err
	case r.Poll <= 0:
		return nil, terminal.Wrong("poll", r.Poll, "expected more than 0")
	case r.BumpAfter <= 0:
		return nil, terminal.Wrong("bump-after", r.BumpAfter, "expected more than 0")
	case r.Takeover < 0:
		return nil, terminal.Wrong("takeover", r.Takeover, "expected 0 or more")
	}
	c, reader, err := r.connect()
	if err != nil {
		return nil, err
	}
	node, chainID, err := r.dial(ctx)
	if err != nil {
		return nil, err
	}
	target, err := r.choose(c, chainID)
	if err != nil {
		return nil, err
	}
	if _, err := oraclerelay.View(ctx, node, target.Address, evm.Epoch(), ethrpc.Latest, evm.DecodeUint); err != nil {
		return nil, err
	}
	payer, err := r.account(ctx, node)
	if err != nil {
		return nil, err
	}
	log.Info("relaying", "target", target.Name, "contract", target.Address.String(), "account", payer.Address.String())
	operators := func(ctx context.Context) *client.Client {
		reader = r.follow(ctx, reader)
		return reader
	}
	return &oraclerelay.Relay{Chain: node, Target: target, Account: payer, Log: log,
		Source: &oraclerelay.Reports{Node: node, Operators: operators, Target: target, Feeds: r.Feeds},
		Policy: oraclerelay.Policy{MaxFee: limit, BumpAfter: r.BumpAfter, Takeover: r.Takeover}}, nil
}
