package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"althing/process"
	"althing/server/consortium/governance"
	"althing/server/evidence"
)

const (
	// Format is that of a receipt of the first era. Earlier releases verify it too.
	Format = 1
	// EraFormat is that of a receipt of a later era, and of a History.
	EraFormat = 2
)

// A History has the decisions that changed a consortium's configuration. It links the keys of any two eras.
type History struct {
	Format  int      `json:"format"`
	Cluster string   `json:"cluster"`
	Changes [][]byte `json:"changes"` // each a pnyx.Decision; they ended eras 1, 2 and so on
}

// ParseHistory reads a History, or that in a Receipt.
func ParseHistory(text []byte) (*History, error) {
	h := new(History)
	if err := json.Unmarshal(text, h); err != nil {
		return nil, fmt.Errorf("this is no history: %w", err)
	}
	if h.Format != Format && h.Format != EraFormat || h.Cluster == "" {
		return nil, errors.New("this is not from althing tx history, or from a later release")
	}
	return h, nil
}

// A Receipt proves the outcome of a transaction, to anybody who knows the public keys of the members.
type Receipt struct {
	Format      int               `json:"format"`
	Cluster     string            `json:"cluster"` // its ID, as etcdctl prints it
	Group       uint32            `json:"group"`
	Members     []evidence.Member `json:"members"`
	Transaction string            `json:"transaction"`
	Proof       []byte            `json:"proof"` // a pnyx.Decision
	// Changes are those of the History at the time when the receipt was fetched. Members are those of its own era.
	Changes [][]byte `json:"changes,omitempty"`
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
	if r.Format != Format && r.Format != EraFormat || len(r.Proof) == 0 || len(r.Members) == 0 {
		return nil, errors.New("this is no receipt, or one of a later release")
	}
	return r, nil
}

// Context returns what the signatures of the receipt are bound to.
func (r *Receipt) Context() (governance.Context, error) {
	cluster, err := strconv.ParseUint(r.Cluster, 16, 64)
	if err != nil {
		return governance.Context{}, fmt.Errorf("%q is no ID of a cluster", r.Cluster)
	}
	return governance.Context{Cluster: cluster, Group: r.Group}, nil
}

// Signers returns the members as the receipt lists them.
func (r *Receipt) Signers() (group governance.Members, err error) {
	for _, m := range r.Members {
		if group.Replica(m.Replica) != nil || group.HasKey(m.Key) || m.Replica == 0 {
			return nil, fmt.Errorf("member %q is there twice, or its key is", m.Name)
		}
		group = append(group, governance.Member{Name: m.Name, Replica: m.Replica, Key: m.Key})
	}
	return group, nil
}

// Check returns what the receipt proves, if group has the members of its era.
func (r *Receipt) Check(group governance.Members) (Proven, error) {
	context, err := r.Context()
	if err != nil {
		return Proven{}, err
	}
	d, err := governance.DecodeDecision(r.Proof)
	if err != nil || d.ID.String() != r.Transaction {
		return Proven{}, errors.New("the receipt has no proof, or that of another transaction")
	}
	if err := context.Verify(d, d.ID.Era(), group); err != nil {
		return Proven{}, fmt.Errorf("the receipt proves nothing: %w", err)
	}
	names := make(map[process.ID]string)
	for _, m := range group {
		names[m.Replica] = m.Name
	}
	p := Proven{Transaction: r.Transaction, Outcome: "dropped", Submitter: names[d.ID.By()]}
	if d.Case != nil {
		p.Outcome, p.Operations = "done", d.Case.Transaction.Text()
	}
	if next := d.Next(); next != nil {
		p.Operations = fmt.Sprint("the change of the configuration to era ", next.Era)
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
