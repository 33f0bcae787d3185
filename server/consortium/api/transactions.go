// Package api is the HTTP API of a consortium's store, which package pnyx replicates.
//
//	POST /tx               operations, as pnyx.ParseCommand reads them: an Answer, when they are done or refused
//	GET  /tx?key=KEY       a Reading; see ReadMode
//	GET  /tx/ID            an Answer: the outcome of a transaction, or what it waits for
//	GET  /tx/ID/receipt    a Receipt
//	GET  /tx/troubled      Answers about the last transactions that changed nothing, and those that are open
//	GET  /tx/export        all data; see WriteExport and StaleHeader
//	GET  /tx/config        a Configuration
//	POST /tx/config        a governance.SignedApproval: an Approved
//	GET  /tx/history       a History
//
// A client that asks one member trusts that member, but a Receipt proves the outcome of a transaction by itself.
package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/consortium/receipts"
	"althing/server/node"
	"althing/server/objects"
)

// maxBody bounds the operations of a request, in bytes.
const maxBody = 4 << 20

// Options configure the API.
type Options struct {
	Store  *node.LeaderlessReplica
	Guard  objects.Guard
	Member Member
	// Served is called with the latency of each completed transaction and of each read.
	Served func(kind process.Kind, took time.Duration)
}

// A Member has what the API needs beside the store's process.
type Member interface {
	// Admit returns an error if the member has no data yet, or takes no writes any more.
	Admit(ctx context.Context, write bool) error
	// CatchUp waits until the member has all acknowledged writes of a key, or of all keys if that is empty. If it gives
	// up, it returns the reason.
	CatchUp(ctx context.Context, key string) (stale string)

	// Archived returns the member's own record of a transaction, and Fetch a verified one of its peers; nil: none.
	Archived(pnyx.ID) *receipts.Record
	Fetch(context.Context, pnyx.ID) *receipts.Record
	// Receipt completes the encoded decision of a transaction.
	Receipt(id pnyx.ID, decision []byte) (*Receipt, error)

	Configuration() (*Configuration, error)
	History() (*History, error)
	// Approve returns the digest of the document that the member now approves, if any, or governance.ErrInEffect.
	Approve(context.Context, *governance.SignedApproval) (digest string, err error)
}

// An Answer reports the outcome of a transaction.
type Answer struct {
	ID string `json:"id,omitempty"`
	// Outcome is "done", "refused", "dropped" or "void": nothing of it was or will be done; "open", "unknown", or
	// "forgotten": it is finished, and this member does not know how; or "unconfirmed": it is done or
	// void, and too few members know which.
	Outcome string `json:"outcome"`
	Text    string `json:"text,omitempty"`
	// Operations has those of a transaction that was asked about, shortened.
	Operations string `json:"operations,omitempty"`
}

// NoncePrefix begins the keys by which clients make a transaction unique, so that no earlier receipt fits it. Every
// user may require that such a key was never written.
const NoncePrefix = "althing/nonce/"

func isNonce(o *pnyx.Op) bool {
	return o.Verb == pnyx.At && string(o.Value) == "0" && strings.HasPrefix(o.Key, NoncePrefix)
}

// New returns the API.
func New(o Options) http.Handler {
	a := &api{o}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /tx", a.submit)
	mux.HandleFunc("GET /tx", a.get)
	mux.HandleFunc("GET /tx/{id}", a.explain)
	mux.HandleFunc("GET /tx/{id}/receipt", a.receipt)
	mux.HandleFunc("GET /tx/troubled", a.troubled)
	mux.HandleFunc("GET /tx/export", a.export)
	mux.HandleFunc("GET /tx/config", a.configuration)
	mux.HandleFunc("POST /tx/config", a.approve)
	mux.HandleFunc("GET /tx/history", a.history)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		write := r.Method == http.MethodPost && r.URL.Path == "/tx"
		switch err := a.Member.Admit(r.Context(), write); {
		case err == nil:
			mux.ServeHTTP(w, r)
		case write:
			answer(w, http.StatusServiceUnavailable, Answer{Outcome: "refused", Text: err.Error()})
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

type api struct{ Options }

// may reports whether the user of a request may read or write these keys, and answers if not. Roles name the path
// /tx/KEY.
func (a *api) may(w http.ResponseWriter, r *http.Request, write bool, keys ...string) bool {
	if !a.Guard.Enabled() {
		return true
	}
	name, password, _ := r.BasicAuth()
	if err := a.Guard.Login(r.Context(), name, password); err != nil {
		w.Header().Set("WWW-Authenticate", `Basic realm="althing"`)
		http.Error(w, err.Error(), http.StatusUnauthorized)
		return false
	}
	for _, key := range keys {
		if !a.Guard.Allows(name, "/tx/"+key, write) {
			http.Error(w, fmt.Sprintf("user %s has no right to do that with %s", name, key), http.StatusForbidden)
			return false
		}
	}
	return true
}

// reads reports whether the user of a request, who has logged in, may read a key.
func (a *api) reads(r *http.Request, key string) bool {
	name, _, _ := r.BasicAuth()
	return !a.Guard.Enabled() || a.Guard.Allows(name, "/tx/"+key, false)
}

// sees applies reads to all keys of a transaction, because its receipt and its explanation show them, with values.
func (a *api) sees(r *http.Request, t *pnyx.Transaction) bool {
	return t == nil || !slices.ContainsFunc(t.Ops, func(o pnyx.Op) bool { return !isNonce(&o) && !a.reads(r, o.Key) })
}

func answer(w http.ResponseWriter, code int, x any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(x) // A write fails only if the client is gone.
}

func (a *api) submit(w http.ResponseWriter, r *http.Request) {
	if !a.may(w, r, false) {
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		http.Error(w, fmt.Sprintf("the operations have more than %d bytes, or did not come whole", maxBody),
			http.StatusRequestEntityTooLarge)
		return
	}
	ops, err := pnyx.ParseCommand(string(body))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for i := range ops {
		if !isNonce(&ops[i]) && !a.may(w, r, !ops[i].Verb.Requires(), ops[i].Key) {
			return
		}
	}
	began := time.Now()
	data, err := a.Store.Do(r.Context(), process.Command, append([]byte("do "), body...))
	var refused *node.RefusedError
	switch {
	case err == nil:
		a.Served(process.Command, time.Since(began))
		_, id, _ := strings.Cut(string(data[strings.LastIndexByte(string(data), ' '):]), " ")
		answer(w, http.StatusOK, Answer{ID: id, Outcome: "done"})
	case errors.As(err, &refused):
		answer(w, http.StatusConflict, Answer{Outcome: "refused", Text: refused.Text})
	case errors.Is(err, node.ErrBusy):
		answer(w, http.StatusServiceUnavailable, Answer{Outcome: "refused", Text: "this member has too much to do"})
	default:
		answer(w, http.StatusGatewayTimeout, Answer{Outcome: "unknown", Text: err.Error()})
	}
}

// look calls f with the replica.
func (a *api) look(w http.ResponseWriter, f func(*pnyx.Replica)) bool {
	known := false
	err := a.Store.Inspect(func(p process.Process) {
		if r, ok := p.(*pnyx.Replica); ok {
			known = true
			f(r)
		}
	})
	if err != nil || !known {
		http.Error(w, fmt.Sprintf("this member cannot look at its transactions: %v", err),
			http.StatusServiceUnavailable)
	}
	return known
}

// account returns what this member knows of the transaction in the path. It asks the other members if it has
// finished the transaction without keeping its proof, or if the proof is needed.
func (a *api) account(w http.ResponseWriter, r *http.Request, proof bool) (id pnyx.ID, known pnyx.Account, ok bool) {
	id, err := pnyx.ParseID(r.PathValue("id"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return id, known, false
	}
	ok = a.may(w, r, false) && a.look(w, func(p *pnyx.Replica) { known = p.Account(id) })
	if ok && known.Outcome != "void" {
		record := a.Member.Archived(id)
		finished := known.Outcome != "open" && known.Outcome != "unknown"
		if record == nil && known.Receipt == nil && (proof || finished) {
			record = a.Member.Fetch(r.Context(), id)
		}
		known = withRecord(known, record)
	}
	if ok && !a.sees(r, known.Transaction) {
		http.Error(w, fmt.Sprintf("this user may not read all keys of transaction %v", id), http.StatusForbidden)
		return id, known, false
	}
	return id, known, ok
}

// withRecord adds what an archived record says, which may be nil.
func withRecord(known pnyx.Account, record *receipts.Record) pnyx.Account {
	if record == nil || known.Receipt != nil && !record.Void {
		return known
	}
	d, err := governance.DecodeDecision(record.Decision)
	switch {
	case err != nil:
		return known
	case d.Case == nil: // The replica may know the reasons.
		known.Outcome, known.Receipt = "dropped", record.Decision
		return known
	case record.Void:
		return pnyx.Account{Outcome: "void", Transaction: d.Case.Transaction, Text: fmt.Sprintf(
			"transaction %v changed nothing: what it requires did not hold when its turn came", d.ID)}
	case record.Unconfirmed:
		return pnyx.Account{Outcome: "unconfirmed", Receipt: record.Decision, Transaction: d.Case.Transaction,
			Text: fmt.Sprintf("transaction %v was decided, but too few members still know whether what it requires "+
				"held when its turn came: read its keys", d.ID)}
	}
	endorsed, _ := d.Signers()
	text := fmt.Sprintf("transaction %v is done, and was endorsed by %d", d.ID, len(endorsed))
	for _, id := range endorsed {
		text += fmt.Sprintf("; replica %d", id)
	}
	return pnyx.Account{Outcome: "done", Text: text, Receipt: record.Decision, Transaction: d.Case.Transaction}
}

// maxShown bounds Answer.Operations, in characters.
const maxShown = 200

func answerOf(id pnyx.ID, known *pnyx.Account) Answer {
	x := Answer{ID: id.String(), Outcome: known.Outcome, Text: known.Text}
	if known.Transaction != nil {
		text := known.Transaction.Text()
		if x.Operations = fmt.Sprintf("%.*s", maxShown, text); x.Operations != text {
			x.Operations += "…"
		}
	}
	return x
}

func (a *api) troubled(w http.ResponseWriter, r *http.Request) {
	var ids []pnyx.ID
	var known []pnyx.Account
	if !a.may(w, r, false) || !a.look(w, func(p *pnyx.Replica) {
		ids = p.Troubled()
		for _, id := range ids {
			known = append(known, p.Account(id))
		}
	}) {
		return
	}
	all := []Answer{}
	for i, id := range ids {
		if a.sees(r, known[i].Transaction) {
			all = append(all, answerOf(id, &known[i]))
		}
	}
	answer(w, http.StatusOK, all)
}

func (a *api) explain(w http.ResponseWriter, r *http.Request) {
	if id, known, ok := a.account(w, r, false); ok {
		answer(w, http.StatusOK, answerOf(id, &known))
	}
}

func (a *api) receipt(w http.ResponseWriter, r *http.Request) {
	id, known, ok := a.account(w, r, true)
	if !ok {
		return
	}
	if known.Outcome == "void" {
		http.Error(w, known.Text+", so it has no receipt", http.StatusNotFound)
		return
	}
	if known.Receipt == nil {
		http.Error(w, fmt.Sprintf("this member has no proof of transaction %v, which is %s to it, and no other member "+
			"has supplied one: members keep receipts for their --receipt-retention", id, known.Outcome),
			http.StatusNotFound)
		return
	}
	receipt, err := a.Member.Receipt(id, known.Receipt)
	answerOr(w, receipt, err)
}

// answerOr answers with x, unless the member could not produce it.
func answerOr(w http.ResponseWriter, x any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	answer(w, http.StatusOK, x)
}
