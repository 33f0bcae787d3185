// Command optimistic-oracle is a replicated optimistic oracle: bonded assertions, disputes, a commit-reveal vote and
// slashing. docs/libraries/oracle-parts.md shows how to run it.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"os"

	"althing"
	"althing/oracle/optimistic"
)

// A machine is a ledger as a replicated state machine.
type machine struct{ ledger *optimistic.Ledger }

func newMachine() *machine { return &machine{must(optimistic.NewLedger(rules))} }

// Apply executes a signed command. The result is empty, or says why the ledger refused it.
func (m *machine) Apply(cmd []byte) []byte {
	if err := m.ledger.Apply(cmd); err != nil {
		return []byte(err.Error())
	}
	return nil
}

func (m *machine) Snapshot(w io.Writer) error {
	_, err := w.Write(must(m.ledger.MarshalBinary()))
	return err
}

func (m *machine) Restore(r io.Reader) error {
	state, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.ledger.UnmarshalBinary(state)
}

func (m *machine) Digest() []byte { d := sha256.Sum256(must(m.ledger.MarshalBinary())); return d[:] }

// maxCommandBytes is above the largest command, a conviction.
const maxCommandBytes = 8 << 10

// routes needs no authentication: each command has the signature of its account.
func routes(replica *althing.Replica, m *machine) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /commands", func(w http.ResponseWriter, r *http.Request) {
		if cmd, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCommandBytes)); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if refusal, err := replica.Do(r.Context(), cmd); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else if len(refusal) > 0 {
			http.Error(w, string(refusal), http.StatusConflict)
		}
	})
	get := func(pattern string, read func(name string) (answer any, found bool)) {
		mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) {
			answer, found := any(nil), false
			if err := replica.Read(r.Context(), func() { answer, found = read(r.PathValue("name")) }); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else if !found {
				http.NotFound(w, r)
			} else {
				json.NewEncoder(w).Encode(answer) // an error says that the client is gone
			}
		})
	}
	get("/now", func(string) (any, bool) { return m.ledger.Now(), true })
	get("/accounts/{name}", func(key string) (any, bool) { return m.ledger.Account(optimistic.Key(key)), true })
	get("/assertions/{name}", func(id string) (any, bool) { return m.ledger.Assertion(optimistic.ID(id)) })
	return mux
}

func main() {
	name, listen := flag.String("name", "a", "this member"), flag.String("http", "127.0.0.1:8001", "for clients")
	client := flag.Bool("play", false, "be a client of the member at -http, and play a dispute on a new ledger")
	flag.Parse()
	if *client {
		must(0, play("http://"+*listen, os.Stdout))
		return
	}
	m := newMachine()
	c := althing.Config{Name: *name, Dir: "ledger/" + *name, Peers: must(althing.ParsePeers(flag.Arg(0)))}
	log.Fatal(http.ListenAndServe(*listen, routes(must(althing.Open(c, m)), m)))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
