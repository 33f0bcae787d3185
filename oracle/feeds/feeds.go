// Package feeds reads the configuration of an oracle network, and computes an operator's value of a feed from what its
// sources answered. It does no I/O: the operator, the simulator and althing oracle test run the same code.
// docs/operating/oracle.md describes the file.
package feeds

import (
	"math/big"
	"net/netip"
	"time"

	"github.com/theory/jsonpath"

	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/oracle/evm"
	"althing/oracle/rotation"
)

// A Config is the content of a configuration file.
type Config struct {
	Network   *oracle.Network      // nil if the file names no operators
	Addresses map[string]Addresses // by the name of the operator
	Period    time.Duration
	Allow     Allow
	Feeds     []Feed
	Documents []Document // of all sources, each once

	Epoch   uint64                 // of the operators, from 1
	Signers map[string]evm.Address // by the name of the operator; all have one if there are targets
	Targets []evm.Target
	// Rotations are unverified, and come from a file of their own: Parse leaves them empty.
	Rotations []*rotation.Rotation

	computed []int // the feeds with a Computation, each after its inputs
}

// Addresses say where an operator is reached.
type Addresses struct {
	Peer string // HOST:PORT, for other operators; may be empty in a reader's file
	API  string // a URL without a slash at the end, for readers; may be empty
}

// Allow has the places outside the public internet from which sources may be fetched.
type Allow struct {
	Hosts    []string // in lower case
	Networks []netip.Prefix
}

// A Document is what one request fetches. Sources that differ only in how they find their value share it.
type Document struct {
	URL     string            // ${NAME} stands for a variable of the environment
	Headers map[string]string // likewise in the values
	CSV     bool              // otherwise JSON
	EVM     *ChainRead        // nil unless the document is read from a chain
	Drand   *Drand            // nil unless the document is a round of a beacon

	Timeout time.Duration // the shortest of its sources
	Every   time.Duration // how long an answer is used, the shortest of its sources; 0: for one round

	paths []*jsonpath.Path // of its sources
}

// MaxTimeout returns the most time that a source may take. It is less than the quarter of a period for which a leader
// waits, or a source could keep an operator out of the rounds.
func MaxTimeout(period time.Duration) time.Duration { return period / 5 }

// An Aggregate is the way from several answers to one value.
type Aggregate string

// Majority is for texts, and the others are for numbers; see package aggregate.
const (
	Median         Aggregate = "median"
	WeightedMedian Aggregate = "weighted-median"
	TrimmedMean    Aggregate = "trimmed-mean"
	Majority       Aggregate = "majority"
)

// A Feed says how an operator gets one value.
type Feed struct {
	oracle.Feed
	Decimals   uint8
	Aggregate  Aggregate
	Trim       aggregate.Share // of TrimmedMean
	Filters    Filters
	MinSources int // whose answers must pass the filters
	Sources    []Source

	MaxRounding aggregate.Share // by which rounding to Decimals may change a number; 0: the default

	Computation *Computation // in place of Sources; see Config.Compute
}

// Filters say which numbers are implausible. The zero value lets all pass.
type Filters struct {
	Min, Max *int64          // in the feed's smallest unit
	Spread   aggregate.Share // of the median: an answer this far from it is rejected
	Outliers aggregate.Share // standard deviations; see aggregate.Outliers
}

// A Source is a place in a document.
type Source struct {
	Name     string
	Document int // index in Config.Documents
	Weight   uint64

	path  *jsonpath.Path // nil with a chain or a beacon
	place int            // of path in its Document
	word  *wordPlace     // with a chain

	maxAge    time.Duration // 0: any age
	timePath  *jsonpath.Path
	timePlace int
	zone      *time.Location // of a timestamp that names none

	thousands    string // the characters that separate them
	decimalComma bool
	shift        int      // the decimals of an integer from a chain
	invert       bool     // applied before scale
	scale        *big.Rat // nil: 1
}

// Rules returns the feeds as the protocol needs them.
func (c *Config) Rules() []oracle.Feed {
	rules := make([]oracle.Feed, len(c.Feeds))
	for i := range c.Feeds {
		rules[i] = c.Feeds[i].Feed
	}
	return rules
}
