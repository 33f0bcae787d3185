package pow

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"althing/blocks"
	"althing/blocks/headers"
	"althing/blocks/stamp"
	"althing/internal/terminal"
)

// Timestamp verifies a proof of OpenTimestamps.
type Timestamp struct {
	Proof   string `arg:"" placeholder:"PROOF" help:"Proof of OpenTimestamps, a file that ends in .ots."`
	File    string `placeholder:"FILE"`
	Digest  string `placeholder:"HEX" help:"Digest of that file in hexadecimal, if the file itself is not here."`
	Headers string `placeholder:"FILE" help:"Headers of Bitcoin's main network, in any form that check headers reads."`
	Height  int    `default:"-1" placeholder:"N"`
	Output  string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// FlagHelp implements terminal.FlagHelper.
func (Timestamp) FlagHelp() map[string]string {
	return map[string]string{
		"file":   "File that the proof is about (default: the name of the proof without .ots).",
		"height": "Height of the first header, if the file of headers does not say it.",
	}
}

// Help says what is proven, and by whom.
func (Timestamp) Help() string {
	return `The proof (.ots) leads from a file's digest to a block of Bitcoin's main network, so the file existed when
that block was mined. Nobody is asked: the headers come from a file, in any form that check headers reads.

  althing check timestamp contract.pdf.ots --headers blockchain_headers
  althing check timestamp contract.pdf.ots --digest 03ba204e…b340 --headers blockchain_headers

All headers are checked, too, and the work from the block on is printed: nobody makes such headers with less. A file
with a single header is easier to forge than a long one.

It exits with 0 if the file existed then, 1 if the proof is of another file or leads to another block, 2 if something
cannot be understood, and 3 if there is no verdict: a server has only promised a block yet, or its header is missing.`
}

// A ruling is what the command says of a proof.
type ruling struct {
	Proof   string    `json:"proof"`
	Holds   bool      `json:"holds"`
	Before  time.Time `json:"existedBefore,omitzero"` // the earliest block
	Hash    string    `json:"hashFunction,omitempty"`
	Digest  string    `json:"digest,omitempty"`
	Witness []witness `json:"attestations,omitempty"`
	Error   string    `json:"error,omitempty"` // why it does not hold, or there is no verdict
}

type witness struct {
	Kind   stamp.Kind `json:"kind"`
	Height *int       `json:"height,omitempty"`
	URI    string     `json:"uri,omitempty"`
	Tag    string     `json:"tag,omitempty"`
	Holds  bool       `json:"holds"`
	Time   time.Time  `json:"time,omitzero"`  // of the block
	Work   float64    `json:"work,omitempty"` // hashes, from the block to the end of the file of headers
	Says   string     `json:"says"`
}

// Run verifies the proof.
func (c *Timestamp) Run(to *terminal.Output) error {
	r := &ruling{Proof: c.Proof}
	err := c.rule(r, to)
	if err != nil {
		r.Error = err.Error()
	}
	r.Holds = err == nil
	if c.Output == "json" {
		return errors.Join(to.JSON(r), err)
	}
	r.print(to)
	return err
}

func (c *Timestamp) rule(r *ruling, to *terminal.Output) error {
	f, _, err := open(c.Proof)
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	defer f.Close()
	p, err := stamp.Read(f)
	if errors.Is(err, stamp.ErrNoProof) {
		err = fmt.Errorf("%w: name the file that ends in .ots, and the other one with --file", err)
	}
	if err != nil {
		return terminal.Ending(fmt.Errorf("%s: %w", c.Proof, err), terminal.ExitUsage)
	}
	r.Hash, r.Digest = p.Hash, hex.EncodeToString(p.Digest)
	if err := c.compare(p); err != nil {
		return err
	}
	seen, err := c.find(p, to)
	if err != nil {
		return err
	}
	wrong := 0
	for i := range p.Attestations {
		w := c.judge(&p.Attestations[i], seen)
		if w.Holds && (r.Before.IsZero() || w.Time.Before(r.Before)) {
			r.Before = w.Time
		}
		if !w.Holds && !w.Time.IsZero() {
			wrong++
		}
		r.Witness = append(r.Witness, w)
	}
	switch {
	case !r.Before.IsZero():
		return nil
	case wrong > 0:
		return errors.New("the proof does not lead to the block that it names")
	}
	return terminal.Ending(errors.New("no verdict: no block that the proof leads to is known"), terminal.ExitUnknown)
}

// compare holds the digest of the proof against that of the file, or the one of the flag. Without either, the file is
// the one beside the proof, as with ots verify.
func (c *Timestamp) compare(p *stamp.Proof) error {
	if c.Digest != "" {
		digest, err := hex.DecodeString(strings.TrimPrefix(strings.TrimSpace(c.Digest), "0x"))
		switch {
		case err != nil:
			return terminal.Wrong("digest", c.Digest, "expected hexadecimal digits")
		case c.File != "":
			return terminal.Wrong("digest", c.Digest, "cannot be combined with --file")
		case len(digest) != len(p.Digest):
			return terminal.Wrong("digest", c.Digest, "expected the %s of the file, which has %d digits", p.Hash,
				2*len(p.Digest))
		case !bytes.Equal(digest, p.Digest):
			return errors.New("the proof is of another file: its digest is " + hex.EncodeToString(p.Digest))
		}
		return nil
	}
	name := c.File
	if name == "" {
		if name = strings.TrimSuffix(c.Proof, ".ots"); name == c.Proof {
			return terminal.Usage(errors.New("name the file that the proof is about with --file, or its digest " +
				"with --digest"))
		}
	}
	f, err := os.Open(name)
	if err != nil {
		return terminal.Ending(fmt.Errorf("%w: name the file that the proof is about with --file, or its digest with "+
			"--digest", err), terminal.ExitUsage)
	}
	defer f.Close()
	sum := p.NewHash()
	if _, err := io.Copy(sum, f); err != nil {
		return terminal.Ending(fmt.Errorf("read %s: %w", name, err), terminal.ExitUsage)
	}
	if got := sum.Sum(nil); !bytes.Equal(got, p.Digest) {
		return fmt.Errorf("the proof is of another file: the %s of %s is %x, and in the proof %x", p.Hash, name,
			got, p.Digest)
	}
	return nil
}

// A found header is one that the proof names.
type found struct {
	header blocks.Header
	before float64 // hashes that the headers before it took
}

// view is what the file of headers has for a proof.
type view struct {
	found map[int]found
	total float64 // hashes
}

// find checks the headers, and keeps those that the proof names.
func (c *Timestamp) find(p *stamp.Proof, to *terminal.Output) (*view, error) {
	v := &view{found: map[int]found{}}
	if c.Headers == "" {
		return v, nil
	}
	wanted := map[int]bool{}
	for _, a := range p.Attestations {
		wanted[a.Height] = wanted[a.Height] || a.Kind == stamp.Bitcoin
	}
	f, size, err := open(c.Headers)
	if err != nil {
		return nil, terminal.Ending(err, terminal.ExitUsage)
	}
	defer f.Close()
	m := newMeter(f, size, to)
	_, err = headers.Check(m, headers.Options{Network: &headers.Networks[0], Height: c.Height,
		Now: uint32(time.Now().Unix()), Each: func(height int, h *blocks.Header) {
			if wanted[height] {
				v.found[height] = found{*h, v.total}
			}
			v.total += math.Exp2(32) * h.Bits.Difficulty()
		}})
	m.end()
	if err != nil {
		return nil, terminal.Ending(fmt.Errorf("%s: %w", c.Headers, err), terminal.ExitUsage)
	}
	return v, nil
}

func (c *Timestamp) judge(a *stamp.Attestation, v *view) witness {
	w := witness{Kind: a.Kind, URI: a.URI, Tag: a.Tag}
	switch a.Kind {
	case stamp.Pending:
		w.Says = "a promise, and no proof yet: run ots upgrade " + c.Proof
		return w
	case stamp.Unknown:
		w.Says = "not known to this release, and no proof"
		return w
	}
	w.Height = &a.Height
	f, known := v.found[a.Height]
	switch {
	case a.Kind != stamp.Bitcoin:
		w.Says = "not checked, and no proof"
		return w
	case c.Headers == "":
		w.Says = "not checked: name a file of headers with --headers"
		return w
	case !known:
		w.Says = "not checked: the file of headers does not have this block"
		return w
	}
	w.Time, w.Work, w.Holds = time.Unix(int64(f.header.Time), 0).UTC(), v.total-f.before, a.In(&f.header)
	if w.Says = "does NOT lead to this block"; w.Holds {
		w.Says = fmt.Sprintf("mined at %s, by the miner's clock; %.2g hashes from there on",
			w.Time.Format(time.RFC3339), w.Work)
	}
	return w
}

func (r *ruling) print(to *terminal.Output) {
	if r.Digest == "" {
		return
	}
	if r.Holds {
		fmt.Fprintf(to.Out, "%s: the file existed before %s\n", r.Proof, r.Before.Format(time.RFC3339))
	} else {
		fmt.Fprintf(to.Out, "%s: not proven\n", r.Proof)
	}
	fmt.Fprintf(to.Out, "  %-10s%s\n", r.Hash, r.Digest)
	for _, w := range r.Witness {
		name := w.URI + w.Tag
		if w.Height != nil {
			name = fmt.Sprintf("block %d", *w.Height)
		}
		fmt.Fprintf(to.Out, "  %-10s%s: %s\n", w.Kind, name, w.Says)
	}
}
