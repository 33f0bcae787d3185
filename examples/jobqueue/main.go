// Command jobqueue is a replicated job queue. docs/libraries/state-machines.md shows how to run it.
package main

import (
	"crypto/sha256"
	"encoding/gob"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"

	"althing"
)

type queue struct{ Jobs []string }

// Apply pushes a job. An empty command pops one.
func (q *queue) Apply(cmd []byte) (job []byte) {
	if len(cmd) > 0 {
		q.Jobs = append(q.Jobs, string(cmd))
	} else if len(q.Jobs) > 0 {
		job, q.Jobs = []byte(q.Jobs[0]), q.Jobs[1:]
	}
	return job
}

func (q *queue) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(q) }
func (q *queue) Restore(r io.Reader) error  { *q = queue{}; return gob.NewDecoder(r).Decode(q) }
func (q *queue) Digest() []byte             { d := sha256.Sum256(fmt.Appendf(nil, "%q", q.Jobs)); return d[:] }

func main() {
	name, listen := flag.String("name", "a", "this member"), flag.String("http", "127.0.0.1:8001", "for clients")
	protocol := flag.String("protocol", "raft", "raft, vr, or pbft with the keys in ./keys")
	flag.Parse()
	c := althing.Config{Name: *name, Dir: "jobs/" + *name, Protocol: althing.Protocol(*protocol),
		Peers: must(althing.ParsePeers(flag.Arg(0)))}
	if c.Protocol.Byzantine() {
		c.Keys = must(althing.LoadKeys("keys", c.Name))
	}
	replica := must(althing.Open(c, new(queue)))
	do := func(w http.ResponseWriter, r *http.Request, cmd string) {
		if job, err := replica.Do(r.Context(), []byte(cmd)); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			fmt.Fprintf(w, "%s\n", job)
		}
	}
	http.HandleFunc("POST /push/{job}", func(w http.ResponseWriter, r *http.Request) { do(w, r, r.PathValue("job")) })
	http.HandleFunc("POST /pop", func(w http.ResponseWriter, r *http.Request) { do(w, r, "") })
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
