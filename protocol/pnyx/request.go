package pnyx

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"althing/process"
)

// ParseCommand reads what a client asks for: operations with a semicolon or a line end between two, each a word, a
// key and a value. Keys and values with spaces are quoted as in Go.
//
//	do equal asset/7 "org 1" ; set asset/7 "org 2" ; add org1/sold 1
func ParseCommand(text string) ([]Op, error) {
	var ops []Op
	words, err := split(text)
	if err != nil {
		return nil, err
	}
	for len(words) > 0 {
		n := slices.Index(words, separator)
		if n < 0 {
			n = len(words)
		}
		if n > 0 { // else two separators follow one another
			o, err := parseOp(words[:n])
			if err != nil {
				return nil, err
			}
			ops = append(ops, o)
		}
		words = words[min(n+1, len(words)):]
	}
	if len(ops) == 0 {
		return nil, fmt.Errorf("there is no operation: expected, for example, set KEY VALUE")
	}
	return ops, nil
}

// separator is the word between two operations. No quoted word is taken for it.
const separator = "\x00;"

// split returns the words of a command. A line ends an operation, like a semicolon.
func split(text string) (words []string, err error) {
	const spaces = " \t\r"
	for text = strings.TrimLeft(text, spaces); text != ""; text = strings.TrimLeft(text, spaces) {
		if text[0] == '\n' {
			words, text = append(words, separator), text[1:]
			continue
		}
		n := strings.IndexAny(text, spaces+"\n")
		if n < 0 {
			n = len(text)
		}
		word := text[:n]
		switch {
		case word == ";":
			word = separator
		case text[0] == '"':
			quoted, err := strconv.QuotedPrefix(text)
			if err != nil {
				return nil, fmt.Errorf("%s: the quotation does not end", text)
			}
			n = len(quoted)
			if word, err = strconv.Unquote(quoted); err != nil || !spaced(text[n:]) {
				return nil, fmt.Errorf("%s: expected a space after the quoted word", text)
			}
		}
		words, text = append(words, word), text[n:]
	}
	return words, nil
}

// spaced reports whether a text begins with a space or a line end, or is empty.
func spaced(text string) bool { return text == "" || strings.ContainsRune(" \t\r\n", rune(text[0])) }

func parseOp(words []string) (Op, error) {
	if len(words) != 3 {
		return Op{}, fmt.Errorf("%q has %d words: expected an operation, a key and a value", words, len(words))
	}
	v := slices.Index(verbNames[1:], words[0]) + 1
	if v == 0 {
		return Op{}, fmt.Errorf("%q is no operation: expected one of %s", words[0], strings.Join(verbNames[1:], ", "))
	}
	o := Op{Verb: Verb(v), Key: words[1], Value: []byte(words[2])}
	if !o.sensible() {
		return Op{}, fmt.Errorf("%s %s: the value makes no sense, or is too large", words[0], words[1])
	}
	return o, nil
}

// command returns the operations of a request that changes something, as package process has them for stores:
//
//	put KEY VALUE        set KEY TOKEN VALUE        do OPERATIONS
//
// The answer is the token of the key that was written first; after do, the ID of the transaction follows.
func command(cmd string) ([]Op, error) {
	verb, rest, _ := strings.Cut(cmd, " ")
	if verb == "do" {
		return ParseCommand(rest)
	}
	key, rest, ok := strings.Cut(rest, " ")
	ops := []Op{{Verb: Set, Key: key}}
	if verb == "set" {
		var token string
		token, rest, ok = strings.Cut(rest, " ")
		version, _, _ := strings.Cut(token, "@")
		ops = append(ops, Op{Verb: At, Key: key, Value: []byte(version)})
	}
	ops[0].Value = []byte(rest)
	if !ok || verb != "put" && verb != "set" || slices.ContainsFunc(ops, func(o Op) bool { return !o.sensible() }) {
		return nil, fmt.Errorf("%s: expected put KEY VALUE, set KEY TOKEN VALUE, or do OPERATIONS", verb)
	}
	return ops, nil
}

// submit takes in what a client asks.
func (r *Replica) submit(q process.Request, out *process.Output) {
	verb, rest, _ := strings.Cut(string(q.Cmd), " ")
	switch {
	case q.Kind != process.Command && q.Kind != process.Read && q.Kind != process.Members:
		out.Refuse([]process.Request{q}, process.Unsupported, 0)
	case r.era == 0:
		out.RefuseOne(q, process.Behind, 0, "this replica is joining, and has no data yet: ask a member, or try again")
	case r.removed():
		out.RefuseOne(q, process.NotLeader, r.latestGroup().Turn(0), notMember)
	case len(r.clients)+len(r.answers) >= maxClients:
		out.Refuse([]process.Request{q}, process.Busy, 0)
	case q.Kind == process.Members:
		r.approve(q, out)
	case verb == "get":
		r.get(q, rest, out)
	case q.Kind == process.Read:
		out.Refuse([]process.Request{q}, process.Invalid, 0)
	default:
		r.change(q, out)
	}
}

// get answers with the token of a key and its value. The token of another key, or the same, says that this replica
// has to have so much of it.
func (r *Replica) get(q process.Request, rest string, out *process.Output) {
	key, token, given := strings.Cut(rest, " ")
	version, of, _ := strings.Cut(token, "@")
	wanted, ok := parseVersion(version)
	switch {
	case key == "" || given && !ok:
		out.Refuse([]process.Request{q}, process.Invalid, 0)
	case given && r.data[of].version < wanted:
		out.Refuse([]process.Request{q}, process.Behind, 0)
	default:
		b := r.token(key)
		if x := r.data[key]; x.version > 0 {
			b = strconv.AppendQuote(append(b, ' '), string(x.value))
		}
		r.answer(q, b)
	}
}

// token says how often a key was written.
func (r *Replica) token(key string) []byte {
	return fmt.Appendf(nil, "%d@%s", r.data[key].version, key)
}

// written returns the answer to a request that has become a transaction.
func (r *Replica) written(q process.Request, t *Transaction) []byte {
	i := max(0, slices.IndexFunc(t.Ops, func(o Op) bool { return !o.Verb.Requires() }))
	b := r.token(t.Ops[i].Key)
	if strings.HasPrefix(string(q.Cmd), "do ") {
		b = fmt.Appendf(b, " %v", t.ID)
	}
	return b
}

// change makes a transaction of a request, and tells all.
func (r *Replica) change(q process.Request, out *process.Output) {
	ops, err := command(string(q.Cmd))
	if len(ops) > maxOps {
		err = fmt.Errorf("the transaction has %d operations: expected at most %d", len(ops), maxOps)
	}
	if err != nil {
		out.RefuseOne(q, process.Invalid, 0, fmt.Sprint(err))
		return
	}
	c := client{req: q, wanted: Transaction{ID: NewID(r.cfg.Self, 0), Ops: ops}}
	switch why, never := r.objection(&c.wanted); {
	case c.wanted.size() > r.maxTransaction():
		out.RefuseOne(q, process.Invalid, 0, fmt.Sprintf("the transaction has %d bytes: expected at most %d",
			c.wanted.size(), r.maxTransaction()))
	case r.size > maxSize:
		out.RefuseOne(q, process.Busy, 0, storeFull)
	case r.number&maxSerial > maxSerial-maxClients*maxTries: // The remaining numbers are for barriers and retries.
		out.RefuseOne(q, process.Busy, 0, "this member has used up its transaction numbers: approve any change of "+
			"the configuration, which renews them")
	case never && !r.late(): // The rules and the data of the latest era decide.
		out.RefuseOne(q, process.Invalid, 0, why)
	default:
		r.clients = append(r.clients, c)
	}
}

// issueWaiting submits what clients wait for, as soon as nothing is known that conflicts with it.
func (r *Replica) issueWaiting(out *process.Output) {
	for i := range r.clients {
		c := &r.clients[i]
		if c.id != 0 || c.pause > 0 || !r.mayIssue(1) || !r.hasRoom(&c.wanted) ||
			slices.ContainsFunc(r.open, func(m *pendingTxn) bool {
				return m.transaction != nil && m.transaction.Conflicts(&c.wanted) ||
					m.own != nil && m.own.Conflicts(&c.wanted)
			}) {
			continue
		}
		t := c.wanted
		t.ID = NewID(r.cfg.Self, r.number+1)
		c.id = t.ID
		r.issue(&t, out)
	}
}

// issue saves a transaction, so that its number is never given again, and sends it to all.
func (r *Replica) issue(t *Transaction, out *process.Output) {
	r.number = t.ID.Number()
	r.matter(t.ID).own = t
	r.save(t, out)
	r.toAll(t, out)
}

// answer answers once all that is done here is durable: no client must know of what a crash could take back.
func (r *Replica) answer(q process.Request, data []byte) {
	r.answered++
	r.answers = append(r.answers, answer{r.answered, q, data})
}

// release lets the answers go that waited for the disk.
func (r *Replica) release(upto uint64, out *process.Output) {
	for len(r.answers) > 0 && r.answers[0].number <= upto {
		out.Reply(r.answers[0].req, r.answers[0].data)
		r.answers = r.answers[1:]
	}
}

// refusal says why a transaction was dropped, if there was another reason than transactions that conflict with it.
func (m *pendingTxn) refusal() string {
	for _, f := range m.refusals {
		if f.Why != "" {
			return fmt.Sprintf("replica %d: %s", f.By, f.Why)
		}
	}
	return ""
}
