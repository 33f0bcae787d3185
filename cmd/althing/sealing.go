package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"althing/confirm"
	"althing/internal/terminal"
	"althing/process"
	"althing/server/member"
)

// sealingFlags are for protocols whose members seal blocks by work.
type sealingFlags struct {
	BlockTime     time.Duration `default:"2s" placeholder:"TIME"`
	Confirmations int           `default:"6" placeholder:"N"`
	SealCPU       float64       `name:"seal-cpu" default:"0.1" placeholder:"PART"`
	riskFlags
}

// riskFlags choose the number of confirmations.
type riskFlags struct {
	Risk     float64 `placeholder:"CHANCE"`
	Attacker float64 `placeholder:"SHARE"`
}

// choose sets the confirmations that the flags ask for, if there are any. given says that --confirmations is there,
// and seals that the protocol has blocks.
func (r riskFlags) choose(confirmations *int, given, seals bool) error {
	if r == (riskFlags{}) {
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
	// minBlockTime is the shortest time between blocks: their times are whole seconds.
	minBlockTime = time.Second
	maxBlockTime = 24 * time.Hour
	// maxConfirmations make a write wait for a month with blocks of Bitcoin's pace.
	maxConfirmations = 4096
	// hashesPerSecond is what half of a processor tries. Where it is wrong, the first blocks come sooner or later
	// than the others.
	hashesPerSecond = 1 << 20
	// clusterCPU is the part of one processor with which all members of althing up seal blocks together.
	clusterCPU = 0.5
)

// sealing reads how blocks are sealed. The block time becomes a part of the protocol: members that differ in it would
// refuse each other's blocks.
func (s *serveCommand) sealing(p *plan) error {
	c := &p.config
	if err := s.riskFlags.choose(&s.Confirmations, s.chosen["confirmations"], c.Protocol.Facts.Seals); err != nil {
		return err
	}
	if !c.Protocol.Facts.Seals {
		for _, flag := range []string{"block-time", "confirmations", "seal-cpu"} {
			if s.chosen[flag] {
				return terminal.Wrong(flag, "", "only nakamoto seals blocks, and the protocol is %s", c.Protocol.Name)
			}
		}
		return nil
	}
	if s.SealCPU <= 0 || s.SealCPU > 1 {
		return terminal.Wrong("seal-cpu", s.SealCPU, "expected more than 0, and at most 1")
	}
	if err := checkBlocks(s.BlockTime, s.Confirmations); err != nil {
		return err
	}
	c.Sealing = member.Sealing{Interval: s.BlockTime, Effort: uint64(s.BlockTime.Seconds() * hashesPerSecond),
		Depth: s.Confirmations, Share: s.SealCPU}
	c.Election = max(c.Election, time.Duration(s.Confirmations)*s.BlockTime) // calls wait for longer than that
	c.Protocol.Variant = "--block-time=" + s.BlockTime.String()
	return nil
}

func checkBlocks(interval time.Duration, confirmations int) error {
	if interval < minBlockTime || interval > maxBlockTime {
		return terminal.Wrong("block-time", interval, "expected from %v to %v", minBlockTime, maxBlockTime)
	}
	if confirmations < 1 || confirmations > maxConfirmations {
		return terminal.Wrong("confirmations", confirmations, "expected from 1 to %d; althing calc confirmations "+
			"prints how sure each number is", maxConfirmations)
	}
	return nil
}

// blocks checks the flags about blocks of a new cluster, and completes them.
func (u *upCommand) blocks(p *process.Protocol) error {
	if err := u.choose(&u.Confirmations, u.Confirmations != 0, p.Facts.Seals); err != nil {
		return err
	}
	if !p.Facts.Seals {
		if u.BlockTime != 0 || u.Confirmations != 0 {
			return terminal.Wrong("block-time", u.BlockTime, "only nakamoto seals blocks, and the protocol is %s",
				p.Name)
		}
		return nil
	}
	if u.BlockTime == 0 {
		u.BlockTime = 2 * time.Second
	}
	if u.Confirmations == 0 {
		u.Confirmations = 6
	}
	return checkBlocks(u.BlockTime, u.Confirmations)
}

// tryChain is how to try a cluster whose members seal blocks.
func tryChain(c *cluster, endpoints string) string {
	risk := ""
	if r, err := confirm.Rosenfeld.Risk(0.1, c.Confirmations); err == nil {
		risk = fmt.Sprintf("; a member with 10%% of all power undoes one in %.0f", 1/r)
	}
	var b strings.Builder
	wait := time.Duration(c.Confirmations) * c.BlockTime
	fmt.Fprintf(&b, "  # Answered after %d blocks, about %v%s:\n", c.Confirmations, wait, risk)
	fmt.Fprintf(&b, "  etcdctl --command-timeout=%v --endpoints %s put greeting hello\n", 5*wait, endpoints)
	fmt.Fprintf(&b, "  # Answered immediately, with what has as many confirmations:\n")
	fmt.Fprintf(&b, "  etcdctl --endpoints %s get greeting --consistency=s\n", endpoints)
	fmt.Fprintf(&b, "  # Writes in newer blocks:\n  curl -s http://%s%s\n", c.Members[0].Client, member.UnconfirmedPath)
	fmt.Fprintf(&b, "  # The headers of the chain:\n")
	fmt.Fprintf(&b, "  curl -s http://%s%s -o headers.bin && althing check headers headers.bin\n", c.Members[0].Metrics,
		member.HeadersPath)
	return b.String()
}

const (
	helpRisk = "With nakamoto, in place of --confirmations: the chance that --attacker undoes an answered write " +
		"(default 0.001)."
	helpAttacker = "With nakamoto, for --risk: an attacker's share of the power (default 0.1)."
)
