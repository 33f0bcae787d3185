package client

import (
	"context"
	"fmt"
	"net/url"

	"althing/internal/printable"
	"althing/internal/signing"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
)

// A PublicKey identifies a member. Its UnmarshalText method reads what "althing keys show" prints.
type PublicKey = signing.Public

// Receipt returns the verified receipt of a transaction, as JSON. Anyone can check it later with VerifyReceipt.
func (c *Client) Receipt(ctx context.Context, id string) ([]byte, error) {
	b, _, err := c.receipt(ctx, id)
	return b, err
}

func (c *Client) receipt(ctx context.Context, id string) ([]byte, api.Proven, error) {
	b, err := c.fetch(ctx, "/tx/"+url.PathEscape(id)+"/receipt")
	if err != nil {
		return nil, api.Proven{}, err
	}
	p, err := VerifyReceipt(b, c.MemberKeys)
	if err != nil {
		return nil, p, err
	}
	return b, p, nil
}

// verifyDone checks that the receipt of a transaction proves that exactly these operations are done.
func (c *Client) verifyDone(ctx context.Context, id, operations string) error {
	_, p, err := c.receipt(ctx, id)
	if err != nil {
		return err
	}
	ops, err := pnyx.ParseCommand(operations)
	if want := (&pnyx.Transaction{Ops: ops}).Text(); err != nil || p.Outcome != "done" || p.Operations != want {
		return fmt.Errorf("the receipt is of another transaction: %s", p.String())
	}
	return nil
}

// VerifyReceipt checks the signatures of a receipt offline, and returns what they prove. A receipt lists the members'
// keys itself. They must equal known; if that is empty, the caller trusts whoever supplied the receipt for them.
func VerifyReceipt(receipt []byte, known map[string]PublicKey) (api.Proven, error) {
	r, err := api.Parse(receipt)
	if err != nil {
		return api.Proven{}, err
	}
	if len(known) > 0 && len(known) != len(r.Members) {
		return api.Proven{}, fmt.Errorf("the receipt is of %d members, which is not the number in %w", len(r.Members),
			ErrKeyMismatch)
	}
	for _, m := range r.Members {
		if k, ok := known[m.Name]; len(known) > 0 && (!ok || k != m.Key) {
			return api.Proven{}, fmt.Errorf("the receipt has the key %s for %s, which is not that in %w", m.Key,
				printable.String(m.Name), ErrKeyMismatch)
		}
	}
	return r.Check()
}
