package calc

import (
	"io"
	"time"

	"althing/confirm"
	"althing/internal/terminal"
)

type confirmationsCommand struct {
	Attacker float64       `short:"q" default:"0.1" help:"Attacker's share of the mining power, 0 to 1."`
	Blocks   int           `short:"z" default:"6"`
	Risk     float64       `default:"0.001" help:"Accepted probability that the payment is reversed."`
	Delay    time.Duration `placeholder:"TIME" help:"Time until all honest miners have a new block."`
	Interval time.Duration `default:"10m" help:"Mean time between two blocks."`
	form
}

// FlagHelp implements terminal.FlagHelper.
func (confirmationsCommand) FlagHelp() map[string]string {
	return map[string]string{
		"blocks": "Number of confirmations; the block with the payment is the first.",
	}
}

// Help has examples.
func (confirmationsCommand) Help() string {
	return `The probability that a payment is reversed, by each of the models in use, and the number of
blocks to wait for so that it stays below a risk:

  althing calc confirmations --attacker 0.3 --blocks 6
  althing calc confirmations --attacker 0.1 --risk 1e-6 -o json
  althing calc confirmations --attacker 0.4 --delay 10s --interval 15s

rosenfeld is exact; nakamoto approximates the same; strict needs fewer blocks, because the attacker
must overtake the honest chain and not only catch up. None of them knows of delays.

With --delay, the model delayed is rosenfeld's race if each honest block takes that long to reach the
other honest miners, and what these find meanwhile is lost. It is exact for an attacker that builds a
chain in private. For one that also shows different blocks to different miners only bounds are known.`
}

type confirmations struct {
	Attacker  float64     `json:"attacker_share"`
	Blocks    int         `json:"blocks"`
	Risk      float64     `json:"risk"`
	Models    []confirmed `json:"models"`
	Tolerable float64     `json:"tolerable_share"` // of an attacker, with the delay
	delay     time.Duration
	interval  time.Duration
}

type confirmed struct {
	Model  string  `json:"model"`
	About  string  `json:"about"`
	Undone float64 `json:"undone"`           // chance, after so many blocks
	Needed *int    `json:"blocks_for_risk"`  // null: none are enough
	Why    string  `json:"reason,omitempty"` // of there being none
}

var models = []struct {
	model confirm.Model
	about string
}{
	{confirm.Rosenfeld, "exact; the attacker starts with one block, or wins ties"},
	{confirm.Nakamoto, "Bitcoin's paper; approximates the attacker's blocks by a Poisson distribution"},
	{confirm.Strict, "exact; the attacker starts level and must get ahead"},
}

// Run asks each model.
func (c *confirmationsCommand) Run(to *terminal.Output) error {
	switch {
	case !(c.Attacker >= 0 && c.Attacker <= 1):
		return terminal.Wrong("attacker", c.Attacker, "expected a share of the power, from 0 to 1")
	case !(c.Risk > 0 && c.Risk <= 1):
		return terminal.Wrong("risk", c.Risk, "expected above 0, and up to 1")
	case c.Delay < 0:
		return terminal.Wrong("delay", c.Delay, "expected at least 0s")
	case c.Interval <= 0:
		return terminal.Wrong("interval", c.Interval, "expected above 0s")
	}
	if err := whole("blocks", c.Blocks, 0, confirm.MaxBlocks); err != nil {
		return err
	}
	a := confirmations{Attacker: c.Attacker, Blocks: c.Blocks, Risk: c.Risk, delay: c.Delay,
		interval: c.Interval}
	for _, m := range models {
		undone, err := m.model.Risk(c.Attacker, c.Blocks)
		if err != nil {
			return terminal.Usage(err)
		}
		one := confirmed{Model: m.model.String(), About: m.about, Undone: undone}
		if z, err := m.model.Blocks(c.Attacker, c.Risk); err != nil {
			one.Why = unnamed(err)
		} else {
			one.Needed = &z
		}
		a.Models = append(a.Models, one)
	}
	if c.Delay > 0 && c.Blocks <= confirm.MaxDelayed {
		one, err := c.delayed()
		if err != nil {
			return terminal.Usage(err)
		}
		a.Models = append(a.Models, one)
	}
	var err error
	if a.Tolerable, err = confirm.Tolerable(c.Delay, c.Interval); err != nil {
		return terminal.Usage(err)
	}
	return c.print(to, a)
}

// delayed returns what the model with a delay says.
func (c *confirmationsCommand) delayed() (one confirmed, err error) {
	n := confirm.Network{Delay: c.Delay, Interval: c.Interval}
	one = confirmed{Model: "delayed", About: "exact for a private chain; each honest block takes the delay to reach " +
		"the others"}
	if one.Undone, err = n.Risk(c.Attacker, c.Blocks); err != nil {
		return one, err
	}
	if z, err := n.Blocks(c.Attacker, c.Risk); err != nil {
		one.Why = unnamed(err)
	} else {
		one.Needed = &z
	}
	return one, nil
}

func (a confirmations) text(w io.Writer) {
	line(w, "attacker", "%.4g%% of the power", 100*a.Attacker)
	for _, m := range a.Models {
		line(w, m.Model, "%s reversed after %s: %s", chance(m.Undone), count(a.Blocks, "block"), m.About)
		if m.Needed != nil {
			line(w, "", "%s for a risk below %s", count(*m.Needed, "block"), chance(a.Risk))
		} else {
			line(w, "", "%s", m.Why)
		}
	}
	line(w, "limit", "%.4g%% of the power, for a block every %v and a delay of %v: above it no number of blocks is "+
		"safe",
		100*a.Tolerable, a.interval, a.delay)
}
