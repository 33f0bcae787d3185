package riak

import (
	"fmt"
	"maps"
	"net/http"
	"strings"

	"althing/protocol/dynamo"
)

// stats answers with numbers of this node.
func (q *request) stats() {
	all := map[string]any{"nodename": q.Node, "riak_kv_version": riakVersion}
	maps.Copy(all, q.Store.Stats())
	q.json(http.StatusOK, all)
}

// A replica is what one node has of a key.
type replica struct {
	Node     int      `json:"node"`
	For      int      `json:"for,omitempty"` // the owner in whose place it keeps the copy
	Answered bool     `json:"answered"`
	Versions []string `json:"versions"` // vtags
}

// copies answers ?who=true: which node has which versions of the key.
func (q *request) copies() {
	a, err := q.Store.Do(q.ctx, &dynamo.Command{Verb: "who", Key: q.name()})
	if err != nil {
		q.refuse(err)
		return
	}
	q.w.Header().Set("Vary", "Accept")
	if prefer(q.r.Header["Accept"], "text/plain", "application/json") != "application/json" {
		text := ""
		for i := range a.Values {
			text += string(a.Values[i].Value) + "\n"
		}
		q.text(http.StatusOK, text)
		return
	}
	all := make([]replica, len(a.Values))
	for i := range a.Values {
		all[i] = parseReplica(string(a.Values[i].Value))
	}
	q.json(http.StatusOK, map[string]any{"bucket": q.in, "key": q.key, "vclock": encodeToken(a.Token), "copies": all})
}

// parseReplica reads a line such as "node 4, for 2: {1:7,3:5}".
func parseReplica(line string) replica {
	c := replica{Versions: []string{}}
	who, what, _ := strings.Cut(line, ": ")
	_, _ = fmt.Sscanf(who, "node %d, for %d", &c.Node, &c.For) // the second number may be missing
	c.Answered = what != "no answer"
	if dots := strings.Trim(what, "{}"); dots != what && dots != "" {
		c.Versions = strings.Split(dots, ",")
	}
	return c
}
