package pnyx

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"althing/process"
	"althing/protocol/internal/signed"
)

// ParseID reads what ID.String wrote.
func ParseID(text string) (ID, error) {
	var parts [3]uint64 // the last three: era, submitter and number
	for part := range strings.SplitSeq(text, ".") {
		n, _ := strconv.ParseUint(part, 10, 64) // The comparison below finds every error.
		parts = [3]uint64{max(parts[1], 1), parts[2], n}
	}
	id := NewID(process.ID(parts[1]), origin(parts[0])+parts[2])
	if id.By() > 0 && id.serial() > 0 && id.String() == text {
		return id, nil
	}
	return 0, fmt.Errorf("%q is no transaction: expected the number of its submitter and its own, as in 2.17, "+
		"behind the era if that is not the first, as in 3.2.17", text)
}

// An Account is what a replica knows of a transaction.
type Account struct {
	Outcome string // "done", "void", "dropped", "forgotten", "open" or "unknown"
	Text    string // who endorsed it, who did not and why, and what it waits for
	Receipt []byte // if it is known what became of it: a Decision, with the proof

	Transaction *Transaction // nil: it is not known here
}

// Account tells what this replica knows of a transaction. One is void if it was decided, but what it requires did not
// hold when its turn came. That is known only of the last ones since the replica started; others are called done.
func (r *Replica) Account(id ID) Account {
	if i, found := r.find(id); found {
		return Account{Outcome: "open", Text: r.open[i].explain(r.group), Transaction: r.open[i].transaction}
	}
	words := [...]string{unfinished: "unknown", done: "done", dropped: "dropped", forgotten: "forgotten"}
	a := Account{Outcome: words[r.outcome(id)]}
	tell := func(t *Transaction, said []*Endorsement, refusals []*Refusal) {
		a.Transaction, a.Text = t, fmt.Sprintf("transaction %v is %s, and was endorsed by %d of %d%s", id, a.Outcome,
			len(said), r.votersOf(id.Era()).Quorum(), opinions(said, refusals))
	}
	d := r.decided[id]
	if i := slices.IndexFunc(r.changes, func(d *Decision) bool { return d != nil && d.ID == id }); i >= 0 {
		d = r.changes[i]
	}
	if d != nil {
		a.Receipt, _ = d.AppendBinary(nil) // never fails, by its contract
		if a.Outcome = "dropped"; d.Case != nil {
			a.Outcome = "done"
			tell(d.Case.Transaction, d.Case.Endorsements, nil)
		}
	}
	for _, f := range r.failures {
		switch {
		case f.id != id:
		case a.Outcome == "done":
			a.Outcome, a.Transaction, a.Receipt = "void", f.transaction, nil
			a.Text = fmt.Sprintf("transaction %v changed nothing: what it requires did not hold when its turn came", id)
		default:
			tell(f.transaction, f.said, f.refusals)
		}
	}
	return a
}

// Value returns that of a key, and how often it was written; 0: never.
func (r *Replica) Value(key string) (value []byte, version uint64) {
	x := r.data[key]
	return x.value, x.version
}

// Proves returns an error unless a quorum of a group signed that this became of the transaction. It needs nothing but
// the signatures of the replicas: so anybody can check it, at any time.
//
// The group must be that of the transaction's era; see Configuration.Verify.
func (d *Decision) Proves(group []process.ID, v process.Verifier) error {
	if err := d.wrong(group); err != nil {
		return err
	}
	if !d.Proof.Verify(v) || !d.Case.verify(v) {
		return errors.New("a signature is not real")
	}
	return nil
}

// wrong is Proves for a Decision whose signatures are verified.
func (d *Decision) wrong(g signed.Group) error {
	want := drop
	if d.Case != nil {
		if want = d.Case.Transaction.Digest(); d.Case.Transaction.ID != d.ID {
			return errors.New("it is about another transaction")
		}
	}
	switch p := d.Proof; {
	case p.N != uint64(d.ID) || p.Digest != want:
		return errors.New("the signatures are for something else")
	case p.Phase != signed.Precommit && (p.Phase != signed.Pledge || d.Case == nil) || !g.Valid(p, p.Phase):
		return fmt.Errorf("%d members signed it, of %d that are needed", len(p.Votes), g.Quorum())
	}
	return nil
}

// Signers returns the replicas that endorsed the transaction, and those whose signatures prove what became of it.
func (d *Decision) Signers() (endorsed, proved []process.ID) {
	if d.Case != nil {
		digest := d.Case.Transaction.Digest()
		for _, e := range d.Case.Endorsements { // The proof does not cover them, so anybody can add others.
			if e.ID == d.ID && e.Digest == digest && !slices.Contains(endorsed, e.By) {
				endorsed = append(endorsed, e.By)
			}
		}
	}
	for _, v := range d.Proof.Votes {
		proved = append(proved, v.By)
	}
	return endorsed, proved
}

// Text returns the operations of a transaction, as ParseCommand reads them.
func (t *Transaction) Text() string {
	var all []string
	for i := range t.Ops {
		o := &t.Ops[i]
		all = append(all, fmt.Sprintf("%v %s %s", o.Verb, quoted(o.Key), quoted(string(o.Value))))
	}
	return strings.Join(all, " ; ")
}

// quoted returns a word as ParseCommand reads it.
func quoted(word string) string {
	if q := strconv.Quote(word); word == "" || word == ";" || strings.Contains(word, " ") || q != `"`+word+`"` {
		return q
	}
	return word
}
