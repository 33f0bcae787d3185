package dynamo

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/member/core"
	"althing/server/objects"
)

// RingPath is where a member serves a Ring over HTTP.
const RingPath = "/ring"

// A Ring describes the consistent-hash ring, and the progress of rebalancing.
type Ring struct {
	Partitions int          `json:"partitions"`
	Copies     int          `json:"copies"` // the default replication factor
	Members    []RingMember `json:"members"`
	Moves      []RingMove   `json:"moves,omitempty"` // that the requested change would cause
	// Pending says why the data are not yet where the member list puts them. It is empty when rebalancing is complete.
	Pending string `json:"pending,omitempty"`
}

// A RingMember is one node of the store.
type RingMember struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Reached bool   `json:"reached"`
	objects.Holding
	// Draining says that its removal has begun. It then never holds data again.
	Draining bool `json:"draining,omitempty"`

	replica process.ID
}

// A RingMove is a copy of a partition that another member would hold.
type RingMove struct {
	Partition int    `json:"partition"`
	From      string `json:"from,omitempty"`
	To        string `json:"to,omitempty"`
}

// newcomer is the name of a member that is not there yet.
const newcomer = "(new)"

// pending returns why rebalancing is not complete, or "". holders are the members of the ring, and down those that the
// failure detector has given up on. Hints do not count, because there are always some under load.
func pending(members []RingMember, holders, down []process.ID) string {
	parts, version, listed, receiver, mixed := 0, uint64(0), 0, "", false
	for i := range members {
		m := &members[i]
		holds := slices.Contains(holders, m.replica)
		if holds {
			listed++
		}
		switch {
		case !holds && !m.Draining || m.Role == "blank":
			return fmt.Sprintf("member %s has not joined the ring yet; if it is down, start or remove it", m.Name)
		case holds && !m.Reached && !slices.Contains(down, m.replica):
			return fmt.Sprintf("member %s has not answered yet", m.Name)
		case m.Rebuilding:
			return fmt.Sprintf("member %s is rebuilding partitions after disk damage", m.Name)
		case holds && m.Draining && len(holders) > 1, m.Version != 0 && version != 0 && m.Version != version:
			return "a change of the ring has not reached all members yet"
		}
		parts, version = parts+m.Leaving+m.Sending, max(version, m.Version)
		if m.Awaited > 0 {
			receiver = m.Name
		}
		mixed = mixed || holds && m.Reached && m.Version == 0
	}
	switch {
	case listed < len(holders):
		return "a removed member is still in the ring"
	case parts > 0:
		return fmt.Sprintf("%d parts are still to be handed over", parts)
	case receiver != "" && !mixed: // A member of release 0.2 never confirms that it has sent everything.
		return fmt.Sprintf("member %s is still receiving its data", receiver)
	}
	return ""
}

// serveRing answers with a Ring. The parameters without=NAME and with=N ask what a change would move.
func (m *Mode) serveRing(w http.ResponseWriter, r *http.Request) {
	h := m.Host
	// A member that was just added or removed must be in the list. Without a majority, the local list has to do.
	ctx, cancel := context.WithTimeout(r.Context(), h.Election)
	_, _ = h.Group.Barrier(ctx)
	cancel()
	now, err := m.holders()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	ring := Ring{Partitions: protocol.Partitions, Copies: protocol.Copies}
	names := make(map[process.ID]string)
	after := slices.Clone(now)
	next := process.ID(0)
	left := r.URL.Query()["without"]
	members := h.Store.Members()
	ring.Members = make([]RingMember, len(members))
	var work sync.WaitGroup
	for i, o := range members {
		id, name := process.ID(o.Replica), h.NameOf(&o)
		names[id], next = name, max(next, id)
		one := &ring.Members[i]
		one.Name, one.ID, one.replica, one.Draining = name, core.Hex(o.ID), id, m.leaving(&o)
		work.Go(func() {
			held, err := m.objects.HoldingOf(r.Context(), id)
			one.Holding, one.Reached = held, err == nil
		})
		if i := slices.Index(left, name); i >= 0 {
			left = slices.Delete(left, i, i+1)
			after = slices.DeleteFunc(after, func(a process.ID) bool { return a == id })
		}
	}
	work.Wait()
	report, err := m.objects.Report()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	ring.Pending = pending(ring.Members, now, report.Down)
	more, err := strconv.Atoi(r.URL.Query().Get("with"))
	if r.URL.Query().Has("with") && (err != nil || more < 1 || more > process.MaxGroup) || len(left) > 0 {
		http.Error(w, "expected without=NAME of a member, or with=NUMBER of new members", http.StatusBadRequest)
		return
	}
	for range more {
		next++
		names[next], after = newcomer, append(after, next)
	}
	for _, move := range protocol.Moves(now, after, protocol.Partitions, protocol.Copies) {
		ring.Moves = append(ring.Moves, RingMove{move.Partition, names[move.From], names[move.To]})
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(&ring) // A write fails only if the client is gone.
}
