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
	"althing/server/kv"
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
	// Shortages describe the buckets that declare more copies in a zone than it has members.
	Shortages []string `json:"shortages,omitempty"`
}

// A RingMember is one node of the store.
type RingMember struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Zone    string `json:"zone,omitempty"` // in the ring, which follows the member list
	Reached bool   `json:"reached"`
	objects.Holding
	// Draining says that its removal has begun. It then never holds data again.
	Draining bool `json:"draining,omitempty"`

	replica    process.ID
	listedZone string // in the member list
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
	zoning := uint64(0)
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
		case holds && m.Draining && len(holders) > 1,
			m.Version != 0 && version != 0 && (m.Version != version || m.Zoning != zoning):
			return "a change of the ring has not reached all members yet"
		}
		parts, version = parts+m.Leaving+m.Sending, max(version, m.Version)
		if m.Version != 0 {
			zoning = m.Zoning
		}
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

// survey asks each member what it holds.
func (m *Mode) survey(ctx context.Context, members []kv.Member) []RingMember {
	all := make([]RingMember, len(members))
	var work sync.WaitGroup
	for i, o := range members {
		one := &all[i]
		*one = RingMember{Name: m.Host.NameOf(&o), ID: core.Hex(o.ID), Draining: m.leaving(&o),
			replica: process.ID(o.Replica), listedZone: o.Zone}
		work.Go(func() {
			held, err := m.objects.HoldingOf(ctx, one.replica)
			one.Holding, one.Reached = held, err == nil
		})
	}
	work.Wait()
	return all
}

// describeRing returns the state of all members, and the ring as this member's store knows it.
func (m *Mode) describeRing(ctx context.Context) (*Ring, *protocol.Ring, error) {
	// The ring is read first. If it changes during the survey, the result is then pending rather than complete.
	known, err := m.objects.Ring()
	if err == nil && !m.partitioned() {
		known.Members, err = m.holders()
	}
	if err != nil {
		return nil, nil, err
	}
	ring := &Ring{Partitions: protocol.Partitions, Copies: protocol.Copies}
	ring.Members = m.survey(ctx, m.Host.Store.Members())
	report, err := m.objects.Report()
	if err != nil {
		return nil, nil, err
	}
	ring.Pending = pending(ring.Members, known.Members, report.Down)
	if m.partitioned() {
		for i := range ring.Members {
			ring.Members[i].Zone = known.Zoning.Zone(ring.Members[i].replica)
		}
		var agreed []protocol.Placement
		if agreed, err = m.buckets.Placements(); ring.Pending == "" && m.supportsZones() {
			ring.Pending = pendingZones(ring.Members, len(missingPlacements(&known.Zoning, agreed)))
		}
		ring.Shortages = shortages(&known, m.bucketProperties())
	}
	return ring, &known, err
}

// serveRing answers with a Ring. The parameters without=NAME and with=N ask what a change would move.
func (m *Mode) serveRing(w http.ResponseWriter, r *http.Request) {
	h := m.Host
	// A member that was just added or removed must be in the list. Without a majority, the local list has to do.
	ctx, cancel := context.WithTimeout(r.Context(), h.Election)
	_, _ = h.Group.Barrier(ctx)
	cancel()
	ring, known, err := m.describeRing(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	names := make(map[process.ID]string)
	after := slices.Clone(known.Members)
	next := process.ID(0)
	left := r.URL.Query()["without"]
	for _, o := range ring.Members {
		names[o.replica], next = o.Name, max(next, o.replica)
		if i := slices.Index(left, o.Name); i >= 0 {
			left = slices.Delete(left, i, i+1)
			after = slices.DeleteFunc(after, func(a process.ID) bool { return a == o.replica })
		}
	}
	more, err := strconv.Atoi(r.URL.Query().Get("with"))
	if r.URL.Query().Has("with") && (err != nil || more < 1 || more > process.MaxGroup) || len(left) > 0 {
		http.Error(w, "expected without=NAME of a member, or with=NUMBER of new members", http.StatusBadRequest)
		return
	}
	for range more {
		next++
		names[next], after = newcomer, append(after, next)
	}
	for _, move := range known.Zoning.Moves(known.Members, after, protocol.Partitions, protocol.Copies) {
		ring.Moves = append(ring.Moves, RingMove{move.Partition, names[move.From], names[move.To]})
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(ring) // A write fails only if the client is gone.
}
