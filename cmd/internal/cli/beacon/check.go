// Package beacon has the command "althing check beacon", which verifies rounds of drand.
package beacon

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle/beacon"
)

// maxFileBytes holds more than 100,000 rounds, which take minutes to verify.
const maxFileBytes = 64 << 20

// Check verifies the rounds in files.
type Check struct {
	Files  []string `arg:"" name:"file" placeholder:"FILE"`
	Chain  string   `placeholder:"NAME|HASH"`
	Output string   `short:"o" enum:"text,json" default:"text"`
}

// FlagHelp implements terminal.FlagHelper.
func (Check) FlagHelp() map[string]string {
	return map[string]string{
		"file":   "Rounds and chain information in JSON, in any order; - is standard input.",
		"chain":  "Chain that you trust: quicknet, default, or a chain hash (default: the one in the files).",
		"output": "text or json.",
	}
}

// Help says where such files come from.
func (Check) Help() string {
	return `The files have rounds as drand's HTTP API prints them at /public/ROUND: one JSON object or more, also in
arrays. The chains quicknet and default of the League of Entropy are built in. For another, add its /info:

  curl -s https://api.drand.sh/public/latest | althing check beacon --chain default -
  althing check beacon info.json rounds.json
  althing check beacon --chain HASH -o json info.json rounds.json

Anybody can make a chain, so take its hash from a source that you trust. The command opens no connection.

It exits with 0 if all rounds are genuine, 1 if one is not, and 2 if the files cannot be understood or describe
another chain.`
}

// A finding is what the command says of the files.
type finding struct {
	Holds   bool          `json:"holds"`
	Hash    beacon.Hex    `json:"chain_hash"`
	Name    string        `json:"chain_name,omitempty"` // of a built-in chain; never what a file calls itself
	Trusted bool          `json:"chain_trusted"`        // built in, or named by --chain
	Scheme  beacon.Scheme `json:"scheme"`
	Rounds  []round       `json:"rounds"`
}

type round struct {
	Number     uint64     `json:"round"`
	Time       time.Time  `json:"time,omitzero"`
	Randomness beacon.Hex `json:"randomness,omitempty"`
	Broken     string     `json:"broken,omitempty"`
}

// Run checks the files.
func (c *Check) Run(to *terminal.Output) error {
	f, err := c.check()
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	if c.Output == "json" {
		err = to.JSON(f)
	} else {
		f.print(to.Out)
	}
	if !f.Holds {
		err = errors.Join(err, errors.New("a round is forged, damaged, or from another chain"))
	}
	return err
}

func (c *Check) check() (*finding, error) {
	doc, err := c.read()
	if err != nil {
		return nil, err
	}
	chain, builtIn, err := c.chain(doc.Chains)
	if err != nil {
		return nil, err
	}
	f := &finding{Hash: chain.Hash(), Scheme: chain.Scheme, Trusted: builtIn || c.Chain != ""}
	if builtIn {
		f.Name = chain.ID
	}
	f.Rounds, err = verify(chain, doc.Rounds)
	f.Holds = !slices.ContainsFunc(f.Rounds, func(r round) bool { return r.Broken != "" })
	return f, err
}

func (c *Check) read() (all beacon.Document, err error) {
	for _, name := range c.Files {
		if strings.Contains(name, "://") {
			return all, fmt.Errorf("%s is not a file: fetch it with curl, and pass - for standard input", name)
		}
		text, err := textfile.ReadFile(name, maxFileBytes)
		if _, named := errors.AsType[*fs.PathError](err); named {
			return all, err
		} else if err != nil {
			return all, fmt.Errorf("%s: %w", name, err)
		}
		doc, err := beacon.Read(text)
		if err != nil {
			return all, fmt.Errorf("%s: %s", name, reason(err))
		}
		if len(doc.Chains)+len(doc.Rounds) == 0 {
			return all, fmt.Errorf("%s is empty: expected rounds or chain information", name)
		}
		all.Chains, all.Rounds = append(all.Chains, doc.Chains...), append(all.Rounds, doc.Rounds...)
	}
	if len(all.Rounds) == 0 {
		return all, errors.New("the files have no round: add what drand prints at /public/ROUND")
	}
	return all, nil
}

// chain returns the one chain on which the flag and the files agree.
func (c *Check) chain(described []beacon.Chain) (_ *beacon.Chain, builtIn bool, err error) {
	want := strings.TrimPrefix(strings.ToLower(c.Chain), "0x")
	if c.Chain == "" && len(described) > 0 {
		want = described[0].Hash().String()
	}
	for _, known := range beacon.Mainnet() {
		if hash := known.Hash().String(); want == known.ID || want == hash {
			want, described, builtIn = hash, append([]beacon.Chain{known}, described...), true
		}
	}
	if c.Chain != "" && (len(want) != 64 || strings.Trim(want, "0123456789abcdef") != "") {
		return nil, false, terminal.Wrong("chain", c.Chain, "expected quicknet, default, or 64 hexadecimal digits")
	}
	if len(described) == 0 {
		return nil, false, errors.New("the chain is not known: add a file with its /info, or --chain=quicknet, " +
			"or --chain=default")
	}
	for _, d := range described {
		if d.Hash().String() != want {
			return nil, false, fmt.Errorf("a file describes chain %s, not %s: check one chain at a time",
				d.Hash(), want)
		}
		if d.Scheme != described[0].Scheme {
			return nil, false, fmt.Errorf("a file gives the chain the scheme %s, not %s", d.Scheme, described[0].Scheme)
		}
	}
	return &described[0], builtIn, nil
}

// verify checks the rounds on all processors. It returns an error if one cannot be checked.
func verify(chain *beacon.Chain, rounds []beacon.Round) ([]round, error) {
	found, errs := make([]round, len(rounds)), make([]error, len(rounds))
	var wg sync.WaitGroup
	workers := runtime.GOMAXPROCS(0)
	for first := range workers {
		wg.Go(func() {
			for i := first; i < len(rounds); i += workers {
				randomness, err := chain.Verify(rounds[i])
				found[i], errs[i] = round{rounds[i].Number, chain.Time(rounds[i].Number), randomness[:], ""}, err
			}
		})
	}
	wg.Wait()
	for i, err := range errs {
		if errors.Is(err, beacon.ErrInvalid) {
			found[i].Randomness, found[i].Broken = nil, reason(err)
		} else if err != nil {
			return nil, fmt.Errorf("%s: check that the round is complete, and from this chain", reason(err))
		}
	}
	return found, nil
}

func reason(err error) string { return strings.TrimPrefix(err.Error(), "beacon: ") }

func (f *finding) print(w io.Writer) {
	word, origin := "holds", "taken from the files; anybody can make a chain, so name the one you trust with --chain"
	if !f.Holds {
		word = "BROKEN"
	}
	if f.Name != "" {
		origin = f.Name + " of the League of Entropy"
	} else if f.Trusted {
		origin = "as named by --chain"
	}
	fmt.Fprintf(w, "%s\n  chain   %s\n          %s\n  scheme  %s\n", word, f.Hash, origin, f.Scheme)
	for _, r := range f.Rounds {
		if r.Broken != "" {
			fmt.Fprintf(w, "  round   %d: %s\n", r.Number, r.Broken)
		} else {
			fmt.Fprintf(w, "  round   %d of %s: %s\n", r.Number, r.Time.Format(time.RFC3339), r.Randomness)
		}
	}
}
