// Package client is a Go client for a consortium: a cluster with the protocol pnyx, whose members endorse
// transactions by their own policies and may be Byzantine.
//
// A Client talks to one member over HTTP. By default it trusts that member. With MemberKeys, Submit and Get succeed
// only if a quorum has signed their result, so the member can withhold an answer but cannot forge one.
//
// Transactions are written in the syntax of pnyx.ParseCommand, such as "equal asset/7 north ; set asset/7 south".
package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"althing/internal/printable"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
)

const (
	// maxResponseBytes bounds all responses but an export, a receipt and a history.
	maxResponseBytes = 32 << 20
	// maxReads bounds how often Get reads a value that changes before a quorum can confirm it.
	maxReads = 4
	// pollInterval is the time between two requests of Wait.
	pollInterval = 100 * time.Millisecond
)

// A Client sends requests to one member of a consortium. It is safe for concurrent use. Text from the member appears
// in its answers and errors only after control characters have been removed.
type Client struct {
	// URL is a client URL of the member, such as http://localhost:2379.
	URL string
	// HTTP sends the requests. If it is nil, http.DefaultClient does.
	HTTP *http.Client
	// User and Password are needed if the cluster has authentication enabled.
	User, Password string
	// MemberKeys has the public keys of all members, by name: the current ones, or those of any earlier time. If it is
	// empty, the client trusts the member it asks.
	MemberKeys map[string]PublicKey
}

// Submit submits a transaction and waits for its outcome. It returns an error unless the transaction is done; the
// answer then has the outcome, if the member reported one. After ErrOutcomeUnknown or a network error the transaction
// may still commit.
//
// With MemberKeys, Submit also verifies the receipt. It adds a nonce to the operations, so that the member cannot
// present the receipt of an earlier transaction with the same ones.
func (c *Client) Submit(ctx context.Context, operations string) (api.Answer, error) {
	if len(c.MemberKeys) > 0 {
		operations += " ; at " + api.NoncePrefix + rand.Text() + " 0"
	}
	began := time.Now()
	a, err := c.answer(ctx, http.MethodPost, "/tx", operations)
	if errors.Is(err, context.DeadlineExceeded) {
		waited := time.Since(began).Round(time.Millisecond)
		if limit := c.httpClient().Timeout; limit > 0 {
			waited = min(waited, limit)
		}
		return a, fmt.Errorf("no answer after %v, and %w", waited, ErrOutcomeUnknown)
	}
	if err == nil {
		err = OutcomeError(a)
	}
	if err == nil && len(c.MemberKeys) > 0 {
		if err = c.verifyDone(ctx, a.ID, operations); err != nil {
			err = fmt.Errorf("the member says that transaction %s is done, but has not proved it: %w", a.ID, err)
		}
	}
	return a, err
}

// Status returns what the member knows about a transaction.
func (c *Client) Status(ctx context.Context, id string) (api.Answer, error) {
	return c.answer(ctx, http.MethodGet, "/tx/"+url.PathEscape(id), "")
}

// Wait polls until a transaction has a final outcome, which need not be "done": see OutcomeError. If ctx ends first,
// Wait returns the latest answer, if any, together with the error.
func (c *Client) Wait(ctx context.Context, id string) (latest api.Answer, err error) {
	for {
		a, err := c.Status(ctx, id)
		if err != nil {
			return latest, err
		}
		if latest = a; a.Outcome != "open" && a.Outcome != "unknown" {
			return a, nil
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return a, ctx.Err()
		}
	}
}

// Troubled returns the transactions that are open at the member, and the last ones that failed.
func (c *Client) Troubled(ctx context.Context) (all []api.Answer, err error) {
	b, err := c.fetch(ctx, "/tx/troubled")
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	for i := range all {
		sanitize(&all[i])
	}
	return all, err
}

// Get is like Read with api.ReadDefault, but does not say whether the value may be stale.
func (c *Client) Get(ctx context.Context, key string) (pnyx.Item, error) {
	item, _, err := c.Read(ctx, key, api.ReadDefault)
	return item, err
}

// Read returns the value of a key. Its version is 0 if the key was never written. stale is empty if the value reflects
// every transaction that was acknowledged before the call, and otherwise says why it may not.
//
// With MemberKeys, Read submits a transaction that requires this value and changes nothing. It then takes as long as a
// write, and the value is never stale.
func (c *Client) Read(ctx context.Context, key string, mode api.ReadMode) (item pnyx.Item, stale string, err error) {
	for reads := 1; ; reads++ {
		b, err := c.fetch(ctx, "/tx?"+url.Values{"key": {key}, "read": {string(mode)}}.Encode())
		if err != nil {
			return item, "", err
		}
		v := api.Reading{Stale: true} // Earlier releases do not say.
		if err := json.Unmarshal(b, &v); err != nil {
			return item, "", fmt.Errorf("read the answer of %s: %w", c.URL, err)
		}
		if item = v.Item(); len(c.MemberKeys) == 0 {
			if v.Stale {
				stale, err = staleness(v.Reason, mode)
			}
			return item, stale, err
		}
		condition := fmt.Sprintf("equal %q %q", key, item.Value)
		if item.Version == 0 {
			condition = fmt.Sprintf("at %q 0", key)
		}
		a, err := c.Submit(ctx, condition)
		if err == nil {
			return item, "", nil
		}
		if a.Outcome != "refused" || reads == maxReads {
			return item, "", fmt.Errorf("no quorum has confirmed the value of %s at %s; try again, or ask another "+
				"member: %w", key, c.URL, err)
		}
	}
}

// staleness returns why an answer may be stale, and an error if the mode does not allow that.
func staleness(reason string, mode api.ReadMode) (string, error) {
	reason = cmp.Or(printable.String(reason), "the member runs an earlier release, which reads only its own copy")
	if mode == api.ReadFresh {
		return reason, errors.New(api.StalePrefix + reason)
	}
	return reason, nil
}

// Export is like ReadAll with api.ReadDefault, but does not say whether the data may be stale.
func (c *Client) Export(ctx context.Context) ([]byte, error) {
	b, _, err := c.ReadAll(ctx, api.ReadDefault)
	return b, err
}

// ReadAll returns all of the member's data, in the format of api.ParseExport, and stale as Read does. It checks that
// the export is complete, but it trusts the member for the contents, even with MemberKeys.
func (c *Client) ReadAll(ctx context.Context, mode api.ReadMode) (export []byte, stale string, err error) {
	r, err := c.do(ctx, http.MethodGet, exportPath+"?read="+url.QueryEscape(string(mode)), "")
	if err == nil && r.status != http.StatusOK {
		err = c.responseError(r)
	}
	if err == nil {
		_, err = api.ParseExport(r.body)
	}
	if reason := r.header.Get(api.StaleHeader); err == nil && reason != api.NotStale {
		stale, err = staleness(reason, mode)
	}
	if err != nil {
		return nil, stale, err
	}
	return r.body, stale, nil
}

// OutcomeError returns nil if the transaction is done, and otherwise an error with its outcome and the reason.
func OutcomeError(a api.Answer) error {
	if a.Outcome == "done" {
		return nil
	}
	return errors.New(strings.TrimSuffix("the transaction is "+a.Outcome+": "+a.Text, ": "))
}
