package governance

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/internal/signing"
	"althing/process"
)

const (
	// approvalContext keeps the signature of an approval from being valid for anything else.
	approvalContext = "althing consortium approval\x00"
	// MaxSkew is how far the time of an approval may be from the member's clock.
	MaxSkew = 5 * time.Minute
)

// ErrUnauthorized is wrapped by the error for an approval that the member's operator has not signed.
var ErrUnauthorized = errors.New("the approval is not signed by this member's operator")

// An Approval is an operator's instruction to one member. Users are shared by all organisations, so only a signature
// shows that it comes from the member's own.
type Approval struct {
	Cluster string     `json:"cluster"`
	Era     uint64     `json:"era"` // that is to end
	Replica process.ID `json:"replica"`
	Issued  time.Time  `json:"issued"`
	Change  Change     `json:"change"`
}

// A SignedApproval is an Approval as it is sent.
type SignedApproval struct {
	Approval  []byte         `json:"approval"` // JSON
	Signer    signing.Public `json:"signer"`
	Signature []byte         `json:"signature"`
}

// Sign signs the approval with the member's own key, or with that of one of its operators.
func (a *Approval) Sign(k ed25519.PrivateKey) (*SignedApproval, error) {
	b, err := json.Marshal(a)
	return &SignedApproval{b, signing.Of(k), ed25519.Sign(k, append([]byte(approvalContext), b...))}, err
}

// Open returns the approval if one of the trusted keys has signed it for this member, at about this time.
func (s *SignedApproval) Open(
	trusted []signing.Public, cluster string, replica process.ID, now time.Time,
) (*Approval, error) {
	if !slices.Contains(trusted, s.Signer) {
		return nil, fmt.Errorf("%w: the key %s is neither its signing key nor one of its --operator-keys",
			ErrUnauthorized, s.Signer)
	}
	if !ed25519.Verify(s.Signer[:], append([]byte(approvalContext), s.Approval...), s.Signature) {
		return nil, fmt.Errorf("%w: the signature is invalid", ErrUnauthorized)
	}
	a := new(Approval)
	if err := json.Unmarshal(s.Approval, a); err != nil {
		return nil, fmt.Errorf("read the approval: %w", err)
	}
	if a.Cluster != cluster || a.Replica != replica {
		return nil, fmt.Errorf("%w: it is for another cluster or member", ErrUnauthorized)
	}
	if a.Issued.Before(now.Add(-MaxSkew)) || a.Issued.After(now.Add(MaxSkew)) {
		return nil, fmt.Errorf("the approval was signed at %s, more than %v from this member's time %s: correct the "+
			"clocks, and run the command again", a.Issued.UTC().Format(time.RFC3339), MaxSkew,
			now.UTC().Format(time.RFC3339))
	}
	return a, nil
}

// Follows returns an error unless the approval was signed after the last one that the member has received. A last time
// that Open would refuse as too late is from a clock that has been corrected since, and does not count.
func (a *Approval) Follows(last, now time.Time) error {
	if a.Issued.After(last) || last.After(now.Add(MaxSkew)) {
		return nil
	}
	return fmt.Errorf("this approval has been sent before, or is older than one that was signed at %s: run the "+
		"command again once your clock has passed that time", last.UTC().Format(time.RFC3339))
}
