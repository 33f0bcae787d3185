package fetch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"althing/oracle/feeds"
)

const (
	hashLength = 66
	// firstStride is how many blocks a search without a lower bound goes back at first.
	firstStride = 16
	// interpolations is the number of guesses after which every other one is a bisection, which bounds a search.
	interpolations = 10
)

var errInconsistent = errors.New("the node's finalized blocks contradict each other")

// A header is a block, as eth_getBlockByNumber returns it. The zero value is no block.
type header struct {
	Number, Timestamp quantity
	Hash, ParentHash  string
}

// A chainNode is what a search asks.
type chainNode interface {
	chainID(context.Context) (quantity, error)
	blockHeader(ctx context.Context, tag string) (header, error)
}

// A blockFinder finds the block of each round: the last whose timestamp is not after the rule's cutoff.
//
// The block after it must be finalized too. Until then, another block with an earlier timestamp could take its place,
// and two operators could disagree.
type blockFinder struct {
	rule feeds.BlockRule
	turn chan struct{} // holds one during a search

	// low and high are finalized blocks on either side of the last cutoff. The next search begins with them, also if
	// this one ran out of time.
	low, high header
	failed    time.Time // the round of err
	err       error
}

func newBlockFinder(rule feeds.BlockRule) *blockFinder {
	return &blockFinder{rule: rule, turn: make(chan struct{}, 1)}
}

// find searches once a round, however many documents ask.
func (b *blockFinder) find(ctx context.Context, node chainNode, round time.Time) (header, error) {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return header{}, ctx.Err()
	}
	if b.err != nil && b.failed.Equal(round) {
		return header{}, b.err
	}
	err := b.search(ctx, node, quantity(b.rule.Cutoff(round)))
	if errors.Is(err, errInconsistent) {
		b.low, b.high = header{}, header{}
	}
	if ctx.Err() == nil { // another document may have a longer timeout
		b.failed, b.err = round, err
	}
	return b.low, err
}

// maxBlockAhead is how far the time of a block may be ahead of the round, and still be remembered.
const maxBlockAhead = 10 * time.Minute

func (b *blockFinder) search(ctx context.Context, node chainNode, cutoff quantity) error {
	if b.high.Hash != "" && b.high.Timestamp <= cutoff {
		b.low, b.high = b.high, header{}
	} else if b.low.Timestamp > cutoff { // the clock was set back
		b.low, b.high = header{}, b.low
	}
	// A block from the future would bound every later search, which would then never ask the node again.
	if b.high.Timestamp > cutoff+quantity((b.rule.Lag+b.rule.Interval+maxBlockAhead)/time.Second) {
		b.high = header{}
	}
	if !b.adjacent() {
		if err := b.begin(ctx, node, cutoff); err != nil {
			return err
		}
	}
	for step, run := 0, 0; !b.adjacent(); step++ {
		if b.high.Number == 0 {
			return errors.New("the chain's first block is later than the round's time minus the lag")
		}
		n := guess(b.low, b.high, cutoff, step, run)
		h, err := node.blockHeader(ctx, fmt.Sprintf("%#x", int64(n)))
		switch {
		case err != nil:
			return err
		case h.Number != n || h.Timestamp < b.low.Timestamp || h.Timestamp > b.high.Timestamp:
			return errInconsistent
		case h.Timestamp <= cutoff:
			b.low, run = h, max(run, 0)+1
		default:
			b.high, run = h, min(run, 0)-1
		}
	}
	if b.high.ParentHash != b.low.Hash {
		return errInconsistent
	}
	return nil
}

func (b *blockFinder) adjacent() bool {
	return b.low.Hash != "" && b.high.Hash != "" && b.low.Number+1 == b.high.Number
}

// begin checks the node's chain, and that it has finalized a block after the cutoff.
func (b *blockFinder) begin(ctx context.Context, node chainNode, cutoff quantity) error {
	if id, err := node.chainID(ctx); err != nil {
		return err
	} else if uint64(id) != b.rule.ChainID {
		return fmt.Errorf("the node is on chain %d, and chain_id is %d", id, b.rule.ChainID)
	}
	final, err := node.blockHeader(ctx, "finalized")
	if err != nil {
		return err
	} else if final.Timestamp <= cutoff {
		return fmt.Errorf("not finalized: the node's last finalized block, %d, is of %s, and one after %s is needed; "+
			"raise the lag, or check the node", final.Number, utc(final.Timestamp), utc(cutoff))
	}
	if b.high.Hash == "" || final.Number <= b.high.Number {
		b.high = final
	}
	if b.low.Number >= b.high.Number { // a development chain was started again
		b.low = header{}
	}
	return nil
}

// guess returns a number between those of two blocks that are not adjacent. Without a low one it goes back in growing
// strides, because nodes drop old blocks, and the timestamp of a genesis block says little.
//
// run counts the guesses in a row that were too low, or if negative too high. Interpolation alone would creep towards
// the block from one side, so each further guess of a run goes twice as far.
func guess(low, high header, cutoff quantity, step, run int) quantity {
	if low.Hash == "" {
		return max(0, high.Number-firstStride<<min(3*step, 57))
	}
	span := float64(high.Number - low.Number)
	offset := span * (float64(cutoff-low.Timestamp) + 0.5) / float64(high.Timestamp-low.Timestamp)
	switch {
	case step >= interpolations && step%2 == 0:
		offset = span / 2
	case run > 1:
		offset = min(math.Ldexp(max(offset, 1), run-1), span/2)
	case run < -1:
		offset = span - min(math.Ldexp(max(span-offset, 1), -run-1), span/2)
	}
	return min(max(low.Number+quantity(offset), low.Number+1), high.Number-1)
}

func utc(seconds quantity) string { return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339) }
