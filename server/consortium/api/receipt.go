package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/evidence"
)

const (
	// Format is that of a receipt of the first era. Earlier releases verify it too.
	Format = 1
	// EraFormat is that of a receipt of a later era, and of a History.
	EraFormat = 2

	// MaxReceiptBytes bounds the JSON of a Receipt or a History. It holds, in base64, the longest history that the
	// protocol permits, with the signatures of each change, and the proof of the largest transaction.
	MaxReceiptBytes = (pnyx.MaxChainBytes + pnyx.MaxEras*certificateBytes + proofBytes) / 3 * 4
	// certificateBytes is the allowance for what the average change has beside its configuration.
	certificateBytes = 64 << 10
	proofBytes       = 8 * maxBody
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
	// Predates says that the proof is of an era before that of the trusted keys. Departed are its signers whose keys
	// are not among those. They can still sign for their era, so the proof is only as good as they are.
	Predates bool     `json:"predates,omitempty"`
	Departed []string `json:"departed,omitempty"`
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

// Caveat says why the trusted keys alone do not vouch for the proof; "" if they do.
func (p *Proven) Caveat() string {
	if !p.Predates {
		return ""
	}
	text := fmt.Sprintf("The proof predates the given keys, and %d of its %d signers have left since", len(p.Departed),
		len(p.Signed))
	if len(p.Departed) == 0 {
		return text + "."
	}
	return fmt.Sprintf("%s (%s). Former members can still sign for their era.", text, strings.Join(p.Departed, ", "))
}

// String summarizes what was proven, with the Caveat.
func (p *Proven) String() string { return strings.TrimSuffix(p.summary()+"\n"+p.Caveat(), "\n") }

func (p *Proven) summary() string {
	if p.Outcome != "done" {
		return fmt.Sprintf("transaction %s of %s was dropped, and nothing of it will ever be done. Signed by %s.",
			p.Transaction, p.Submitter, strings.Join(p.Signed, ", "))
	}
	return fmt.Sprintf("transaction %s of %s is done: %s\nEndorsed by %s. Signed by %s.", p.Transaction, p.Submitter,
		p.Operations, strings.Join(p.Endorsed, ", "), strings.Join(p.Signed, ", "))
}
