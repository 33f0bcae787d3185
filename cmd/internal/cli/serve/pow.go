package serve

import (
	"cmp"
	"fmt"
	"time"

	"althing/cmd/internal/instance"
	"althing/confirm"
	"althing/internal/terminal"
	"althing/server/mode/pow"
)

// powFlags are for proof-of-work protocols.
type powFlags struct {
	BlockTime     time.Duration `default:"2s" placeholder:"TIME"`
	Confirmations int           `default:"6" placeholder:"N"`
	SealCPU       float64       `name:"seal-cpu" default:"0.1" placeholder:"PART"`
	// The default is about the rate of half a processor with SHA instructions. It equals DefaultHashRate.
	InitialHashRate uint32 `default:"1048576" placeholder:"N"`
	RiskFlags
}

// FlagHelp implements terminal.FlagHelper.
func (powFlags) FlagHelp() map[string]string {
	return map[string]string{
		"block-time": "Time between two blocks, with nakamoto. It never changes, and all members need the same.",
		"confirmations": "Blocks that confirm a write before it is acknowledged, with nakamoto; althing calc " +
			"confirmations prints how sure each number is.",
		"initial-hash-rate": "With nakamoto: the hashes per second of all members, for the first difficulty " +
			"(default 1048576). Too low a value lets early forks undo acknowledged writes. It never changes, and all " +
			"members need the same.",
		"seal-cpu": "With nakamoto: the share of one processor that the member spends on mining.",
	}
}

// RiskFlags derive the number of confirmations from an accepted risk.
type RiskFlags struct {
	Risk     float64 `placeholder:"CHANCE"`
	Attacker float64 `placeholder:"SHARE"`
}

// FlagHelp implements terminal.FlagHelper.
func (RiskFlags) FlagHelp() map[string]string {
	return map[string]string{
		"risk": "With nakamoto, in place of --confirmations: the chance that --attacker reverts an acknowledged " +
			"write (default 0.001).",
		"attacker": "With nakamoto, for --risk: an attacker's share of the hash power (default 0.1).",
	}
}

// Choose sets the confirmations if one of the flags is set. given reports that --confirmations is set too, and seals
// that the protocol uses proof of work.
func (r RiskFlags) Choose(confirmations *int, given, seals bool) error {
	if r == (RiskFlags{}) {
		return nil
	}
	risk, attacker := cmp.Or(r.Risk, 0.001), cmp.Or(r.Attacker, 0.1)
	switch {
	case !seals:
		return terminal.Wrong("risk", risk, "--risk and --attacker work only with --protocol=nakamoto")
	case given:
		return terminal.Wrong("confirmations", *confirmations, "--risk and --attacker choose them: leave it out")
	case !(risk > 0 && risk < 1):
		return terminal.Wrong("risk", risk, "expected a chance between 0 and 1, such as 0.001")
	case !(attacker > 0 && attacker < 0.5):
		return terminal.Wrong("attacker", attacker, "expected a share of the power below 0.5")
	}
	n, err := confirm.Rosenfeld.Blocks(attacker, risk)
	if err != nil || n > maxConfirmations {
		return terminal.Wrong("risk", risk, "it takes more than %d confirmations against this attacker",
			maxConfirmations)
	}
	*confirmations = n
	return nil
}

const (
	// maxConfirmations would make a write wait for a month at Bitcoin's block time.
	maxConfirmations = 4096
	// DefaultHashRate is left out of the variant, so that chains of 0.2 keep theirs. It must not change.
	DefaultHashRate = 1 << 20
)

// configureMining sets the proof-of-work parameters. The block time and the hash rate become part of the protocol's
// variant, because members that differ in them would refuse each other's blocks.
func (s *Command) configureMining(cfg *instance.Config) error {
	c := &cfg.Member
	if err := s.RiskFlags.Choose(&s.Confirmations, s.origin.Set["confirmations"], c.Protocol.Facts.Seals); err != nil {
		return err
	}
	if !c.Protocol.Facts.Seals {
		for _, flag := range []string{"block-time", "confirmations", "seal-cpu", "initial-hash-rate"} {
			if s.origin.Set[flag] {
				return terminal.Wrong(flag, "", "only nakamoto mines blocks, and the protocol is %s", c.Protocol.Name)
			}
		}
		return nil
	}
	if s.SealCPU <= 0 || s.SealCPU > 1 {
		return terminal.Wrong("seal-cpu", s.SealCPU, "expected more than 0, and at most 1")
	}
	if err := CheckBlocks(s.BlockTime, s.Confirmations); err != nil {
		return err
	}
	if s.InitialHashRate == 0 {
		return terminal.Wrong("initial-hash-rate", s.InitialHashRate, "expected more than 0")
	}
	effort := pow.Effort(s.BlockTime, s.InitialHashRate)
	cfg.Mode.Sealing = pow.Settings{Interval: s.BlockTime, Effort: effort, Depth: s.Confirmations, Share: s.SealCPU}
	c.Election = max(c.Election, time.Duration(s.Confirmations)*s.BlockTime) // Timeouts derive from it.
	c.Protocol.Variant = "--block-time=" + s.BlockTime.String()
	if s.InitialHashRate != DefaultHashRate {
		c.Protocol.Variant += fmt.Sprint(" --initial-hash-rate=", s.InitialHashRate)
	}
	return nil
}

// CheckBlocks validates --block-time and --confirmations.
func CheckBlocks(interval time.Duration, confirmations int) error {
	if interval < pow.MinBlockTime || interval > pow.MaxBlockTime {
		return terminal.Wrong("block-time", interval, "expected from %v to %v", pow.MinBlockTime, pow.MaxBlockTime)
	}
	if confirmations < 1 || confirmations > maxConfirmations {
		return terminal.Wrong("confirmations", confirmations, "expected from 1 to %d; althing calc confirmations "+
			"prints how sure each number is", maxConfirmations)
	}
	return nil
}
