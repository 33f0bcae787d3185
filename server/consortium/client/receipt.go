package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"althing/internal/printable"
	"althing/internal/signing"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/governance"
)

// A PublicKey identifies a member. Its UnmarshalText method reads what "althing keys show" prints.
type PublicKey = signing.Public

// Receipt returns the verified receipt of a transaction, as JSON. Anyone can check it later with VerifyReceipt.
func (c *Client) Receipt(ctx context.Context, id string) ([]byte, error) {
	b, _, err := c.receipt(ctx, id, false)
	return b, err
}

// History returns the changes of the configuration, as JSON, for VerifyReceiptWithHistory. It verifies nothing.
func (c *Client) History(ctx context.Context) ([]byte, error) {
	b, err := c.fetch(ctx, historyPath)
	if err == nil {
		_, err = api.ParseHistory(b)
	}
	return b, err
}

// receipt fetches and verifies a receipt. If current is set, the members of an era before that of MemberKeys are not
// trusted: they may have left, and could sign anything now.
func (c *Client) receipt(ctx context.Context, id string, current bool) ([]byte, api.Proven, error) {
	b, err := c.fetch(ctx, "/tx/"+url.PathEscape(id)+"/receipt")
	if err != nil {
		return nil, api.Proven{}, err
	}
	p, err := verify(b, nil, c.MemberKeys, current)
	if err != nil {
		return nil, p, err
	}
	return b, p, nil
}

// verifyDone checks that the receipt of a transaction proves that exactly these operations are done.
func (c *Client) verifyDone(ctx context.Context, id, operations string) error {
	_, p, err := c.receipt(ctx, id, true)
	if err != nil {
		return err
	}
	ops, err := pnyx.ParseCommand(operations)
	if want := (&pnyx.Transaction{Ops: ops}).Text(); err != nil || p.Outcome != "done" || p.Operations != want {
		return fmt.Errorf("the receipt is of another transaction: %s", p.String())
	}
	return nil
}

// VerifyReceipt checks the signatures of a receipt offline, and returns what they prove. known has the keys of all
// members at some time: that of the transaction, or any other that the changes in the receipt link to it. If known is
// empty, the caller trusts whoever supplied the receipt for the keys in it. See api.Proven.Predates for keys that are
// newer than the transaction.
func VerifyReceipt(receipt []byte, known map[string]PublicKey) (api.Proven, error) {
	return verify(receipt, nil, known, false)
}

// VerifyReceiptWithHistory is like VerifyReceipt, for keys that are newer than the receipt. history is the result of
// Client.History, or a later receipt. It need not come from a trusted source.
func VerifyReceiptWithHistory(receipt, history []byte, known map[string]PublicKey) (api.Proven, error) {
	h, err := api.ParseHistory(history)
	if err != nil {
		return api.Proven{}, err
	}
	return verify(receipt, h, known, false)
}

func verify(receipt []byte, history *api.History, known map[string]PublicKey, current bool) (api.Proven, error) {
	r, err := api.Parse(receipt)
	if err != nil {
		return api.Proven{}, err
	}
	if history != nil && history.Cluster != r.Cluster {
		return api.Proven{}, fmt.Errorf("the receipt is of cluster %q, and the history of cluster %q", r.Cluster,
			history.Cluster)
	}
	if history != nil && len(history.Changes) > len(r.Changes) {
		r.Changes = history.Changes
	}
	group, err := r.Signers()
	predates := false
	if err == nil && len(known) > 0 && !group.Are(known) {
		group, err = linkedGroup(r, known, true)
		if predates = errors.Is(err, governance.ErrSuperseded); predates && !current {
			group, err = linkedGroup(r, known, false)
		}
	}
	if err != nil {
		return api.Proven{}, err
	}
	p, err := r.Check(group)
	if p.Predates = predates && err == nil; p.Predates {
		p.Departed = slices.DeleteFunc(slices.Clone(p.Signed), func(name string) bool {
			return known[name] == group.Named(name).Key
		})
	}
	return p, err
}

// linkedGroup returns the members of a receipt's era, if its changes link them to the known keys.
func linkedGroup(r *api.Receipt, known map[string]PublicKey, current bool) (governance.Members, error) {
	id, err := pnyx.ParseID(r.Transaction)
	if err != nil || len(r.Changes) == 0 {
		return nil, mismatch(r, known)
	}
	context, err := r.Context()
	if err != nil {
		return nil, err
	}
	history, err := governance.ParseHistory(context, r.Changes)
	if err != nil {
		return nil, err
	}
	group, err := history.Trust(id.Era(), known, current)
	if errors.Is(err, governance.ErrUnknownKeys) {
		return nil, mismatch(r, known)
	}
	return group, err
}

// mismatch says how the members of a receipt differ from the known ones.
func mismatch(r *api.Receipt, known map[string]PublicKey) error {
	for _, m := range r.Members {
		if k, ok := known[m.Name]; len(known) == len(r.Members) && (!ok || k != m.Key) {
			return fmt.Errorf("the receipt has the key %s for %s, which is not that in %w", m.Key,
				printable.String(m.Name), ErrKeyMismatch)
		}
	}
	return fmt.Errorf("the receipt is of %d members, which is not the number in %w", len(r.Members), ErrKeyMismatch)
}
