package dynamo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/process"
	"althing/process/memrecords"
	protocol "althing/protocol/dynamo"
	"althing/server/etcd/backup"
	"althing/server/mode/internal/leaderless"
	"althing/server/objects"
	"althing/world"
)

// A simulatedRing is a Dynamo store in a world, and the backupPeers of it. Its nodes send one record at a time.
type simulatedRing struct {
	t       *testing.T
	w       *world.World
	seq     uint64
	between func() // runs before each answer of a node
	silent  []process.ID
	waits   int
}

func newSimulatedRing(t *testing.T, nodes int) *simulatedRing {
	p := protocol.Protocol
	p.Monitor = nil
	r := &simulatedRing{t: t, w: world.New(p, world.Config{Replicas: nodes}), between: func() {}}
	for _, id := range r.ids() {
		r.must(r.w.Restart(id))
	}
	r.settle()
	return r
}

func (r *simulatedRing) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *simulatedRing) ids() (all []process.ID) {
	for id := range process.ID(r.w.Replicas()) {
		all = append(all, id+1)
	}
	return all
}

// settle runs the disks and the network until they are idle.
func (r *simulatedRing) settle() {
	for moved := true; moved; {
		moved = false
		for _, id := range r.ids() {
			for ; r.w.Fetching(id) > 0; moved = true {
				r.must(r.w.Fetch(id, 0))
			}
			if n := r.w.Unsynced(id); n > 0 {
				r.must(r.w.Sync(id, n))
			}
		}
		for _, f := range r.w.Flights() {
			moved = true
			r.must(r.w.Deliver(f.ID))
		}
	}
}

func (r *simulatedRing) tick(n int) {
	for range n {
		r.w.Advance(r.w.Now() + 60*time.Millisecond)
		for _, id := range r.ids() {
			r.must(r.w.Timeout(id, 1))
		}
		r.settle()
	}
}

// submit reports whether a node has acknowledged a request.
func (r *simulatedRing) submit(at process.ID, kind process.Kind, cmd []byte) bool {
	r.seq++
	r.w.News.Reset()
	r.must(r.w.Submit(at, []process.Request{{Kind: kind, Client: 1, Seq: r.seq, Cmd: cmd}}))
	r.settle()
	return slices.ContainsFunc(r.w.News.Answers, func(a world.Answer) bool {
		return a.Req.Seq == r.seq && a.Outcome != world.Refused && a.Outcome != world.Unsure
	})
}

// write tries a command at each node.
func (r *simulatedRing) write(format string, args ...any) {
	r.t.Helper()
	cmd := fmt.Appendf(nil, format, args...)
	if !slices.ContainsFunc(r.ids(), func(id process.ID) bool { return r.submit(id, process.Command, cmd) }) {
		r.t.Fatalf("no node acknowledges %s", cmd)
	}
}

// overwrite is write at a node that has the key, for no other can replace its value without a token.
func (r *simulatedRing) overwrite(format string, args ...any) {
	r.t.Helper()
	cmd := fmt.Sprintf(format, args...)
	isKey := func(x process.Record) bool { return strings.HasSuffix(x.Key, " "+strings.Fields(cmd)[1]) }
	if !slices.ContainsFunc(r.ids(), func(id process.ID) bool {
		return slices.ContainsFunc(r.w.Records(id), isKey) && r.submit(id, process.Command, []byte(cmd))
	}) {
		r.t.Fatalf("no node acknowledges %s", cmd)
	}
}

// isolate cuts a node off, and lets all notice.
func (r *simulatedRing) isolate(id process.ID) {
	for _, other := range r.ids() {
		if other != id {
			r.must(errors.Join(r.w.Cut(id, other), r.w.Cut(other, id)))
		}
	}
	r.tick(8)
}

type simulatedNode struct {
	w  *world.World
	id process.ID
}

func (n simulatedNode) InspectRecords(_ context.Context, look func(process.Process) process.Range) (
	[]process.Record, process.Range, error,
) {
	span, all := look(n.w.Process(n.id)), memrecords.Records{}
	if span.Bytes = 1; span.From >= span.To {
		return nil, span, nil
	}
	all.Write(n.w.Records(n.id))
	records, rest := all.Scan(span)
	return records, rest, nil
}

func (r *simulatedRing) Ask(ctx context.Context, ids []process.ID, question []byte) (
	map[process.ID][]byte, leaderless.Absences,
) {
	answers, absent := make(map[process.ID][]byte), make(leaderless.Absences)
	for _, id := range ids {
		if r.between(); slices.Contains(r.silent, id) {
			absent[id] = "is silent"
		} else {
			answers[id] = answerBackup(ctx, simulatedNode{r.w, id}, question)
		}
	}
	return answers, absent
}

func (r *simulatedRing) Members() ([]process.ID, error) { return r.ids(), nil }

func (r *simulatedRing) Wait(context.Context, time.Time) bool { r.waits++; return r.waits%3 != 0 }

func (r *simulatedRing) Describe(absent leaderless.Absences) string { return fmt.Sprint(absent) }

func (r *simulatedRing) Incomplete(absent leaderless.Absences, reason string) error {
	return fmt.Errorf("%w: %v: %s", backup.ErrIncomplete, absent, reason)
}

var markedValue = regexp.MustCompile(`<\w+>`)

// backUp returns the values of each key in a backup, which must look like <this>.
func (r *simulatedRing) backUp(unreplicated string) (map[string]string, backup.StoreInfo, error) {
	var restorer protocol.Restorer
	values := make(map[string]string)
	g := &gatherer{peers: r, now: time.Now, unreplicated: func(process.ID) string { return unreplicated }}
	info, err := g.run(r.t.Context(), func(chunk []byte) error {
		records, err := restorer.Add(chunk)
		for i := range records {
			name, _, _ := protocol.Listed(&records[i])
			siblings := markedValue.FindAllString(string(records[i].Value), -1)
			values[name] = strings.Join(slices.Sorted(slices.Values(siblings)), "")
		}
		return err
	})
	return values, info, err
}

func (r *simulatedRing) requireBackup(want map[string]string) backup.StoreInfo {
	r.t.Helper()
	got, info, err := r.backUp("")
	if err != nil || !maps.Equal(got, want) || info.Keys != int64(len(want)) {
		r.t.Fatalf("the backup has %v (%+v, %v), want %v", got, info, err, want)
	}
	return info
}

// TestBackupMergesDivergentReplicas: a stale owner neither brings back a deleted key nor an old value, and siblings on
// both sides of a partition are kept.
func TestBackupMergesDivergentReplicas(t *testing.T) {
	r, want := newSimulatedRing(t, 5), make(map[string]string)
	for i := range 12 {
		r.write("put changed%d <old>", i)
		r.write("put deleted%d <old>", i)
	}
	r.isolate(5)
	for i := range 12 {
		r.overwrite("put changed%d <new>", i)
		r.overwrite("del deleted%d", i)
		r.write("put both%d <left>", i)
		if !r.submit(5, process.Command, fmt.Appendf(nil, "put,w=1 both%d <right>", i)) {
			t.Fatal("the isolated node refuses a write")
		}
		want[fmt.Sprint("both", i)], want[fmt.Sprint("changed", i)] = "<left><right>", "<new>"
	}
	r.requireBackup(want)
}

// TestBackupFindsMovingKeys: keys with one replica are handed off, as hints and as partitions, at random moments
// between the reads of a backup.
func TestBackupFindsMovingKeys(t *testing.T) {
	for seed := range uint64(12) {
		r, want, random := newSimulatedRing(t, 4), make(map[string]string), rand.New(rand.NewPCG(seed, 0))
		r.isolate(1)
		for i := range 16 {
			key := fmt.Sprintf("@1/k%d-%d", seed, i)
			want[key] = "<v>"
			if cmd := []byte("put " + key + " <v>"); !slices.ContainsFunc(r.ids()[1:], func(id process.ID) bool {
				return r.submit(id, process.Command, cmd)
			}) {
				t.Fatalf("no node acknowledges %s", cmd)
			}
		}
		r.must(r.w.Heal())
		asked, removal := 0, random.IntN(100)
		r.between = func() {
			if asked++; asked == removal {
				r.submit(2, process.Members, process.AppendGroup(nil, process.Group{Voters: r.ids()[:3]}))
			}
			if random.IntN(4) == 0 {
				r.tick(1)
			}
		}
		r.requireBackup(want)
	}
}

// TestBackupWithAbsentMembers: one may be missing, which the file records, unless keys have a single replica.
func TestBackupWithAbsentMembers(t *testing.T) {
	r, want := newSimulatedRing(t, 5), make(map[string]string)
	for i := range 20 {
		r.write("put k%d <v>", i)
		want[fmt.Sprint("k", i)] = "<v>"
	}
	if info := r.requireBackup(want); info.Caveat != "" {
		t.Errorf("with all members: %s", info.Caveat)
	}
	asked := 0
	r.between = func() {
		if asked++; asked == 40 {
			r.silent = []process.ID{2}
		}
	}
	if info := r.requireBackup(want); !strings.Contains(info.Caveat, "2:is silent") {
		t.Errorf("after the failure of a member: %q", info.Caveat)
	}
	refused := func(reason, want string) {
		t.Helper()
		_, _, err := r.backUp(reason)
		if !errors.Is(err, backup.ErrIncomplete) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused("it has the only replica", "it has the only replica")
	r.silent = []process.ID{2, 4}
	refused("", "2:is silent 4:is silent")
	r.silent = []process.ID{2}
	for i := range 8 {
		r.write("put @1/k%d <v>", i)
	}
	refused("", "some keys have a single replica")
}

// TestSoleReplica: what counts is the owners that a bucket has in the zone of the absent member.
func TestSoleReplica(t *testing.T) {
	for _, x := range []struct {
		zones    string // of the members; the first is absent
		declared objects.ZoneCopies
		want     string
	}{
		{"aaabbb", "a=3,b=3", ""},
		{"abbb", "a=3,b=3", "one replica in zone a"},
		{"bbba", "a=3,b=3", ""},
		{"abc", "a=1,b=1,c=1", "one replica in zone a"},
		{"dabc", "a=1,b=1,c=1", ""},
		{"ba", "a=3", "one replica in zone b"}, // It makes up for the members that zone a has lost.
		{"ba", "a=1", "the bucket x have a single replica"},
		{"abc", "", "the bucket x have a single replica"},
	} {
		ring, p := new(protocol.Ring), objects.Properties{Bucket: protocol.Bucket{Copies: 1}}
		for i, zone := range x.zones {
			ring.Members = append(ring.Members, process.ID(i+1))
			ring.Zoning.Labels = append(ring.Zoning.Labels, ring.Zoning.Relabel(process.ID(i+1), string(zone)))
		}
		if x.declared != "" {
			placement := x.declared.Placement(1)
			ring.Zoning.Placements, p.Placement, p.Copies = []protocol.Placement{placement}, 1, placement.Copies()
		}
		got := soleReplica(ring, map[string]objects.Properties{"x": p}, 1)
		if !strings.Contains(got, x.want) || (got == "") != (x.want == "") {
			t.Errorf("%+v: %q", x, got)
		}
	}
}
