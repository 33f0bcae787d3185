package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"unicode/utf8"

	"althing/internal/signing"
	"althing/process"
	"althing/server/consortium/governance"
)

// maxApproval bounds a signed approval, which has the policies twice encoded in base64.
const maxApproval = 1 << 20

// A Configuration is that of a consortium, as one member knows it.
type Configuration struct {
	Cluster string `json:"cluster"`
	Era     uint64 `json:"era"`
	Digest  string `json:"digest,omitempty"` // of the era's governance.Document; none in era 1

	// Member answers, and Standing is its pnyx.Standing.
	Member   string     `json:"member"`
	Replica  process.ID `json:"replica"`
	Standing string     `json:"standing"`
	// Settled says that the last change is complete there: the member list of the etcd API has followed it.
	Settled bool `json:"settled"`

	Quorum  int                `json:"quorum"` // how many members must approve a change
	Members []ConfiguredMember `json:"members"`
	Pending []Proposal         `json:"pending"`

	Policies      string `json:"policies"`
	PoliciesBytes []byte `json:"policiesBytes,omitempty"` // the exact file, if that is not UTF-8
	Fingerprint   string `json:"fingerprint,omitempty"`   // the start of the file's SHA-256
}

// SetPolicies sets the fields that describe a file of policies, which may be empty.
func (c *Configuration) SetPolicies(file []byte) {
	if c.Policies = string(file); !utf8.Valid(file) {
		c.PoliciesBytes = file
	}
	if len(file) > 0 {
		c.Fingerprint = governance.Fingerprint(file)
	}
}

// PoliciesFile returns the exact bytes of the policies.
func (c *Configuration) PoliciesFile() []byte {
	if c.PoliciesBytes != nil {
		return c.PoliciesBytes
	}
	return []byte(c.Policies)
}

// A ConfiguredMember is a member in a Configuration.
type ConfiguredMember struct {
	Name       string         `json:"name"`
	Number     process.ID     `json:"number"`  // in policies
	Replica    process.ID     `json:"replica"` // in the IDs of its transactions
	ID         string         `json:"id"`      // as etcdctl prints it
	Key        signing.Public `json:"key"`
	PeerURLs   []string       `json:"peerURLs"`
	ClientURLs []string       `json:"clientURLs,omitempty"` // none until it has started
	Zone       string         `json:"zone,omitempty"`
	// Unreachable says that the member which answers has no connection to this one.
	Unreachable bool `json:"unreachable,omitempty"`
}

// A Proposal is a change that some members have approved.
type Proposal struct {
	Digest     string   `json:"digest"`
	Change     string   `json:"change"`
	ApprovedBy []string `json:"approvedBy"`
}

// Approved is the answer to an approval.
type Approved struct {
	// InEffect says that the configuration was already as the change asks.
	InEffect bool `json:"inEffect"`
	// Digest is that of the configuration which the member now approves; none after a withdrawal.
	Digest string `json:"digest,omitempty"`
}

func (a *api) configuration(w http.ResponseWriter, r *http.Request) {
	if a.may(w, r, false) {
		c, err := a.Member.Configuration()
		answerOr(w, c, err)
	}
}

func (a *api) history(w http.ResponseWriter, r *http.Request) {
	if a.may(w, r, false) {
		h, err := a.Member.History()
		answerOr(w, h, err)
	}
}

func (a *api) approve(w http.ResponseWriter, r *http.Request) {
	if !a.may(w, r, false) {
		return
	}
	var s governance.SignedApproval
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxApproval)).Decode(&s); err != nil {
		http.Error(w, "expected a signed approval, as althing tx change sends it: "+err.Error(), http.StatusBadRequest)
		return
	}
	switch digest, err := a.Member.Approve(r.Context(), &s); {
	case err == nil, errors.Is(err, governance.ErrInEffect):
		answer(w, http.StatusOK, Approved{InEffect: err != nil, Digest: digest})
	case errors.Is(err, governance.ErrUnauthorized):
		http.Error(w, err.Error(), http.StatusForbidden)
	default:
		http.Error(w, err.Error(), http.StatusConflict)
	}
}
