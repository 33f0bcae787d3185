package wide

import (
	"fmt"
	"time"

	"althing/process"
	"althing/world"
)

// A Spread says how fast blocks reach the miners of a chain, and what the delay costs. A block has reached a miner when
// the miner works on a chain of at least its height.
type Spread struct {
	Half, Most, All time.Duration // until a block has reached 50%, 90% and 100% of the miners: means over the blocks
	Mean            time.Duration // until it has reached a miner: the mean over blocks and miners
	Longest         time.Duration // until the slowest block had reached all

	Sealed   int           // blocks that were found for the measured heights
	Stale    int           // of Sealed: another block had their height already
	Between  time.Duration // from one of Sealed to the next, on average
	Messages float64       // that a miner sends for each block of the chain, with all that it sends regularly
}

// ExpectedStale returns the share of stale blocks that follows from the delay: for each block of the chain, miners work
// in vain for Mean.
func (s *Spread) ExpectedStale() float64 { return float64(s.Mean) / float64(s.Mean+s.Between) }

const (
	// MaxHeight bounds the blocks that are measured: each miner keeps all headers in memory.
	MaxHeight = 1000
	// warmUp is how many blocks are not measured: with the first ones, miners learn who has chosen them as peers.
	warmUp = 2
	// headerBytes is the size of a header; see process.Chained.
	headerBytes = 80
)

// A growth records when the miners reach each height.
type growth struct {
	heights []int             // by miner
	reached [][]time.Duration // by height-1: when each miner had it, ascending
	sealed  []int             // by height-1
	headers []byte            // a buffer
}

// MeasureSpread runs a protocol with proof of work until so many blocks have reached all miners. Nobody submits
// requests, so Requests and Every do not matter. progress, if not nil, is told of each block that has reached all.
func MeasureSpread(p process.Protocol, o Options, height int, progress func(height int)) (Spread, error) {
	if _, ok := p.New(process.Config{Self: 1}).(process.Chained); !ok {
		return Spread{}, fmt.Errorf("measure %s: it has no chain of blocks", p.Name)
	}
	if o.Nodes < 2 || o.Nodes > world.MaxReplicas || len(o.Regions) == 0 || o.Interval <= 0 || height < 1 ||
		height > MaxHeight {
		return Spread{}, fmt.Errorf("measure %s: expected 2 to %d miners, a region, a time between blocks, and 1 to "+
			"%d blocks", p.Name, world.MaxReplicas, MaxHeight)
	}
	r, last := newRun(p, o), warmUp+height
	g := &growth{heights: make([]int, o.Nodes), reached: make([][]time.Duration, last), sealed: make([]int, last)}
	r.growth = g
	err := r.start()
	for h := 1; h <= last && err == nil; h++ {
		err = r.until(r.now+100*max(o.Interval, o.Round()), func() bool { return len(g.reached[h-1]) == o.Nodes })
		if h <= warmUp {
			r.messages = 0
		} else if progress != nil {
			progress(h - warmUp)
		}
	}
	if err != nil {
		return Spread{}, fmt.Errorf("measure %s among %d miners: %w", p.Name, o.Nodes, err)
	}
	s := g.result()
	s.Messages = float64(r.messages) / float64(height*o.Nodes)
	return s, nil
}

// observe records the height of a miner that begins to work on a block.
func (g *growth) observe(id process.ID, p process.Process, now time.Duration) {
	g.headers = p.(process.Chained).AppendHeaders(g.headers[:0])
	for h := &g.heights[id-1]; *h < min(len(g.headers)/headerBytes-1, len(g.reached)); *h++ {
		g.reached[*h] = append(g.reached[*h], now)
	}
}

// seal counts a block that a miner has found.
func (g *growth) seal(id process.ID) {
	if h := g.heights[id-1]; h < len(g.sealed) {
		g.sealed[h]++
	}
}

func (g *growth) result() (s Spread) {
	miners, blocks := len(g.heights), time.Duration(len(g.reached)-warmUp)
	for h, at := range g.reached[warmUp:] {
		var sum time.Duration
		for _, t := range at {
			sum += t - at[0]
		}
		s.Mean += sum / time.Duration(miners) / blocks
		s.Half += (at[(miners-1)/2] - at[0]) / blocks
		s.Most += (at[(9*miners-1)/10] - at[0]) / blocks
		s.All += (at[miners-1] - at[0]) / blocks
		s.Longest = max(s.Longest, at[miners-1]-at[0])
		s.Sealed += g.sealed[warmUp+h]
	}
	s.Stale = s.Sealed - int(blocks)
	s.Between = (g.reached[len(g.reached)-1][0] - g.reached[warmUp-1][0]) / time.Duration(s.Sealed)
	return s
}
