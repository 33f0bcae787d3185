// Package storeclient simulates a client of a process.Store: it issues requests, remembers what it has read, and
// checks the store's session guarantees.
//
// A client normally stays with one replica, because the guarantees hold there. When it moves, it first presents its
// session token to the new replica and then continues the session. If its replica is permanently lost, it starts a
// new session elsewhere, because no other replica may ever receive the writes that its token covers.
package storeclient

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/history"
	"althing/history/weak"
	"althing/process"
	"althing/sim/rng"
)

// MaxKeys bounds the keys of one run.
const MaxKeys = 8

// A Client is one client.
type Client struct {
	Plain  bool            // it hands on no tokens
	Choosy bool            // it says how many replicas it needs, and hands on each token; see Facts.Quorums
	Calm   bool            // it needs the usual number
	Unread bool            // it was told to read before it writes
	Needs  Needs           // of a plain guest that is choosy
	tokens [MaxKeys]string // of the last answer about each key
	full   [MaxKeys]bool   // the set is large enough
	last   string          // of all
	moving bool            // it has not been answered since it moved
	life   int
}

// Needs are what a plain guest asks of a store whose requests say how many replicas they need.
type Needs struct {
	Bucket      string // that its keys are in, as "5" or "lww"; empty: the usual one
	Read, Write int    // how many replicas a read and a write wait for; 0: as many as usual
}

// Move says that from now on it asks another replica.
func (g *Client) Move() { g.moving = g.last != "" && !g.Choosy }

// Moving reports whether no answer has come since it moved.
func (g *Client) Moving() bool { return g.moving }

// Begin begins another session.
func (g *Client) Begin() {
	*g = Client{Plain: g.Plain, Choosy: g.Choosy, Calm: g.Calm, Needs: g.Needs, life: g.life + 1}
}

// Ask makes up the seq-th operation of client i of n: a read of the key, or a
// write over all that is there, or sometimes over what the guest last saw.
func (g *Client) Ask(i, n, key int, seq uint64, read bool, d *rng.Source) (history.Op, process.Request) {
	name := "k" + strconv.Itoa(key)
	o := history.Op{Client: g.life*n + i, Key: name, Kind: history.Put, Arg: fmt.Sprintf("%d.%d", i, seq)}
	if g.Choosy {
		return g.choose(o, name, i, key, seq, read, d)
	}
	kind, cmd := process.Command, "put "+name+" "+o.Arg
	switch token := g.tokens[key]; {
	case read || g.moving:
		o.Kind, o.Arg = history.Get, ""
		if kind, cmd = process.Read, "get "+name; g.moving {
			cmd += " " + g.last
		}
	case token != "" && !g.Plain && d.Chance(300_000):
		cmd = "set " + name + " " + token + " " + o.Arg
	}
	return o, process.Request{Kind: kind, Client: uint64(i + 1), Seq: seq, Cmd: []byte(cmd)}
}

// choose is Ask for a store whose requests say how many replicas they need. What the guest saw
// is in its tokens, so it hands them on always. Unless it is plain, the last writer wins for
// every second key, and some of the others hold sets.
func (g *Client) choose(o history.Op, name string, i, key int, seq uint64, read bool, d *rng.Source) (history.Op,
	process.Request) {
	set := holdsSet(key) && !g.Plain
	switch {
	case set:
		name, read = "@set/"+name, read || g.full[key]
	case key%2 == 1 && !g.Plain:
		name = "@lww/" + name
	}
	read = read || g.Unread
	kind, verb, knobs, token := process.Command, "put", writeKnobs, g.tokens[key]
	if g.Plain {
		token = ""
	}
	if g.Needs.Bucket != "" {
		name = "@" + g.Needs.Bucket + "/" + name
	}
	wait := g.Needs.Write
	switch {
	case read:
		kind, verb, knobs, o.Kind, o.Arg = process.Read, "get", readKnobs, history.Get, ""
		wait = g.Needs.Read
	case set: // an add replaces nothing, so it needs no token
		verb, token, o.Kind = "add", "", history.Add
	case token != "":
		verb = "set"
	}
	if read && set {
		o.Kind = history.Members
	}
	switch {
	case wait > 0 && read:
		verb += ",r=" + strconv.Itoa(wait)
	case wait > 0:
		verb += ",w=" + strconv.Itoa(wait)
	case !g.Calm:
		verb += rng.Pick(d, knobs)
	}
	cmd := verb + " " + name
	if token != "" {
		cmd += " " + token
	}
	if !read {
		cmd += " " + o.Arg
	}
	return o, process.Request{Kind: kind, Client: uint64(i + 1), Seq: seq, Cmd: []byte(cmd)}
}

var (
	readKnobs  = []string{"", "", ",r=1", ",r=all", ",pr=1", ",pr=quorum"}
	writeKnobs = []string{"", "", ",w=1", ",w=all", ",w=2,dw=1", ",pw=1", ",pw=quorum"}
)

// Learn takes in an answer, and makes it the result of o. A read of several
// values is of no register, so no history of registers has it.
func (g *Client) Learn(o *history.Op, answer []byte) {
	token, rest, _ := strings.Cut(string(answer), " ")
	switch o.Kind {
	case history.Add: // the token is about this element alone
		return
	case history.Members:
		all := members(rest)
		g.full[o.Key[1]-'0'] = len(all) > maxMembers
		o.Result, rest = history.Items(all...), ""
	}
	g.tokens[o.Key[1]-'0'], g.last, g.moving = token, token, false
	g.Unread = g.Unread && o.Kind != history.Get && o.Kind != history.Members
	for n := 0; rest != ""; n++ {
		word, err := strconv.QuotedPrefix(rest)
		if err != nil || n > 0 {
			o.Result, o.Blind = "", true
			return
		}
		o.Result, _ = strconv.Unquote(word)
		rest = strings.TrimPrefix(rest[len(word):], " ")
	}
}

// Judge asks whether the guests saw what a store promises: with what they saw
// all that it may follow from, and one order of all writes that explains which
// of them was shown; and the same in all reads that were asked since all stores
// were the same, of keys of which no write was left open. It returns the promise
// that was broken and why, or "".
func Judge(ops []history.Op, since time.Duration) (promise, why string) {
	const budget = 0 // neither promise takes a search
	if r := weak.Check(ops, weak.Convergent, budget); r.Verdict != history.OK {
		return broken(weak.Convergent, r)
	}
	last := slices.DeleteFunc(slices.Clone(ops), func(o history.Op) bool {
		return o.Kind == history.Get && o.Call < since
	})
	if r := weak.Check(last, weak.Eventual, budget); r.Verdict == history.Illegal {
		return broken(weak.Eventual, r)
	}
	return "", ""
}

// JudgeKeys is Judge for stores whose promises hold for each key by itself.
func JudgeKeys(ops []history.Op, since time.Duration) (promise, why string) {
	keys := map[string][]history.Op{}
	for _, o := range ops {
		if o.Kind != history.Add && o.Kind != history.Members { // see JudgeSets
			keys[o.Key] = append(keys[o.Key], o)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if promise, why = Judge(keys[key], since); promise != "" {
			return promise, why
		}
	}
	return "", ""
}

func broken(p weak.Promise, r weak.Report) (promise, why string) {
	return string(p), fmt.Sprintf("the history is %v: %s", r.Verdict, r.Reason)
}

// Keys returns the keys of lost writes, as stores name them, a key as often as
// there are names: ascending.
func Keys(stores []process.Store) (keys []string) {
	var names []string
	for _, s := range stores {
		names = append(names, s.Lost()...)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		_, key, _ := strings.Cut(name, " ")
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
