package member

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"althing/process"
	"althing/server/kv"
)

// A table says where the members of the group are reached, this one too. The
// directory keeps it, for the members must find one another before there is a
// leader, and until then the store may be behind the log.
type table struct {
	// Peers are hosts and ports, by replica.
	Peers map[process.ID]string `json:"peers,omitempty"`
	// PeersAt is an index of the log that Peers are as of. The table with the
	// higher one is the newer one, whoever has it.
	PeersAt uint64 `json:"peersAt,omitempty"`
}

// tableOf makes a table of member records.
func tableOf(index uint64, members []kv.Member) table {
	t := table{Peers: make(map[process.ID]string), PeersAt: index}
	for i := range members {
		if address := hostOf(members[i].PeerURLs); address != "" {
			t.Peers[process.ID(members[i].Replica)] = address
		}
	}
	return t
}

// A machine is the store of a member. It has the directory keep the addresses of
// the members before anybody is told that a change of the group is done.
type machine struct {
	*kv.Store
	m *Member
}

func (a *machine) Apply(es []process.Entry, result func(i int, r any)) {
	defer a.tellRanges()
	if !slices.ContainsFunc(es, func(e process.Entry) bool { return e.Req.Kind == process.Members }) {
		a.Store.Apply(es, result)
		return
	}
	results := make([]any, len(es))
	a.Store.Apply(es, func(i int, r any) { results[i] = r })
	a.m.readPeers()
	for i, r := range results {
		result(i, r)
	}
}

func (a *machine) Load() error {
	if err := a.Store.Load(); err != nil {
		return err
	}
	a.m.readPeers()
	a.tellRanges()
	return nil
}

func (a *machine) tellRanges() {
	if a.Sharded() {
		a.m.ranges.Changed()
	}
}

// readPeers takes the addresses that the store has, and the keys of members that have joined. While the group
// changes, a member that was removed is still needed.
func (m *Member) readPeers() {
	if m.learnKeys(); m.regrouping.Load() {
		return
	}
	index := m.store.State().Index
	if members := m.store.Members(); len(members) > 0 { // none: the image is still to come
		m.learnPeers(tableOf(index, members))
	}
}

// learnPeers has the node use a table, and the directory keep it, unless a newer
// one is there. If the disk refuses it, readPeers tries again each second.
func (m *Member) learnPeers(t table) {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	old := m.id.table
	if t.PeersAt < old.PeersAt || t.Peers[m.id.Replica] == "" {
		return
	}
	if maps.Equal(t.Peers, old.Peers) {
		m.dial(t.Peers) // they may have other addresses beside these
		return
	}
	m.id.table = t
	err := m.id.save(m.c.Dir)
	if err != nil {
		m.id.table = old
	}
	if text := fmt.Sprint(err); err != nil && text != m.said { // once, not once a second
		m.log.Error("could not save the new addresses of the members in the data directory; retrying every second",
			"file", identityFile, "error", err)
		m.said = text
	}
	m.dial(t.Peers)
}

// dial has the node reach members at these addresses. The caller holds idMu.
func (m *Member) dial(peers map[process.ID]string) {
	if m.linked == nil {
		return // connect will
	}
	for id, address := range peers {
		m.linked.SetPeer(id, strings.Join(append([]string{address}, m.others(id, address)...), ","))
	}
}

// others returns where else a member is reached, if that is the address that it is best known by. The
// table has one for each, as in earlier releases.
func (m *Member) others(id process.ID, address string) (all []string) {
	for _, r := range m.store.Members() {
		if process.ID(r.Replica) != id || hostOf(r.PeerURLs) != address {
			continue
		}
		for _, u := range r.PeerURLs {
			if other := hostOf([]string{u}); other != "" && other != address {
				all = append(all, other)
			}
		}
	}
	return all
}

// connect has the node reach the other members, from now on.
func (m *Member) connect() {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	m.linked = m.node
	m.dial(m.id.Peers)
}

// dropPeers closes the connections with members that were removed. It does so
// at the second look, for the leader may still have to tell them.
func (m *Member) dropPeers() {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	gone := make(map[process.ID]bool)
	for _, p := range m.node.Peers() {
		m.sayIfGone(&p)
		if p.Addr == "" || m.id.Peers[p.ID] != "" {
			continue
		}
		if gone[p.ID] = true; m.gone[p.ID] {
			m.node.RemovePeer(p.ID)
		}
	}
	m.gone = gone
}

// newsOf is what members tell one another of themselves.
type newsOf struct {
	table
	Low bool `json:"low,omitempty"` // the disk is nearly full
	// At are the peer URLs that the member was started with, if the table has others.
	At []string `json:"at,omitempty"`
}

// news is the table as other members are told it when they connect: one whose
// peers have moved while it was down finds them so.
func (m *Member) news() []byte {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	b, err := json.Marshal(newsOf{m.id.table, m.room.low.Load(), m.elsewhere()})
	if err != nil {
		panic(err) // numbers and texts always have a form
	}
	return b
}

// onNews takes another member's table.
func (m *Member) onNews(from process.ID, news []byte) {
	var t newsOf
	if err := json.Unmarshal(news, &t); err != nil {
		m.log.Warn("a member reported invalid addresses", "peer", from, "error", err)
		return
	}
	m.onSpace(from, t.Low)
	m.noteMove(from, t.At)
	m.learnPeers(t.table)
}

// levels returns what the other members have said of their releases.
func (m *Member) levels() map[process.ID]int {
	levels := make(map[process.ID]int)
	for _, p := range m.node.Peers() {
		levels[p.ID] = p.WireVersion
	}
	return levels
}
