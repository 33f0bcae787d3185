package maelstrom

import (
	"encoding/json"
	"fmt"
)

// transactions are the workloads txn-list-append and txn-rw-register. An entry of the log is one
// transaction, so all of them happen one after the other.
type transactions struct {
	write  string // the action that writes: append or w
	values map[string]json.RawMessage
	lists  map[string][]json.RawMessage
}

func newTransactions(write string) *transactions {
	return &transactions{write: write, values: map[string]json.RawMessage{}, lists: map[string][]json.RawMessage{}}
}

// An action is [f, key, value].
type action [3]json.RawMessage

func (t *transactions) command(m *message) (cmd []byte, read bool, answer *body) {
	refuse := func(c code, why string, args ...any) ([]byte, bool, *body) {
		b := fault(c, why, args...)
		return nil, false, &b
	}
	if m.Body.Type != "txn" {
		return refuse(unsupported, "a workload of transactions does not know %q", m.Body.Type)
	}
	var all [][]json.RawMessage
	if err := json.Unmarshal(m.Body.Txn, &all); err != nil {
		return refuse(malformed, "txn: expected a list of [f, key, value]: %v", err)
	}
	for _, a := range all {
		if len(a) != 3 {
			return refuse(malformed, "an action has %d parts: expected [f, key, value]", len(a))
		}
		if f := text(a[0]); f != "r" && f != t.write {
			return refuse(unsupported, "the action %q: expected r or %s", f, t.write)
		}
	}
	op := body{Type: "txn", Txn: m.Body.Txn}
	return encode(&op, &op.Txn)
}

func (t *transactions) apply(cmd []byte) body {
	var op body
	var all []action
	if err := json.Unmarshal(cmd, &op); err != nil {
		return fault(malformed, "decode command: %v", err)
	}
	if err := json.Unmarshal(op.Txn, &all); err != nil {
		return fault(malformed, "decode transaction: %v", err)
	}
	done := make([]string, len(all))
	for i, a := range all {
		key := string(a[1])
		switch f := text(a[0]); {
		case f == "append":
			t.lists[key] = append(t.lists[key], a[2])
		case f == "w":
			t.values[key] = a[2]
		case t.lists[key] != nil:
			a[2] = list(t.lists[key])
		case t.values[key] != nil:
			a[2] = t.values[key]
		default:
			a[2] = json.RawMessage("null")
		}
		done[i] = fmt.Sprintf("[%s,%s,%s]", a[0], a[1], a[2])
	}
	return body{Type: "txn_ok", Txn: list(done)}
}
