package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/oracle"
	"althing/oracle/evm"
)

// An Attestation is one operator's signature of a report for a contract.
type Attestation struct {
	Epoch     uint64        `json:"epoch"`
	Signature evm.Signature `json:"signature"`
}

const (
	// attestTries and attestPause cover the moment in which a new report has reached only some operators.
	attestTries, attestPause = 3, 100 * time.Millisecond
	// maxAttested bounds the reports that are remembered, so that the feeds of one report share its requests.
	maxAttested = 64
)

// An attested is a report with a quorum of signatures for one contract.
type attested struct {
	tree       *evm.Tree
	signatures []evm.Signature
}

type attestedKey struct {
	target evm.Target
	round  uint64
}

type attestedCache struct {
	mu      sync.Mutex
	reports map[attestedKey]attested
}

// Update returns the latest value of a feed, with a quorum of signatures for a contract.
func (c *Client) Update(ctx context.Context, t evm.Target, feed string) (*evm.Update, error) {
	latest, err := c.Latest(ctx, feed)
	if err != nil {
		return nil, err
	} else if latest[feed] == nil {
		return nil, fmt.Errorf("there is no report of %s: althing oracle get %[1]s says why", feed)
	}
	return c.UpdateAt(ctx, t, feed, latest[feed].Round)
}

// UpdateAt is Update for the report of a round.
func (c *Client) UpdateAt(ctx context.Context, t evm.Target, feed string, round uint64) (*evm.Update, error) {
	a, err := c.attested(ctx, attestedKey{t, round})
	if err != nil {
		return nil, err
	}
	u, err := a.tree.Update(feed)
	if err == nil {
		u.Epoch, u.Round, u.Signatures = c.config.Set().Epoch, round, slices.Clone(a.signatures)
	}
	return u, err
}

func (c *Client) attested(ctx context.Context, key attestedKey) (a attested, err error) {
	c.cache.mu.Lock()
	a, ok := c.cache.reports[key]
	c.cache.mu.Unlock()
	if ok {
		return a, nil
	}
	if a.tree, err = c.tree(ctx, key.round); err != nil {
		return a, err
	}
	a.signatures, err = c.gather(ctx, key, a.tree.Root())
	for try := 1; err != nil && try < attestTries && ctx.Err() == nil; try++ {
		time.Sleep(attestPause)
		a.signatures, err = c.gather(ctx, key, a.tree.Root())
	}
	if err != nil {
		return a, err
	}
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if c.cache.reports == nil || len(c.cache.reports) >= maxAttested {
		c.cache.reports = map[attestedKey]attested{}
	}
	c.cache.reports[key] = a
	return a, nil
}

// tree returns the tree of a round's report, from the first operator that sends all of it.
func (c *Client) tree(ctx context.Context, round uint64) (*evm.Tree, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	arriving := ask(ctx, c, fmt.Sprint("/v1/reports/", round), func(d *oracle.Document) error {
		if d == nil || d.Round != round || uint64(len(d.Values)) != d.Count {
			return errors.New("the answer is not the whole report")
		}
		return c.network.Verify(d)
	})
	var failures []string
	for range c.urls {
		a := <-arriving
		if a.Err != nil {
			failures = append(failures, a.Operator+": "+a.Err.Error())
			continue
		}
		entries := make([]oracle.Entry, len(a.Value.Values))
		for i, v := range a.Value.Values {
			entries[i] = v.Entry
		}
		return evm.NewTree(entries), nil
	}
	return nil, listFailures(fmt.Sprint("no operator gave the report of round ", round), failures)
}

// gather returns a quorum of signatures as soon as it has arrived, or an error as soon as it cannot.
func (c *Client) gather(ctx context.Context, key attestedKey, root evm.Hash) ([]evm.Signature, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	set := c.config.Set()
	digest := key.target.ReportDigest(set.Epoch, key.round, root)
	path := fmt.Sprintf("/v1/evm/%d/%s/%d", key.target.ChainID, key.target.Address, key.round)
	arriving := ask(ctx, c, path, func(Attestation) error { return nil })
	var signatures []evm.Signature
	var failures []string
	for i := 0; i < len(c.urls) && len(failures) <= max(0, len(c.urls)-c.network.Quorum()); i++ {
		a := <-arriving
		signer, _ := a.Value.Signature.Signer(digest)
		switch expected := c.config.Signers[a.Operator]; {
		case a.Err != nil:
			failures = append(failures, a.Operator+": "+a.Err.Error())
		case a.Value.Epoch != set.Epoch:
			failures = append(failures, fmt.Sprintf("%s: it signs for epoch %d", a.Operator, a.Value.Epoch))
		case signer != expected || signer == evm.Address{}:
			failures = append(failures, fmt.Sprintf("%s: the signature is not by %s", a.Operator, expected))
		default:
			if signatures = append(signatures, a.Value.Signature); len(signatures) == c.network.Quorum() {
				quorum, _ := evm.Quorum(digest, signatures, set.Signers(), len(signatures))
				return quorum, nil
			}
		}
	}
	return nil, listFailures(fmt.Sprintf("%d operators have signed round %d of epoch %d for %s, and it needs %d",
		len(signatures), key.round, set.Epoch, key.target.Name, c.network.Quorum()), failures)
}

func listFailures(summary string, failures []string) error {
	slices.Sort(failures)
	return errors.New(strings.Join(slices.Insert(failures, 0, summary), "\n  "))
}
