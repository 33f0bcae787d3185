package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/ranges"
)

// eachShape runs a test with both sources of revisions, on three members and on five with three replicas.
func eachShape(t *testing.T, test func(*testing.T, Shape)) {
	for _, nodes := range []int{3, 5} {
		for _, uncertainty := range []time.Duration{0, time.Millisecond} {
			t.Run(fmt.Sprintf("%d members, clocks %t", nodes, uncertainty > 0), func(t *testing.T) {
				test(t, Shape{Seed: 1, Nodes: nodes, Ranges: 4, Uncertainty: uncertainty})
			})
		}
	}
}

func founded(t *testing.T, s Shape) *world {
	w := newWorld(raft.Protocol, s)
	w.bootstrap()
	w.pass(2 * w.electionTimeout())
	t.Cleanup(func() {
		if w.close(); w.err != nil {
			t.Error(w.err)
		}
	})
	return w
}

// expectWrites requires that each range takes a put through each member but some.
func (w *world) expectWrites(t *testing.T, fault string, but ...process.ID) {
	t.Helper()
	for _, id := range w.ids() {
		for _, r := range w.members[0].directory.WithKeys() {
			if slices.Contains(but, id) {
				break
			}
			if result := w.await(id, putInto(&r)); result.Err != nil || result.Reply == nil {
				t.Fatalf("%s: a put to range %d through member %d: %v", fault, r.Group, id, result.Err)
			}
		}
	}
}

func putInto(r *ranges.Range) *kv.Put { return &kv.Put{Key: append(slices.Clone(r.Span.First), '1')} }

// leadersSeenBy returns the leader of each group, as a member has heard.
func (w *world) leadersSeenBy(id process.ID) (leaders []process.ID) {
	m := w.members[id-1]
	for _, r := range m.directory.Groups {
		leaders = append(leaders, m.node.Survey().Reports[r.Group].Leader)
	}
	return leaders
}

func TestEveryCutLinkIsTolerated(t *testing.T) {
	eachShape(t, func(t *testing.T, s Shape) {
		w := founded(t, s)
		for _, a := range w.ids() {
			for _, b := range w.ids()[a:] {
				if w.cut[[2]process.ID{a, b}] = true; (a+b)%3 > 0 { // The others are cut in one direction.
					w.cutLink(a, b)
				}
				w.pass(4 * w.electionTimeout())
				w.expectWrites(t, fmt.Sprintf("link %d-%d is cut", a, b))
				clear(w.cut)
				w.pass(2 * w.electionTimeout())
			}
		}
	})
}

// A leader that cannot follow the directory would hold up the splits and moves of its range.
func TestPartitionedLeaderTransfersLeadership(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 5, Ranges: 4})
	home := w.members[w.members[0].Home().Leader-1]
	keys := home.directory.WithKeys()
	r := keys[slices.IndexFunc(keys, func(r ranges.Range) bool { return r.Leader != home.id })]
	w.cutLink(home.id, r.Leader)
	w.avoided = []*member{w.members[r.Leader-1]}
	n, key := &nemesis{w: w}, putInto(&r).Key
	n.propose(n.change(func(d *ranges.Directory) error { return d.Cut(key) }))
	if !w.until(2*recoveryTime*w.electionTimeout(), func() bool { return home.directory.Begins(key) }) {
		t.Errorf("range %d is not split; leaders: %v", r.Group, w.leadersSeenBy(home.id))
	}
}

func TestEveryFullDiskIsTolerated(t *testing.T) {
	eachShape(t, func(t *testing.T, s Shape) {
		w := founded(t, s)
		before := w.leadersSeenBy(1)
		for _, m := range w.members {
			m.fillDisk(m.id%2 == 0)
			w.expectWrites(t, fmt.Sprintf("disk %d is full", m.id), m.id)
			m.freeDisk()
			w.pass(3 * w.electionTimeout())
		}
		if !w.until(recoveryTime*w.electionTimeout(), func() bool { return slices.Equal(w.leadersSeenBy(1), before) }) {
			t.Errorf("the leaders are %v, and were %v before the disks were full", w.leadersSeenBy(1), before)
		}
	})
}

// Two full disks of five leave a majority of the members with space, but not of every range.
func TestRangeWithoutSpaceRefusesPutsAndMoves(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 5, Ranges: 4})
	r := w.members[0].directory.WithKeys()[0]
	nodes, put := r.Nodes(), putInto(&r)
	w.members[nodes[0]-1].full, w.members[nodes[1]-1].full = true, true
	w.members[nodes[2]-1].changed = true
	w.members[nodes[2]-1].runNode()
	if result := w.await(nodes[2], put); !errors.Is(result.Err, kv.ErrNoSpace) {
		t.Errorf("a put: %v, want %v", result.Err, kv.ErrNoSpace)
	}
	if result := w.await(nodes[2], &kv.DeleteRange{Key: put.Key}); result.Err != nil {
		t.Errorf("a deletion: %v", result.Err)
	}
	w.pass(recoveryTime * w.electionTimeout())
	w.members[nodes[0]-1].fillDisk(true)
	w.members[nodes[1]-1].fillDisk(true)
	w.expectWrites(t, "two disks are full", nodes[0], nodes[1])
}

func TestLeadersServeWhenAllDisksAreNearlyFull(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 3, Ranges: 2})
	for _, m := range w.members {
		m.full = true
	}
	w.pass(2 * w.electionTimeout())
	if r := w.await(1, &kv.DeleteRange{Key: []byte{0}, End: []byte{0}}); r.Err != nil {
		t.Errorf("a deletion: %v", r.Err)
	}
	w.members[0].post(w.members[0].node.Retire)
	w.pass(3 * w.electionTimeout())
	if slices.Contains(w.leadersSeenBy(2), 1) || slices.Contains(w.leadersSeenBy(2), 0) {
		t.Errorf("member 1 stops, and the leaders are %v", w.leadersSeenBy(2))
	}
}
