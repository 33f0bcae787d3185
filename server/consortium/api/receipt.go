package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/evidence"
)

// Format identifies the format of receipts.
const Format = 1

// A Receipt proves the outcome of a transaction, to anybody who knows the public keys of the members.
type Receipt struct {
	Format      int               `json:"format"`
	Cluster     string            `json:"cluster"` // its ID, as etcdctl prints it
	Group       uint32            `json:"group"`
	Members     []evidence.Member `json:"members"`
	Transaction string            `json:"transaction"`
	Proof       []byte            `json:"proof"` // a pnyx.Decision
}

// Proven is what a receipt proves.
type Proven struct {
	Transaction string   `json:"transaction"`
	Outcome     string   `json:"outcome"` // "done" or "dropped"
	Submitter   string   `json:"submitter"`
	Operations  string   `json:"operations,omitempty"`
	Endorsed    []string `json:"endorsed,omitempty"` // names of members
	Signed      []string `json:"signed"`
}

// Parse reads a receipt.
func Parse(text []byte) (*Receipt, error) {
	r := new(Receipt)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("this is no receipt: %w", err)
	}
	if r.Format != Format || len(r.Proof) == 0 || len(r.Members) == 0 {
		return nil, errors.New("this is no receipt, or one of a later release")
	}
	return r, nil
}

// Check returns what the receipt proves, if the keys in it are those of the members: for that, compare them with
// keys that you know.
func (r *Receipt) Check() (Proven, error) {
	cluster, err := strconv.ParseUint(r.Cluster, 16, 64)
	if err != nil {
		return Proven{}, fmt.Errorf("%q is no ID of a cluster", r.Cluster)
	}
	public, names, group := map[process.ID]signing.Public{}, map[process.ID]string{}, []process.ID{}
	used := map[signing.Public]bool{}
	for _, m := range r.Members {
		if _, twice := public[m.Replica]; twice || used[m.Key] || m.Replica == 0 {
			return Proven{}, fmt.Errorf("member %s is there twice, or its key is", m.Name)
		}
		public[m.Replica], names[m.Replica], used[m.Key] = m.Key, m.Name, true
		group = append(group, m.Replica)
	}
	ring, err := signing.NewKeyring(nil, public, cluster, pnyx.Protocol.Name, r.Group)
	if err != nil {
		return Proven{}, err
	}
	m, err := pnyx.Decode(r.Proof)
	d, ok := m.(*pnyx.Decision)
	if err != nil || !ok || d.ID.String() != r.Transaction {
		return Proven{}, errors.New("the receipt has no proof, or that of another transaction")
	}
	if err := d.Proves(group, ring); err != nil {
		return Proven{}, fmt.Errorf("the receipt proves nothing: %w", err)
	}
	p := Proven{Transaction: r.Transaction, Outcome: "dropped", Submitter: names[d.ID.By()]}
	if d.Case != nil {
		p.Outcome, p.Operations = "done", d.Case.Transaction.Text()
	}
	endorsed, signed := d.Signers()
	for _, id := range endorsed {
		p.Endorsed = append(p.Endorsed, names[id])
	}
	for _, id := range signed {
		p.Signed = append(p.Signed, names[id])
	}
	return p, nil
}

// String summarizes what was proven.
func (p *Proven) String() string {
	if p.Outcome != "done" {
		return fmt.Sprintf("transaction %s of %s was dropped, and nothing of it will ever be done. Signed by %s.",
			p.Transaction, p.Submitter, strings.Join(p.Signed, ", "))
	}
	return fmt.Sprintf("transaction %s of %s is done: %s\nEndorsed by %s. Signed by %s.", p.Transaction, p.Submitter,
		p.Operations, strings.Join(p.Endorsed, ", "), strings.Join(p.Signed, ", "))
}
