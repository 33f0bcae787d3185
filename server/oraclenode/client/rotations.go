package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/oracle/rotation"
)

// MaxRotations bounds the rotations of a network.
const MaxRotations = 256

// Config returns the configuration of the client. After Follow, it has the current operators.
func (c *Client) Config() *feeds.Config { return c.config }

// rotations returns the unverified rotations of the operators. It does not wait for the last f, who may never answer.
func (c *Client) rotations(ctx context.Context) (all []*rotation.Rotation) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	arriving := ask(ctx, c, "/v1/rotations", func(list []*rotation.Rotation) error {
		if len(list) > MaxRotations || slices.Contains(list, nil) {
			return errors.New("the answer is not a list of rotations")
		}
		return nil
	})
	answered, enough := 0, max(len(c.urls)-c.network.Faults(), c.network.Faults()+1)
	for i := 0; i < len(c.urls) && answered < enough; i++ {
		a := <-arriving
		if a.Err == nil {
			all = append(all, onePerEpoch(a.Value)...)
		}
		if a.Err == nil || errors.Is(a.Err, errNotFound) { // An earlier release knows no rotations.
			answered++
		}
	}
	return all
}

// onePerEpoch bounds the signatures that a Byzantine operator can have a reader verify.
func onePerEpoch(list []*rotation.Rotation) []*rotation.Rotation {
	slices.SortStableFunc(list, func(a, b *rotation.Rotation) int { return cmp.Compare(a.From.Epoch, b.From.Epoch) })
	return slices.CompactFunc(list, func(a, b *rotation.Rotation) bool { return a.From.Epoch == b.From.Epoch })
}

// Follow returns the client for the operators to whom those of c have handed over, or c if they have not. A program
// that runs for long calls it periodically.
func (c *Client) Follow(ctx context.Context) *Client {
	for config := c.config.Follow(); ; config = c.config {
		if config == c.config {
			config = c.config.Follow(c.rotations(ctx)...)
		}
		next, err := New(config, c.http.Timeout)
		if config == c.config || err != nil { // Honest operators sign no rotation without an API.
			return c
		}
		c = next
	}
}

// Rotations returns the calls that would rotate a contract from an epoch to the next. Those from Byzantine operators
// may be forged, because this client need not know the operators of that epoch, but the contract refuses these.
func (c *Client) Rotations(ctx context.Context, t evm.Target, from uint64) (calls [][]byte) {
	for _, r := range slices.Concat(c.config.Rotations, c.rotations(ctx)) {
		if r.From.Epoch != from {
			continue
		}
		call, ok := r.Call(t)
		if ok && !slices.ContainsFunc(calls, func(other []byte) bool { return bytes.Equal(other, call) }) {
			calls = append(calls, call)
		}
	}
	return calls
}
