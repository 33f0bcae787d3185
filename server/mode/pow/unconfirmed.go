package pow

import (
	"encoding/json"
	"net/http"
	"slices"

	"althing/server/kv"
	"althing/server/kv/auth"
	"althing/server/objects"
)

// UnconfirmedPath is where a member shows its clients the writes in blocks that lack confirmations.
const UnconfirmedPath = "/unconfirmed"

// An Unconfirmed is a write in such a block. It has not been applied, so it may still fail, or lose its block.
type Unconfirmed struct {
	Height        uint64 `json:"height"`
	Block         string `json:"block"`
	Confirmations int    `json:"confirmations"`
	Op            string `json:"op"` // put or delete
	Key           string `json:"key"`
	End           string `json:"end,omitempty"` // of a range that is deleted
	Value         string `json:"value,omitempty"`
	Conditional   bool   `json:"conditional,omitempty"` // it depends on the comparisons of a transaction
}

// serveUnconfirmed answers with the writes whose keys the user may read, the oldest first.
func (m *Mode) serveUnconfirmed(users *objects.Users) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, password, _ := r.BasicAuth()
		t := m.Host.Store.Auth()
		if t.On && users.Login(r.Context(), name, password) != nil {
			w.Header().Set("WWW-Authenticate", `Basic realm="althing"`)
			http.Error(w, "this server needs the name and the password of a user", http.StatusUnauthorized)
			return
		}
		who := auth.Identity{User: name, Revision: t.Revision}
		all := slices.DeleteFunc(m.unconfirmed(), func(u Unconfirmed) bool {
			return t.On && t.Permit(who, auth.Read, []byte(u.Key), []byte(u.End)) != nil
		})
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(all) // A write fails only if the client is gone.
	}
}

func (m *Mode) unconfirmed() []Unconfirmed {
	all, newest := []Unconfirmed{}, m.chain.newest.Load()
	if newest == nil {
		return all
	}
	for _, b := range *newest {
		in := Unconfirmed{Height: b.Height, Block: b.Hash.String(), Confirmations: b.Confirmations}
		for _, t := range b.Txs {
			for _, q := range t.Reqs {
				if c, err := kv.Decode(q.Cmd); err == nil {
					all = appendWrites(all, in, c)
				}
			}
		}
	}
	return all
}

// appendWrites appends the puts and deletions of a command. u says where the command is.
func appendWrites(all []Unconfirmed, u Unconfirmed, c kv.Command) []Unconfirmed {
	switch c := c.(type) {
	case *kv.Put:
		u.Op, u.Key, u.Value = "put", string(c.Key), string(c.Value)
		return append(all, u)
	case *kv.DeleteRange:
		u.Op, u.Key, u.End = "delete", string(c.Key), string(c.End)
		return append(all, u)
	case *kv.As:
		return appendWrites(all, u, c.Command)
	case *kv.Signed:
		if inner, err := kv.Decode(c.Command); err == nil {
			return appendWrites(all, u, inner)
		}
	case *kv.Batch:
		for _, inner := range c.Commands {
			all = appendWrites(all, u, inner)
		}
	case *kv.Txn:
		u.Conditional = u.Conditional || len(c.Compare) > 0 || len(c.Else) > 0
		for _, op := range slices.Concat(c.Then, c.Else) {
			all = appendWrites(all, u, op)
		}
	}
	return all
}
