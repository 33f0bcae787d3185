package member

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/protocol/raft"
	"althing/protocol/tendermint"
	"althing/server/consortium/api"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/node/recorddb"
	"althing/server/node/transport"
	"althing/server/objects"
	"althing/server/objects/redis"
	"althing/server/objects/riak"
)

// With a protocol whose processes are the data, a member has two: the group of Raft knows the members, users and
// buckets, and the store has the data. So the data need no majority, and all else is as in any cluster.

const (
	// storeID is the number of the store beside that of the group.
	storeID = 2
	// dataDir has the records of the store.
	dataDir = "data"
	// defaultDataCache is how much of the records is kept in memory by the node, and as much again by the database.
	defaultDataCache = 64 << 20
	// ringLog is how many records of the log lie between two checkpoints, each of which has the database write a file.
	ringLog = 1 << 17
	// ringScanBytes is how much two members compare at a time: each such step waits for their disks.
	ringScanBytes = 256 << 10
	// leastMemTable is what is gathered at least before it is written to a file of the database.
	leastMemTable = 4 << 20
)

// keeps reports whether the members hold data without a common log.
func keeps(p process.Protocol) bool { return p.Facts.Stores }

// consortium reports whether members that may lie hold data without a common log. Then they have no ring: all have all
// data, and their API is that of package transactions.
func consortium(p process.Protocol) bool { return keeps(p) && byzantine(p) }

// agreement returns the protocol of the members' common log.
func (c *Config) agreement() process.Protocol {
	switch {
	case consortium(c.Protocol):
		return fixed(tendermint.Protocol)
	case keeps(c.Protocol):
		return raft.Protocol
	}
	return c.Protocol
}

// storeOptions opens the records of this member.
func (m *Member) storeOptions() (map[uint32]node.LeaderlessOptions, error) {
	c := &m.c
	if !keeps(c.Protocol) {
		return nil, nil
	}
	o := node.LeaderlessOptions{Protocol: c.Protocol, CacheBytes: defaultDataCache,
		Config: process.Config{Election: process.Span{Min: c.Election / 2, Max: c.Election}}}
	if consortium(c.Protocol) {
		o.Config.Heartbeat = c.Heartbeat
	}
	if c.Protocol.Name == dynamo.Protocol.Name {
		o.Config.Trailing, o.Config.BatchBytes = ringLog, ringScanBytes
		o.Protocol.New = dynamo.Salted(1 + rand.N[uint16](dynamo.MaxSalt)).New
	}
	if c.DataCache != 0 {
		o.CacheBytes = c.DataCache
	}
	if m.founds || m.id.Restored && !m.id.Started { // members that begin with a backup found a store without data
		o.Group = m.store.State().Group
	}
	if process.Keeps(c.Protocol) {
		db, err := recorddb.Open(recorddb.Options{Dir: filepath.Join(c.Dir, dataDir), Log: m.log,
			MemTableBytes: int(min(m.room.unit, max(leastMemTable, o.CacheBytes/4))), CacheBytes: o.CacheBytes})
		if err != nil {
			return nil, err
		}
		m.records, o.Records = db, db
	}
	return map[uint32]node.LeaderlessOptions{storeID: o}, nil
}

// openObjects makes the store known to the APIs.
func (m *Member) openObjects() {
	if consortium(m.c.Protocol) {
		m.consortium = m.node.Leaderless(storeID)
		if m.id.Restored && !m.id.Started {
			m.log.Warn("the restored file has the data of the etcd API alone: those of the consortium are there only " +
				"if all members begin with --initial-data=BACKUP" + exportEnd)
		}
		return
	}
	if !keeps(m.c.Protocol) {
		return
	}
	m.data = m.node.Leaderless(storeID)
	m.objects = objects.NewLocal(m.data, m.id.Replica, func() (all []process.ID) {
		for _, r := range m.store.Members() {
			all = append(all, process.ID(r.Replica))
		}
		return all
	})
	m.objects.OnServed(m.served)
	m.objects.Full = func() string {
		switch s := m.space(); {
		case s.Here != "":
			return "the disk of this member is nearly full, ask another one: " + s.Here
		case s.Refuses:
			return "the disks of most members are nearly full"
		}
		return ""
	}
	m.metrics.Registry().MustRegister(m.objects.Collector())
}

// ofObjects are the first parts of the paths of Riak's API.
var ofObjects = []string{"buckets", "types", "riak", "ping", "stats"}

// withObjects adds Riak's API of the store to that of the metrics, and makes the server for clients of Redis.
func (m *Member) withObjects(other http.Handler) http.Handler {
	if m.consortium != nil {
		mux := http.NewServeMux()
		api := api.New(api.Options{Store: m.consortium, Guard: objects.NewUsers(m.store),
			Receipt: m.blankReceipt, Served: m.served})
		mux.Handle("/tx", api)
		mux.Handle("/tx/", api)
		mux.Handle("/", other)
		return mux
	}
	if m.c.Protocol.Facts.Seals {
		mux := http.NewServeMux()
		mux.Handle("GET "+UnconfirmedPath, m.serveUnconfirmed(objects.NewUsers(m.store)))
		mux.Handle("/", other)
		return mux
	}
	if m.data == nil {
		return other
	}
	buckets, guard := objects.NewAgreed(m.group, m.store), objects.NewUsers(m.store)
	m.redis = redis.New(m.objects, buckets, guard)
	api := riak.New(riak.Options{Store: m.objects, Buckets: buckets, Guard: guard, Node: m.c.Name, Now: m.objects.Now})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if slices.Contains(ofObjects, first) {
			api.ServeHTTP(w, r)
			return
		}
		other.ServeHTTP(w, r)
	})
}

// served counts a request to the store like one to the group, so that the page has its throughput and latency.
func (m *Member) served(kind process.Kind, took time.Duration) {
	m.metrics.Done(operations[kind], took, nil)
}

// blankReceipt returns what is the same in all receipts.
func (m *Member) blankReceipt() api.Receipt {
	return api.Receipt{Format: api.Format, Cluster: hex(m.id.Cluster), Group: storeID,
		Members: m.signers()}
}

// clocksEvery is how many watchIntervals lie between two comparisons of the members' clocks.
const clocksEvery = 10

// watchRing has the members of the store follow those of the cluster. The leader sees to it.
func (m *Member) watchRing(ctx context.Context) {
	if m.data == nil {
		return
	}
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if n%clocksEvery == 0 || m.objects.ClockInDoubt() {
			m.objects.CompareClocks(ctx, m.idOf)
		}
		if st, _ := m.group.Status(); st.Leader != m.id.Replica {
			continue
		}
		if err := m.alignRing(ctx); err != nil && ctx.Err() == nil {
			m.log.Warn("could not change who holds the data; retrying every second", "error", err)
		}
	}
}

// holders returns the members of the store, as this member knows them.
func (m *Member) holders() (all []process.ID, err error) {
	err = m.data.Look(func(p process.Process) {
		g := p.(process.Store).Group()
		all = g.Members()
	})
	return all, err
}

// alignRing adds members that have started, and removes those that have left.
func (m *Member) alignRing(ctx context.Context) error {
	now, err := m.holders()
	if err != nil {
		return err
	}
	want := slices.Clone(now)
	known := make(map[process.ID]bool)
	for _, r := range m.store.Members() {
		id := process.ID(r.Replica)
		known[id] = true
		if r.Name != "" && !slices.Contains(want, id) && !m.leaving(&r) {
			want = append(want, id)
		}
	}
	want = slices.DeleteFunc(want, func(id process.ID) bool { return !known[id] })
	slices.Sort(want)
	if slices.Equal(want, now) || len(want) == 0 {
		return nil
	}
	if err := m.mayChangeRing(); err != nil {
		return err
	}
	return m.setRing(ctx, want)
}

// mayChangeRing returns why members cannot be added to the store or removed from it now, or nil.
func (m *Member) mayChangeRing() error {
	if m.c.Protocol.Name != dynamo.Protocol.Name {
		return nil
	}
	return refuseRingChange(m.store.Members(), m.node.Peers())
}

// levelRebalance is the first level of members that keep all writes when the owners of a key change.
const levelRebalance = 6

// refuseRingChange returns an error if a member runs a release that loses writes when the ring changes. A member that
// is down does not count, whatever it last ran: it may be the one to be replaced.
func refuseRingChange(members []kv.Member, peers []transport.Peer) error {
	for _, p := range peers {
		i := slices.IndexFunc(members, func(r kv.Member) bool { return process.ID(r.Replica) == p.ID })
		if i >= 0 && p.Connected && p.WireVersion >= 0 && p.WireVersion < levelRebalance {
			return status.Errorf(codes.FailedPrecondition, "member %s (%x) runs an earlier release, which can lose "+
				"writes when the members change: upgrade it first", members[i].Name, members[i].ID)
		}
	}
	return nil
}

// leftPrefix precedes the IDs of members that have left the store, or are about to, in the store of the group. Numbers
// of replicas would not do: a cluster that begins with a backup gives them out again.
const leftPrefix = "/althing/left/"

func (m *Member) leaving(r *kv.Member) bool {
	found, err := m.store.Range(&kv.Range{Key: []byte(leftPrefix + hex(r.ID))})
	return err != nil || found.Count > 0
}

func (m *Member) setRing(ctx context.Context, want []process.ID) error {
	m.log.Info("changing who holds the data", "replicas", want)
	_, err := m.data.Do(ctx, process.Members, process.AppendGroup(nil, process.Group{Voters: want}))
	return err
}

// beforeRemoval has a member hand over its data before it is removed. One that cannot be reached has lost them: what it
// held is copied from the others afterwards.
func (m *Member) beforeRemoval(ctx context.Context, r *kv.Member) error {
	id := process.ID(r.Replica)
	if m.store.Sharded() {
		return m.ranges.Release(ctx, id, m.nameOf(r))
	}
	if m.data == nil {
		return nil
	}
	now, err := m.holders()
	if err == nil && slices.Contains(now, id) {
		err = m.mayChangeRing()
	}
	if err != nil || id != m.id.Replica && !m.node.Connected(id) {
		return err
	}
	if slices.Contains(now, id) && !m.leaving(r) {
		if err := m.refuseSecondDrain(); err != nil {
			return err
		}
	}
	if slices.Contains(now, id) && len(now) > 1 {
		mark := &kv.Put{Key: []byte(leftPrefix + hex(r.ID)), Value: []byte(m.nameOf(r))}
		if _, err := m.group.Do(ctx, process.Command, kv.Encode(m.store.Own(mark))); err != nil {
			return err
		}
		if err := m.setRing(ctx, slices.DeleteFunc(now, func(o process.ID) bool { return o == id })); err != nil {
			return err
		}
	}
	h, err := m.objects.HoldingOf(ctx, id)
	if err != nil {
		return fmt.Errorf("ask member %s what it holds: %w", m.nameOf(r), err)
	}
	if len(now) > 1 && (h.Role != "removed" || h.Leaving > 0 || h.Hints > 0) {
		return status.Errorf(codes.FailedPrecondition, "member %s is handing over its data: %d parts and %d other "+
			"keys are left; try again soon. It has left the ring for good, so repeat the command until it succeeds. "+
			"The other members must be up. If its data are lost, stop it first",
			m.nameOf(r), h.Leaving, h.Hints)
	}
	return nil
}

// refuseSecondDrain returns an error while a member's removal is unfinished. A member never returns to the ring, so
// each abandoned removal would silently cost a copy of the data.
func (m *Member) refuseSecondDrain() error {
	for _, r := range m.store.Members() {
		if m.leaving(&r) {
			return status.Errorf(codes.FailedPrecondition, "the removal of member %s has begun and cannot be undone: "+
				"finish it first with `althing member remove %[1]s --endpoints=%s`", m.nameOf(&r), m.adviceURL(&r))
		}
	}
	return nil
}

// adviceURL returns a client URL of a member that stays when r is removed.
func (m *Member) adviceURL(r *kv.Member) string {
	if r.ID == m.id.Member {
		return cmp.Or(m.another(), m.c.ClientURLs[0])
	}
	return m.c.ClientURLs[0]
}

// RingPath is where a member tells who holds the data.
const RingPath = "/ring"

// A Ring says who holds the data.
type Ring struct {
	Partitions int          `json:"partitions"`
	Copies     int          `json:"copies"` // usual
	Members    []RingMember `json:"members"`
	Moves      []RingMove   `json:"moves,omitempty"` // of the change that was asked about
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
func (m *Member) serveRing(w http.ResponseWriter, r *http.Request) {
	// A member that was just added or removed must be in the list. Without a majority, the local list has to do.
	ctx, cancel := context.WithTimeout(r.Context(), m.c.Election)
	_, _ = m.group.Barrier(ctx)
	cancel()
	now, err := m.holders()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	ring := Ring{Partitions: dynamo.Partitions, Copies: dynamo.Copies}
	names := make(map[process.ID]string)
	after := slices.Clone(now)
	next := process.ID(0)
	left := r.URL.Query()["without"]
	members := m.store.Members()
	ring.Members = make([]RingMember, len(members))
	var work sync.WaitGroup
	for i, o := range members {
		id, name := process.ID(o.Replica), m.nameOf(&o)
		names[id], next = name, max(next, id)
		one := &ring.Members[i]
		one.Name, one.ID, one.replica, one.Draining = name, hex(o.ID), id, m.leaving(&o)
		work.Go(func() {
			h, err := m.objects.HoldingOf(r.Context(), id)
			one.Holding, one.Reached = h, err == nil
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
	for _, move := range dynamo.Moves(now, after, dynamo.Partitions, dynamo.Copies) {
		ring.Moves = append(ring.Moves, RingMove{move.Partition, names[move.From], names[move.To]})
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(&ring) // whoever asked is gone: nobody to tell
}
