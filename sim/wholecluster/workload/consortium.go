package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
	"althing/server/etcd/backup"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// The rare paths that a Consortium counts.
const (
	reachedReceipt  = "consortium: receipt verified"
	reachedDropped  = "consortium: transaction dropped"
	reachedOutdated = "consortium: refused for a precondition"
	reachedPolicy   = "consortium: refused by a policy"
	reachedLate     = "consortium: committed without an answer"
	reachedFresh    = "consortium: fresh export"
	reachedStale    = "consortium: export that may be stale"
)

// ConsortiumEvents are the events that a campaign with a Consortium must reach.
var ConsortiumEvents = []string{reachedReceipt, reachedDropped, reachedOutdated, reachedPolicy, reachedLate,
	reachedFresh, reachedStale}

// maxPayment is the bound of the policy for accounts.
const maxPayment = 100

// A Consortium submits the transactions of a consortium: payments, which commute, and appends and transfers of assets,
// which conflict. It checks receipts, policies and convergence, and that every export is the result of a strictly
// serializable execution; see txHistory.
type Consortium struct {
	cluster *rig.Cluster
	charter *Charter
	keys    int // of each kind; fewer keys cause more conflicts
	log     io.Writer

	mu      sync.Mutex
	history txHistory
	exports [][]pnyx.Item
	// receipts have been verified with the founders' keys, by transaction ID.
	receipts map[string][]byte
}

// NewConsortium returns the workload for a cluster.
func NewConsortium(c *rig.Cluster, r *rng.Source, charter *Charter) *Consortium {
	return &Consortium{cluster: c, charter: charter, keys: r.Scale(1, 8), log: c.File("consortium.txt"),
		receipts: make(map[string][]byte)}
}

func consortiumClient(c *rig.Cluster, m *rig.Machine) *client.Client {
	return &client.Client{URL: m.ClientURL(), HTTP: c.HTTP(), User: rig.RootUser, Password: rig.RootPassword}
}

func (w *Consortium) at(m *rig.Machine) *client.Client { return consortiumClient(w.cluster, m) }

// Run implements rig.Workload.
func (w *Consortium) Run(ctx context.Context) {
	clients(ctx, w.cluster, "consortium", 4, time.Second, func(ctx context.Context, _ int, r *rng.Source) {
		m := w.cluster.Pick(r)
		if r.Below(10) == 0 {
			_ = w.export(ctx, m) // Faults make requests fail.
			w.countDropped(ctx, m)
		} else if t, err := w.draw(ctx, m, r); err == nil {
			if id, err := w.submit(ctx, w.at(m), t); err == nil && r.Below(4) == 0 {
				w.checkReceipt(ctx, w.cluster.Pick(r), id, t)
			}
		}
	})
}

// Probe implements rig.Prober. It trusts only a quorum, so the member must also supply a receipt.
func (w *Consortium) Probe(ctx context.Context, m *rig.Machine) error {
	c := w.at(m)
	c.MemberKeys = w.charter.founderKeys(m)
	_, err := w.submit(ctx, c, &transaction{by: m.Name, text: "add probes 1"})
	return err
}

// draw returns a random transaction. Its preconditions come from reads at the member, which may be stale.
func (w *Consortium) draw(ctx context.Context, m *rig.Machine, r *rng.Source) (*transaction, error) {
	t, a, b := &transaction{by: m.Name, at: m}, r.Below(w.keys), r.Below(w.keys)
	switch r.Below(5) {
	case 0, 1:
		amount := 1 + r.Below(maxPayment*11/10)
		t.text = fmt.Sprintf("add account/%d -%d ; add account/%d %[2]d", a, amount, w.keys+b)
		t.forbidden = w.charter.hasPolicies() && amount > maxPayment
	case 2:
		t.text = fmt.Sprintf("append list/%d # ; append list/%d #", a, w.keys+b)
	case 3: // Two of these with the keys swapped are a write skew, unless they are ordered.
		list, err := w.at(m).Get(ctx, fmt.Sprint("list/", a))
		t.text = fmt.Sprintf("at list/%d %d ; append list/%d #", a, list.Version, b)
		return t, err
	default:
		asset, err := w.at(m).Get(ctx, fmt.Sprint("asset/", a))
		if t.text = fmt.Sprintf("at asset/%d 0", a); asset.Version > 0 {
			t.text = fmt.Sprintf("equal asset/%d %s", a, asset.Value)
			t.forbidden = w.charter.hasPolicies() && string(asset.Value) != m.Name
		}
		t.text += fmt.Sprintf(" ; set asset/%d %s ; append list/deeds/%[1]d #", a, w.cluster.Pick(r))
		return t, err
	}
	return t, nil
}

// submit numbers a transaction, records it and its outcome, and returns its ID. The number replaces each # in it.
func (w *Consortium) submit(ctx context.Context, c *client.Client, t *transaction) (string, error) {
	w.mu.Lock()
	number := strconv.Itoa(len(w.history))
	t.text = strings.ReplaceAll(t.text, "#", number+",") + " ; add " + markPrefix + number + " 1"
	ops, err := pnyx.ParseCommand(t.text)
	if err != nil {
		panic(err) // The workload has written it.
	}
	t.ops, t.began, w.history = ops, w.cluster.Elapsed(), append(w.history, t)
	w.mu.Unlock()
	answer, err := c.Submit(ctx, t.text)
	w.mu.Lock()
	defer w.mu.Unlock()
	t.id, t.outcome, t.ended = answer.ID, answer.Outcome, w.cluster.Elapsed()
	fmt.Fprintf(w.log, "%v to %v at %s: %s: %s %s %v\n", t.began, t.ended, t.by, t.text, answer.ID, t.outcome, err)
	switch {
	case strings.Contains(answer.Text, "the policy for"):
		w.cluster.Reach(reachedPolicy)
		if !t.forbidden {
			w.cluster.Failf("the policies allow %v, but it was refused: %s", t, answer.Text)
		}
	case strings.Contains(answer.Text, "was written since"), strings.Contains(answer.Text, "not as required"):
		w.cluster.Reach(reachedOutdated)
	}
	return answer.ID, err
}

// checkReceipt verifies the receipt of a committed transaction, if a member has one.
func (w *Consortium) checkReceipt(ctx context.Context, m *rig.Machine, id string, t *transaction) {
	receipt, err := w.cluster.Get(ctx, m.ClientURL()+"/tx/"+id+"/receipt")
	if err != nil {
		return // The member may be partitioned.
	}
	parsed, _ := pnyx.ParseID(id) // The member has accepted it.
	auditor := w.charter.auditor(parsed)
	switch p, err := client.VerifyReceipt(receipt, w.charter.founderKeys(m)); {
	case err != nil:
		w.cluster.Failf("the receipt of %v from %s is invalid: %v", t, m, err)
	case p.Outcome != "done" || p.Operations != t.text || p.Submitter != t.by:
		w.cluster.Failf("the receipt of %v from %s says: %s", t, m, p.String())
	case auditor != "" && strings.HasPrefix(t.text, "add account/") && !slices.Contains(p.Endorsed, auditor):
		w.cluster.Failf("%v committed without the endorsement of %s: %s", t, auditor, p.String())
	default:
		w.cluster.Reach(reachedReceipt)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.receipts[id] = receipt
	}
}

// checkOldReceipts verifies the saved receipts with the keys of the present members. A member must also still supply
// the receipts of the transactions that it has acknowledged.
func (w *Consortium) checkOldReceipts(ctx context.Context) error {
	keys, machines := w.charter.currentKeys(), w.cluster.Machines()
	var history []byte
	if err := w.cluster.Retry(ctx, func(ctx context.Context) (err error) {
		history, err = w.at(machines[len(machines)-1]).History(ctx)
		return err
	}); err != nil {
		return fmt.Errorf("fetch the history: %w", err)
	}
	for id, receipt := range w.receipts {
		if _, err := client.VerifyReceiptWithHistory(receipt, history, keys); err != nil {
			return fmt.Errorf("the receipt of %s does not verify with the present keys: %w", id, err)
		}
	}
	for i, t := range w.history {
		if t.outcome != "done" || i%4 != 0 || !slices.Contains(machines, t.at) {
			continue
		}
		c := w.at(t.at)
		c.MemberKeys = keys
		if err := w.cluster.Retry(ctx, func(ctx context.Context) error {
			_, err := c.Receipt(ctx, t.id)
			return err
		}); err != nil {
			return fmt.Errorf("fetch the receipt of %v: %w", t, err)
		}
	}
	return nil
}

func (w *Consortium) countDropped(ctx context.Context, m *rig.Machine) {
	troubled, _ := w.at(m).Troubled(ctx) // After an error there is nothing to count.
	if slices.ContainsFunc(troubled, func(a api.Answer) bool { return a.Outcome == "dropped" }) {
		w.cluster.Reach(reachedDropped)
	}
}

// export checks a member's data against the history so far.
func (w *Consortium) export(ctx context.Context, m *rig.Machine) error {
	began := w.cluster.Elapsed()
	text, stale, err := w.at(m).ReadAll(ctx, api.ReadDefault)
	if err != nil {
		return fmt.Errorf("export the data of %s: %w", m, err)
	}
	w.cluster.Reach(map[bool]string{true: reachedFresh, false: reachedStale}[stale == ""])
	items, _ := api.ParseExport(text) // The client has parsed it.
	w.mu.Lock()
	defer w.mu.Unlock()
	// A member answers only once the transaction is durable there. A stale export may lack the others' answers.
	err = w.history.explains(items, func(t *transaction) bool {
		return (stale == "" || t.by == m.Name) && t.ended < began
	})
	if err != nil {
		w.cluster.Failf("the export of %s: %v", m, err)
	}
	w.exports = append(w.exports, items)
	return nil
}

// BeforeBackup returns the check of a backup that begins now: the history must explain its data.
func (w *Consortium) BeforeBackup() func(*backup.File) error {
	return func(f *backup.File) error {
		if f.Store == nil {
			return errors.New("the backup has none of the consortium's data")
		}
		var reader pnyx.ChunkReader
		var items []pnyx.Item
		if err := f.Chunks(func(chunk []byte) error {
			more, err := reader.Read(chunk)
			items = append(items, more...)
			return err
		}); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.history.explains(items, func(*transaction) bool { return false })
	}
}

// BeforeRestore returns the check of a cluster that is restored from a backup of the present data.
func (w *Consortium) BeforeRestore(ctx context.Context) (func(context.Context) error, error) {
	items, err := w.converged(ctx)
	return func(ctx context.Context) error { return w.verifyRestored(ctx, items) }, err
}

// converged waits until all members export the same bytes, and returns their data.
func (w *Consortium) converged(ctx context.Context) (items []pnyx.Item, err error) {
	err = w.cluster.Retry(ctx, func(ctx context.Context) error {
		var first []byte
		for i, m := range w.cluster.Machines() {
			text, err := w.at(m).Export(ctx)
			if err != nil {
				return fmt.Errorf("export the data of %s: %w", m, err)
			}
			if i == 0 {
				first = text
			} else if !bytes.Equal(text, first) {
				return fmt.Errorf("%s does not converge with the first member", m)
			}
		}
		items, err = api.ParseExport(first)
		return err
	})
	return items, err
}

// Check implements rig.Workload.
func (w *Consortium) Check(ctx context.Context) error {
	if err := w.awaitDecided(ctx); err != nil {
		return err
	}
	final, err := w.converged(ctx)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.history.explains(final, func(*transaction) bool { return true }); err != nil {
		return err
	}
	if err := w.checkOldReceipts(ctx); err != nil {
		return err
	}
	data := indexItems(final)
	for i, t := range w.history {
		if t.outcome != "done" && data[markPrefix+strconv.Itoa(i)].Version > 0 {
			w.cluster.Reach(reachedLate)
		}
	}
	for _, x := range slices.Concat(w.exports...) {
		ordered := strings.HasPrefix(x.Key, listPrefix)
		if last := data[x.Key]; last.Version < x.Version || ordered && !bytes.HasPrefix(last.Value, x.Value) {
			return fmt.Errorf("a member exported %s = %q, which does not lead to %q", x.Key, x.Value, last.Value)
		}
	}
	return nil
}

// awaitDecided waits until no member has an open transaction. One that stayed open would block its keys for ever.
func (w *Consortium) awaitDecided(ctx context.Context) error {
	return w.cluster.Retry(ctx, func(ctx context.Context) error {
		for _, m := range w.cluster.Machines() {
			troubled, err := w.at(m).Troubled(ctx)
			if err != nil {
				return fmt.Errorf("list the open transactions of %s: %w", m, err)
			}
			if i := slices.IndexFunc(troubled, func(a api.Answer) bool { return a.Outcome == "open" }); i >= 0 {
				return fmt.Errorf("a transaction stays open at %s: %+v", m, troubled[i])
			}
		}
		return nil
	})
}

// verifyRestored returns an error unless all members of a new cluster have its initial data, and commit transactions
// that require them.
func (w *Consortium) verifyRestored(ctx context.Context, initial []pnyx.Item) error {
	items, err := w.converged(ctx)
	if err != nil {
		return err
	}
	if err := sameItems(indexItems(items), indexItems(initial)); err != nil {
		return fmt.Errorf("the restored cluster lacks its initial data: %w", err)
	}
	text := "add restored 1"
	for _, x := range initial[:min(len(initial), 8)] {
		text += fmt.Sprintf(" ; at %s %d", x.Key, x.Version)
	}
	for _, m := range w.cluster.Machines() {
		c := w.at(m)
		c.MemberKeys = w.charter.founderKeys(m)
		if err := w.cluster.Retry(ctx, func(ctx context.Context) error {
			_, err := c.Submit(ctx, text)
			return err
		}); err != nil {
			return fmt.Errorf("submit a transaction at the restored %s: %w", m, err)
		}
	}
	return nil
}
