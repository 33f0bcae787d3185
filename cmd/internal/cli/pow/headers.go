package pow

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"althing/blocks"
	"althing/blocks/headers"
	"althing/internal/terminal"
	"althing/protocol/nakamoto"
)

// Headers checks a file of headers.
type Headers struct {
	File    string `arg:"" help:"Headers, the oldest first; - is standard input."`
	Network string `placeholder:"NAME"`
	Height  int    `default:"-1" placeholder:"N" help:"Height of the first header, if the file does not say it."`
	Output  string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// FlagHelp implements terminal.FlagHelper.
func (Headers) FlagHelp() map[string]string {
	return map[string]string{
		"network": "Network whose rules hold (default: that of the file's first header, if it is known, or main).",
	}
}

// Help says where such files come from.
func (Headers) Help() string {
	return `The file has the headers of a chain, the oldest first, as Bitcoin's tools keep and print them:

  bitcoin-cli getblockheader HASH             one JSON object or more, also in arrays
  bitcoin-cli getblockheader HASH false       hexadecimal, also on one line
  http://127.0.0.1:8332/rest/headers/HASH.bin binary, 80 bytes each; so is Electrum's blockchain_headers

It may be compressed with gzip. Each header has to name the one before it, have a hash within its target, the
target that follows from the headers before it, and a time after the median of the last 11. The first header that
breaks a rule is named, and the rule as Bitcoin Core's log calls it.

  althing check headers blockchain_headers
  althing check headers --height 840000 late.bin
  althing check headers --network testnet4 -o json headers.json

If the file begins later than the first block, its first header must fit the network's checkpoints, and is
otherwise taken as given. Transactions are not checked.

It exits with 0 if all headers keep the rules, 1 if one breaks a rule, and 2 if the file cannot be understood or
is of another network.`
}

// A finding is what the command says of a file.
type finding struct {
	File    string  `json:"file"`
	Network string  `json:"network,omitempty"`
	Format  string  `json:"format,omitempty"`
	Holds   bool    `json:"holds"`
	Headers int     `json:"headers"`           // that keep the rules
	Missing int     `json:"missing,omitempty"` // zeros in the file
	Chains  []chain `json:"chains,omitempty"`
	Broken  *broken `json:"broken,omitempty"`
	Error   string  `json:"error,omitempty"` // why the file cannot be understood
}

type chain struct {
	First   int       `json:"firstHeight"`
	Last    int       `json:"lastHeight"`
	Hash    string    `json:"lastHash"`
	Time    time.Time `json:"lastTime"`
	Work    string    `json:"work"`        // of these headers, in hexadecimal
	Targets int       `json:"targetsFrom"` // the height from which each target follows from the headers before it
	// Anchored says that the headers include or continue a known block of the network.
	Anchored bool `json:"anchored"`
}

type broken struct {
	Height int    `json:"height"`
	Hash   string `json:"hash"`
	Rule   string `json:"rule"`
	Text   string `json:"text"`
}

// Run checks the file.
func (c *Headers) Run(to *terminal.Output) error {
	network, err := c.network()
	if err != nil {
		return err
	}
	if c.Height < headers.Unknown {
		return terminal.Wrong("height", c.Height, "expected at least 0")
	}
	f, size, err := open(c.File)
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	defer f.Close()
	m := newMeter(f, size, to)
	began := time.Now()
	r, err := headers.Check(m, headers.Options{Network: network, Height: c.Height, Now: uint32(began.Unix()),
		Known: own})
	m.end()
	a := c.finding(r, err)
	if c.Output == "json" {
		err = errors.Join(to.JSON(a), a.verdict())
	} else {
		a.print(to, time.Since(began))
		err = a.verdict()
	}
	return err
}

// own returns the network of a chain that members with the protocol nakamoto have sealed. Its first block has the
// rules.
func own(first *blocks.Header) *headers.Network {
	if _, _, ok := nakamoto.Rules(first); !ok {
		return nil
	}
	limit, _ := first.Bits.Target() // a sealed header has one
	return &headers.Network{Name: nakamoto.Protocol.Name, Limit: limit, Target: nakamoto.Target}
}

func (c *Headers) network() (*headers.Network, error) {
	if c.Network == "" {
		return nil, nil
	}
	n, names := headers.Find(c.Network)
	if n == nil {
		return nil, terminal.Wrong("network", c.Network, "expected one of %s", strings.Join(names, ", "))
	}
	return n, nil
}

func (c *Headers) finding(r *headers.Report, err error) *finding {
	a := &finding{File: c.File, Format: r.Format, Headers: r.Count, Missing: r.Missing, Holds: err == nil}
	if r.Network != nil {
		a.Network = r.Network.Name
	}
	for _, one := range r.Chains {
		if one.Next > one.Begin {
			a.Chains = append(a.Chains, chain{First: one.Begin, Last: one.Next - 1, Hash: one.Hash.String(),
				Time: time.Unix(int64(one.Last.Time), 0).UTC(), Work: one.Work.String(), Targets: one.Strict,
				Anchored: one.Anchored})
		}
	}
	var v *headers.Violation
	switch {
	case errors.As(err, &v):
		a.Broken = &broken{Height: v.Height, Hash: v.Hash.String(), Rule: v.Rule, Text: v.Text}
	case err != nil:
		a.Error = err.Error()
	}
	return a
}

// verdict is the error with which the command ends.
func (a *finding) verdict() error {
	switch {
	case a.Error != "":
		return terminal.Ending(fmt.Errorf("%s: %s", a.File, a.Error), terminal.ExitUsage)
	case a.Broken != nil:
		return errors.New("a header breaks a rule")
	}
	return nil
}

func (a *finding) print(to *terminal.Output, took time.Duration) {
	word := "holds"
	switch {
	case a.Error != "":
		word = "no verdict"
	case a.Broken != nil:
		word = "BROKEN"
	}
	if a.Error != "" && a.Headers == 0 {
		return
	}
	fmt.Fprintf(to.Out, "%s: %s: %s (%d headers, %v)\n", a.File, a.Network, word, a.Headers,
		took.Round(time.Millisecond))
	if b := a.Broken; b != nil {
		fmt.Fprintf(to.Out, "  block     %d, %s\n  rule      %s: %s\n", b.Height, b.Hash, b.Rule, b.Text)
	}
	for _, c := range a.Chains {
		fmt.Fprintf(to.Out, "  heights   %d to %d\n  last      %s, %s\n  work      %s\n", c.First, c.Last, c.Hash,
			c.Time.Format(time.RFC3339), c.Work)
		if c.Targets > c.First {
			fmt.Fprintf(to.Out, "  given     the target of block %d; from block %d on, each follows from the headers "+
				"before it\n", c.First, c.Targets)
		}
		if !c.Anchored {
			fmt.Fprintf(to.Out, "  assumed   that these are blocks of %s, as none of them is a checkpoint: compare "+
				"the last hash with a node\n", a.Network)
		}
	}
	if a.Missing > 0 {
		fmt.Fprintf(to.Out, "  missing   %d headers, with zeros in their places\n", a.Missing)
	}
}
