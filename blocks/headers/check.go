package headers

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"althing/blocks"
)

// Unknown is the height of a file that does not say at which one it begins.
const Unknown = -1

// Options are what a file does not say of itself.
type Options struct {
	Network *Network // nil: the one that the file's first header is known to belong to, or main
	Height  int      // of the first header; Unknown: as in the file, or 0 for a network's first block
	Now     uint32   // seconds since 1970; 0: no header is too new

	Each func(height int, h *blocks.Header) // is called with each header that keeps the rules

	// Known, if set, returns the network that begins with a header which is none of Networks, or nil.
	Known func(first *blocks.Header) *Network
}

// A Report is what a file holds, up to the first header that breaks a rule.
type Report struct {
	Network *Network
	Format  string
	Count   int
	Missing int      // headers that the file has left out, with zeros in their places
	Chains  []*Chain // one; more if headers in between are missing
}

// Last returns the chain that goes on to the end of the file.
func (r *Report) Last() *Chain { return r.Chains[len(r.Chains)-1] }

// ErrHeight tells that nobody knows where a file begins.
var ErrHeight = errors.New("the file does not begin with the first block of a network: give the height of its first " +
	"header with --height")

// Check reads a file and checks each header. The error is a *Violation if a header breaks a rule, and any other if the
// file cannot be understood; then what was read before is in the report.
func Check(r io.Reader, o Options) (*Report, error) {
	c := &checker{o: o, report: &Report{Network: o.Network}}
	format, err := Read(r, c.take)
	c.report.Format = format
	if err == nil && c.report.Count == 0 {
		err = errors.New("the file has no header")
		if c.report.Missing > 0 {
			err = errors.New("the file has only zeros")
		}
	}
	return c.report, err
}

type checker struct {
	o      Options
	report *Report
	chain  *Chain // nil before the first header, and after missing ones
	place  int    // of the record in the file, from 0
}

func (c *checker) take(rec *Record) error {
	place := c.place
	c.place++
	if rec.Missing {
		c.report.Missing++
		c.chain = nil
		return nil
	}
	if rec.Height == Unknown && !c.isHeader(&rec.Header) {
		return fmt.Errorf("there is no header at place %d of the file: the bytes there have no work, and follow from "+
			"nothing", place+1)
	}
	if c.chain == nil {
		height, err := c.begin(rec, place)
		if err != nil {
			return err
		}
		c.chain = New(c.report.Network, height, c.o.Now)
		c.report.Chains = append(c.report.Chains, c.chain)
	}
	height := c.chain.Next
	if rec.Height >= 0 && rec.Height != height {
		if c.chain.Next > c.chain.Begin && rec.Height == height-2 {
			return ErrDescending
		}
		return fmt.Errorf("block %d stands where block %d should: headers are missing, or in another order", rec.Height,
			height)
	}
	if rec.Hash != (blocks.Hash{}) && rec.Hash != rec.Header.Hash() {
		return &Violation{Height: height, Hash: rec.Header.Hash(), Rule: "hash",
			Text: fmt.Sprintf("the file says that its hash is %v", rec.Hash)}
	}
	if err := c.chain.Add(&rec.Header); err != nil {
		return err
	}
	c.report.Count++
	if c.o.Each != nil {
		c.o.Each(height, &rec.Header)
	}
	return nil
}

// isHeader tells a header that breaks rules from 80 bytes of something else. Any bytes have the form of a header.
func (c *checker) isHeader(h *blocks.Header) bool {
	if c.chain != nil {
		return h.Previous == c.chain.Hash || h.Bits == c.chain.Last.Bits || h.Sealed()
	}
	return h.Previous == (blocks.Hash{}) || h.Sealed()
}

// begin returns the height of the first header of a chain, and settles the network.
func (c *checker) begin(rec *Record, place int) (height int, err error) {
	known := Of(rec.Header.Hash())
	if known == nil && c.o.Known != nil {
		known = c.o.Known(&rec.Header)
	}
	if c.report.Network == nil {
		located, _ := locate(&rec.Header)
		c.report.Network = cmp.Or(located, known, &Networks[0])
	}
	switch {
	case c.o.Height != Unknown:
		height = c.o.Height + place
	case rec.Height >= 0:
		height = rec.Height
	case known != nil, rec.Header.Previous == (blocks.Hash{}):
	case c.report.Missing > 0: // Electrum keeps each header at its place
		height = place
	default:
		return 0, ErrHeight
	}
	return height, c.report.Network.foreign(&rec.Header, height)
}
