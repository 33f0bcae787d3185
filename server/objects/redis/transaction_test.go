package redis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// transact sends a transaction as one pipeline, and compares the reply to EXEC as want does.
func (c *tester) transact(want string, commands ...string) {
	c.t.Helper()
	var pipeline strings.Builder
	for _, command := range append([]string{"MULTI"}, commands...) {
		pipeline.WriteString(encode(strings.Fields(command)...))
	}
	c.send(pipeline.String())
	for range 1 + len(commands) {
		c.answer()
	}
	c.want("EXEC", want)
}

// openCrossKey is a client of a new server that has the property NonAtomicMulti.
func openCrossKey(t *testing.T, store objects.Store) *tester {
	t.Helper()
	s, addr := serve(t, store, objectstest.NewGuard(nil))
	change := func(objects.Properties) (objects.Properties, error) {
		return objects.Properties{NonAtomicMulti: true}, nil
	}
	if err := s.buckets.Update(t.Context(), bucket, objects.Properties{}, change); err != nil {
		t.Fatal(err)
	}
	return dial(t, addr)
}

func TestTransactions(t *testing.T) {
	c := open(t, objectstest.New(3), 1)
	c.transact("[]")
	c.transact("[nil 1 1 PONG 60 -"+replyWrongType+" 2 -ERR syntax error OK me]", "GET k", "INCR k", "EXPIRE k 60",
		"PING", "TTL k", "SADD k x", "INCR k", "SET k v later", "CLIENT SETNAME me", "CLIENT GETNAME")
	c.transact("[-"+replyWrongType+"]", "SADD k x")
	for _, refused := range []string{"FLY", "GET", "LPUSH k x", "SET k v NX", "KEYS *", "HELLO 3",
		"CLIENT KILL", "WATCH k"} {
		c.transact("-"+previousErrors, "INCR k", refused, "INCR k")
	}
	c.transact("-"+discarded(replyCrossKey), "INCR k", "CLIENT SETNAME you", "GET other")
	c.transact("-"+discarded(replyCrossKey), "DEL k other")
	c.script(`
		CLIENT GETNAME -> me
		EXEC -> -ERR EXEC without MULTI
		DISCARD -> -ERR DISCARD without MULTI
		MULTI -> OK
		DEL k -> QUEUED
		DISCARD -> OK
		MULTI -> OK
		DEL k -> QUEUED
		RESET -> RESET
		WATCH k -> -ERR WATCH is not supported: …
		MULTI -> OK
		DEL k -> QUEUED
		EXEC -> -EXECABORT Transaction discarded because of: WATCH is not supported: …
		WATCH k -> -ERR WATCH is not supported: …
		UNWATCH -> OK
		MULTI -> OK
		MULTI -> -ERR MULTI calls can not be nested
		GET k -> QUEUED
		EXEC -> [2]
		HELLO 3 -> {server…`)
	c.transact("[1 2 (a b) [0 [a]] 1]", "DEL k", "SADD k a b", "SMEMBERS k", "SSCAN k 0 MATCH a", "SISMEMBER k b")
}

func repeated(n int, format string) (commands []string) {
	for i := range n {
		commands = append(commands, fmt.Sprintf(format, i))
	}
	return commands
}

func TestTransactionLimits(t *testing.T) {
	c := openCrossKey(t, objectstest.New(1).Node(1))
	const tooLarge = `-EXECABORT Transaction discarded because of: the commands on the key "k" exceed…`
	half := strings.Repeat("x", maxBatchBytes/2)
	c.transact(tooLarge, append(repeated(maxBatch+1, "SADD k %d"), "SET other x")...)
	c.transact(tooLarge, "SET other x", "SADD k"+strings.Join(repeated(maxBatch+1, " %d"), ""))
	c.transact(tooLarge, "SET other x", "SET k "+half, "SET k x"+half)
	c.transact("-EXECABORT Transaction discarded because of: the batch reads more…",
		append([]string{"SET k " + half}, slices.Repeat([]string{"GET k"}, 20)...)...)
	c.want("EXISTS k other", "0")
	c.transact("[1 1 1…", repeated(maxBatch, "SADD k %d")...)
	c.transact("[1 1 1…", repeated(2*maxBatch, "SISMEMBER k %d")...) // Reads alone are no batch.

	tx, r := new(transaction), &request{cmd: commands["echo"], args: [][]byte{nil, []byte(half)}}
	for tx.add(r) == "" {
		if len(tx.queue)*len(half) > maxTransaction {
			t.Fatal("the queue has no bound")
		}
	}
}

// Replies are bounded even if they repeat one value.
func TestReplyLimit(t *testing.T) {
	c := open(t, objectstest.New(1), 1)
	c.want("SET k "+strings.Repeat("x", 1<<20), "OK")
	const n = maxOutput>>20 + 2
	c.want("MGET"+strings.Repeat(" k", n), "-"+explain(errReplySize))
	c.want("EXISTS"+strings.Repeat(" k", n), fmt.Sprint(n))
	c.send(encode("MULTI") + strings.Repeat(encode("GET", "k"), n))
	for range 1 + n {
		c.answer()
	}
	if got := c.ask("EXEC"); !strings.HasSuffix(got, " -"+explain(errReplySize)+"]") {
		t.Errorf("the reply has %d bytes", len(got))
	}
}

// Once the reply is full, no further key is deleted whose value the transaction was to return.
func TestFullReplyStopsDestructiveReads(t *testing.T) {
	s := New(objectstest.New(1).Node(1), new(objectstest.Buckets), nil)
	defer s.Close()
	var ops []*operation
	for i := range maxOutput>>20 + 2 {
		key := fmt.Append(nil, i)
		s.submit(groupByKey([]*operation{writing(key, dynamo.Change{Do: dynamo.Assign, Value: make([]byte, 1<<20)})}),
			1)
		ops = append(ops, reading(key, only()), writing(key, dynamo.Change{Do: dynamo.Reset}))
	}
	s.submit(groupByKey(ops), 1)
	last := ops[len(ops)-1]
	if e, err := s.read(last.key, only()); err != nil || !e.exists() || !strings.HasPrefix(explain(last.err),
		"PARTIAL") {
		t.Errorf("the last DEL gives %v, and its key is gone or unreadable: %v", last.err, err)
	}
}

// A faulty is a store that refuses the key "busy", and leaves the outcome for "lost" unknown. It counts writes.
type faulty struct {
	objects.Store
	writes atomic.Int64
}

func (f *faulty) Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	switch {
	case strings.HasSuffix(c.Key, "/busy"):
		return nil, &objects.Refusal{Why: objects.Busy, Text: "busy"}
	case strings.HasSuffix(c.Key, "/lost"):
		return nil, objects.ErrUnsure
	case c.Verb == "change":
		f.writes.Add(1)
	}
	return f.Store.Do(ctx, c)
}

// A reply invites the client to try again only if nothing was written.
func TestPartialFailures(t *testing.T) {
	store := &faulty{Store: objectstest.New(3).Node(1)}
	c := openCrossKey(t, store)
	c.transact("[1 1 2 [2 1] OK]", "INCR a", "INCR b", "INCR a", "MGET a b", "MSET a 0 b 0")
	if n := store.writes.Load(); n != 2 {
		t.Errorf("a transaction on two keys took %d writes", n)
	}
	partial, unsure := "-"+explain(partialError{&objects.Refusal{Text: "busy"}}), "-"+explain(objects.ErrUnsure)
	c.transact("-EXECABORT Transaction discarded because of: TRYAGAIN busy", "INCR busy", "GET busy")
	c.transact("[0 -TRYAGAIN busy]", "GET a", "INCR busy")
	c.transact("["+partial+" 1]", "INCR busy", "INCR a")
	c.transact("["+unsure+" "+unsure+"]", "INCR lost", "INCR lost")
	c.transact("["+partial+" "+unsure+"]", "GET busy", "INCR lost")
	c.want("MSET busy 1 a 1", partial+" (1 of 2 keys are set)")
	c.want("DEL busy a", partial)
	c.want("DEL busy lost", unsure)
	c.want("MGET a busy", "-TRYAGAIN busy")
}

// An EXEC is ordered with the requests for its keys, and holds up no others.
func TestTransactionInPipeline(t *testing.T) {
	g := &gate{objectstest.New(3).Node(1), make(chan struct{}), make(chan string, 100)}
	c := openCrossKey(t, g)
	c.send("SET slow 1\r\nMULTI\r\nINCR slow\r\nINCR a\r\nEXEC\r\nGET a\r\nMULTI\r\nINCR b\r\nINCR b\r\nEXEC\r\n")
	if first := <-g.arrived; first != "changeb" {
		t.Errorf("beside a slow request: %s", first)
	}
	close(g.open)
	for _, want := range strings.Split("OK,OK,QUEUED,QUEUED,[2 1],1,OK,QUEUED,QUEUED,[1 2]", ",") {
		if got := c.answer(); got != want {
			t.Errorf("%s, instead of %s", got, want)
		}
	}
}

// A changingGuard is a guard whose users can be replaced.
type changingGuard struct{ atomic.Value }

func (g *changingGuard) current() objectstest.Guard { return g.Load().(objectstest.Guard) }
func (g *changingGuard) Enabled() bool              { return g.current().Enabled() }

func (g *changingGuard) Login(ctx context.Context, name, password string) error {
	return g.current().Login(ctx, name, password)
}

func (g *changingGuard) Allows(user, path string, write bool) bool {
	return g.current().Allows(user, path, write)
}

func TestPermissionsChange(t *testing.T) {
	guard, all := new(changingGuard), []string{path}
	guard.Store(objectstest.Guard{})
	_, addr := serve(t, objectstest.New(1).Node(1), guard)
	c := dial(t, addr)
	c.script("AUTH default guess -> OK\nHELLO 2 AUTH default guess -> [server…\nMULTI -> OK\nINCR k -> QUEUED")
	guard.Store(objectstest.Guard{"default": {Password: "pw", Read: all, Write: all}})
	c.script(`
		EXEC -> -EXECABORT Transaction discarded because of: NOAUTH Authentication required.
		GET k -> -NOAUTH Authentication required.
		AUTH pw -> OK
		MULTI -> OK
		GET k -> QUEUED
		INCR k -> QUEUED`)
	guard.Store(objectstest.Guard{"default": {Read: all}})
	c.want("EXEC", "[nil -NOPERM ACLs rules changed…")
	c.transact("-"+previousErrors, "GET k", "INCR k")
	c.want("GET k", "nil")
	guard.Store(objectstest.Guard{"default": {Write: all}})
	c.script("SET k v -> OK\nGETEX k -> -NOPERM No permissions to access a key")
}
