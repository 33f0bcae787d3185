package multileader

import (
	"strconv"
	"strings"
	"time"

	"althing/clock"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A command is what a client says; see process.Store.
type command struct {
	verb, key string
	value     []byte
	token     clock.Version
	bound     bool // there is a token
}

// parse reads a command.
func parse(cmd []byte) (c command, ok bool) {
	var rest string
	c.verb, rest, _ = strings.Cut(string(cmd), " ")
	c.key, rest, ok = strings.Cut(rest, " ")
	if c.key == "" || len(c.key) > maxKey {
		return c, false
	}
	token := ""
	switch c.verb {
	case "get":
		token, c.bound = rest, ok
	case "set":
		token, rest, c.bound = strings.Cut(rest, " ")
		if !c.bound {
			return c, false
		}
	case "put":
	default:
		return c, false
	}
	if c.bound && c.token.UnmarshalText([]byte(token)) != nil {
		return c, false
	}
	if c.verb != "get" {
		c.value = []byte(rest)
	}
	return c, len(c.value) <= maxValue
}

// onSubmit takes in what a client asks.
func (r *Replica) onSubmit(q process.Request, now time.Duration, out *process.Output) {
	refuse := func(why process.Reason) { out.Refuse([]process.Request{q}, why, 0) }
	switch {
	case q.Kind != process.Command && q.Kind != process.Read && q.Kind != process.Members:
		refuse(process.Unsupported)
	case !r.member():
		out.Refuse([]process.Request{q}, process.NotLeader, r.group.First())
	case len(r.answers) >= maxAnswers:
		refuse(process.Busy)
	case q.Kind == process.Members:
		r.onMembers(q, now, out)
	default:
		c, ok := parse(q.Cmd)
		switch {
		case !ok || q.Kind == process.Read && c.verb != "get":
			refuse(process.Invalid)
		case c.bound && !covers(r.seen, c.token):
			refuse(process.Behind)
		case c.verb == "get":
			r.onGet(q, &c, out)
		case r.size > maxSize:
			refuse(process.Busy)
		default:
			r.onPut(q, &c, now, out)
		}
	}
}

func (r *Replica) onGet(q process.Request, c *command, out *process.Output) {
	b, _ := r.seen.AppendText(nil)
	for _, v := range r.rule.shown(r.keys[c.key]) {
		b = strconv.AppendQuote(append(b, ' '), v)
	}
	r.reply(q, b, out)
}

// onPut writes over what is here, or what the client has seen. What it replaces
// is in the write, by name: so nobody else replaces more.
func (r *Replica) onPut(q process.Request, c *command, now time.Duration, out *process.Output) {
	ctx := r.seen
	if c.bound {
		ctx = c.token
	}
	w := &Write{Key: c.key, Value: c.value}
	w.Over, w.Lost = r.rule.replace(r.keys[c.key], ctx)
	r.issue(q, w, now, out)
}

// onMembers adds and removes replicas.
func (r *Replica) onMembers(q process.Request, now time.Duration, out *process.Output) {
	added, removed, ok := r.group.Wanted(&q)
	switch {
	case !ok:
		out.Refuse([]process.Request{q}, process.Invalid, 0)
	case len(added)+len(removed) == 0:
		r.reply(q, nil, out)
	default:
		r.issue(q, &Write{Added: added, Removed: removed}, now, out)
	}
}

// issue gives w its name and its time, takes it in and sends it to all.
func (r *Replica) issue(q process.Request, w *Write, now time.Duration, out *process.Output) {
	self := uint64(r.cfg.Self)
	w.Dot = clock.Dot{Actor: self, Seq: r.seen.At(self) + 1}
	w.After = r.seen
	w.At = r.clock.Next(r.last, now)
	to := roster.Union(r.group.Members, w.Added) // who is taken out hears of it too
	r.take(w, out)
	for _, id := range to {
		if id != r.cfg.Self {
			out.Send(id, w)
		}
	}
	token, _ := r.seen.AppendText(nil)
	r.reply(q, token, out)
}
