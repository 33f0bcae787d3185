package feeds

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"althing/oracle/beacon"
)

// A Drand is a random beacon with a pinned key. The URL of its Document is that of the chain in drand's HTTP API.
type Drand struct {
	Chain beacon.Chain
	Lag   time.Duration
}

// Due returns the beacon's round that all operators read in a round of the oracle, or 0 before the beacon's first.
func (d *Drand) Due(round time.Time) uint64 { return d.Chain.RoundAt(round.Add(-d.Lag)) }

// Read returns the randomness in a body, if that has the due round with a genuine signature.
func (d *Drand) Read(body []byte, due uint64) Content {
	doc, err := beacon.Read(body)
	switch {
	case err != nil:
		return Content{Err: err}
	case len(doc.Rounds) != 1:
		return Content{Err: fmt.Errorf("the answer has %d drand rounds: expected one", len(doc.Rounds))}
	case doc.Rounds[0].Number != due:
		return Content{Err: fmt.Errorf("the answer is drand round %d, and round %d is due", doc.Rounds[0].Number, due)}
	}
	randomness, err := d.Chain.Verify(doc.Rounds[0])
	if err != nil {
		return Content{Err: fmt.Errorf("drand round %d is refused: %w", due, err)}
	}
	return Content{Origin: fmt.Sprint("drand round ", due), dated: d.Chain.Time(due),
		found: []finding{{text: hex.EncodeToString(randomness[:])}}}
}

type drandEntry struct {
	Chain, Info, Scheme, Period, Lag word
	PublicKey                        word `yaml:"public_key"`
	GenesisTime                      word `yaml:"genesis_time"`
}

func (p *parser) drand(source *sourceEntry, f *Feed) *Drand {
	e := source.Drand
	if f.Aggregate != Majority {
		p.fail(source.URL, "randomness is a text: %s needs \"aggregate: majority\"", f.Name)
	}
	d := &Drand{Lag: p.duration(e.Lag, "lag", 0)}
	byKey := cmp.Or(e.PublicKey, e.Scheme, e.Period, e.GenesisTime).given()
	switch {
	case e.Chain.given() && !e.Info.given() && !byKey:
		known := beacon.Mainnet()
		i := slices.IndexFunc(known, func(c beacon.Chain) bool {
			return c.ID == e.Chain.text || c.Hash().String() == e.Chain.text
		})
		p.expect(i >= 0, e.Chain, "chain", "quicknet or default; another beacon needs its info or its public_key")
		d.Chain = known[max(i, 0)]
	case e.Info.given() && !e.Chain.given() && !byKey:
		doc, err := beacon.Read([]byte(e.Info.text))
		if err != nil {
			p.fail(e.Info, "info: %v", err)
		} else if p.expect(len(doc.Chains) == 1, e.Info, "info", "the JSON of the beacon's /info"); p.err == nil {
			d.Chain = doc.Chains[0]
		}
	case !e.Chain.given() && !e.Info.given() &&
		e.PublicKey.given() && e.Scheme.given() && e.Period.given() && e.GenesisTime.given():
		d.Chain = p.pinnedKey(e)
	default:
		p.fail(source.URL, "drand needs one of: chain; info; or public_key with scheme, period and genesis_time")
	}
	return d
}

func (p *parser) pinnedKey(e *drandEntry) beacon.Chain {
	// Validate requires a seed, which is part of a chain's hash but not of the verification of a round.
	c := beacon.Chain{Scheme: beacon.Scheme(e.Scheme.text), Seed: make([]byte, 32)}
	p.expect(c.PublicKey.UnmarshalText([]byte(e.PublicKey.text)) == nil, e.PublicKey, "public_key",
		"hexadecimal digits")
	period := p.duration(e.Period, "period", 0)
	p.expect(period%time.Second == 0 && period/time.Second <= math.MaxUint32, e.Period, "period", "whole seconds")
	genesis, err := strconv.ParseInt(e.GenesisTime.text, 10, 64)
	p.expect(err == nil, e.GenesisTime, "genesis_time", "a Unix time in seconds")
	c.PeriodSeconds, c.GenesisTime = uint32(period/time.Second), genesis
	if err := c.Validate(); err != nil {
		p.fail(e.PublicKey, "%v", err)
	}
	return c
}

// randomDefaults sets the defaults of a feed whose sources are all beacons. One answer is enough, for it is verified.
func randomDefaults(e *feedEntry, f *Feed) {
	if !e.Aggregate.given() {
		f.Aggregate = Majority
	}
	if !e.MinSources.given() {
		f.MinSources = 1
	}
}
