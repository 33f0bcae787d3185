package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
)

// recordsOf returns what a snapshot has.
func recordsOf(t *testing.T, img []byte) (rs records) {
	t.Helper()
	for b := img[len(snapshotMagic)+1:]; ; {
		n := binary.BigEndian.Uint32(b)
		if n == 0 {
			return rs
		}
		for d := (wire.Decoder{B: b[8 : 8+n]}); len(d.B) > 0; {
			k, v := d.Uint(), d.Uint()
			if d.Bad {
				t.Fatal("the image cannot be read")
			}
			rs = append(rs, [2][]byte{d.B[:k:k], d.B[k : k+v : k+v]})
			d.B = d.B[k+v:]
		}
		b = b[8+n:]
	}
}

// full returns a small store with records in every table.
func full(t *testing.T, digest bool) *rig {
	t.Helper()
	r := openWith(t, Options{FS: vfs.NewMem(), Digest: digest})
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	r.ok(put("a", "1"), &LeaseGrant{ID: 3, TTL: 9}, &Put{Key: []byte("b"), Value: []byte("2"), Lease: 3},
		put("a", "3"),
		txn(put("c", "4"), del("a")), put("a", "5"), &Compact{Revision: 5},
		put("c", "6"), del("c"),
		change(auth.AddUser, "u", ""), change(auth.AddRole, "", "r"), allow("r", "a", "", true, true),
		&SetAlarm{Alarm: Alarm{Member: 7, Kind: NoSpace}, Raise: true})
	at := r.State().Index
	group := EncodeMembers(process.Group{Voters: []process.ID{1, 2}},
		MemberChange{Upsert: &Member{Replica: 2, ID: 77, Name: "two"}})
	r.feed([]process.Entry{
		{Index: at + 1, Epoch: 2, Req: process.Request{Kind: process.Session}},
		{Index: at + 2, Epoch: 2, Req: process.Request{Client: at + 1, Seq: 2, Cmd: Encode(&LeasePromote{})}},
		{Index: at + 3, Epoch: 2, Req: process.Request{Kind: process.Members, Cmd: group}},
	})
	return r
}

// sweptRecord returns what the store will know of the sweeper's work when it is opened again.
func (r *rig) sweptRecord() []byte {
	r.t.Helper()
	b, err := value(r.pub.Load().engine.DB(), keySwept)
	if err != nil {
		r.t.Fatal(err)
	}
	return b
}

// TestDigestCoversSnapshot: no change of a snapshot is taken in with the digest of the original, unless it changes
// nothing in the store.
func TestDigestCoversSnapshot(t *testing.T) {
	from := full(t, true)
	from.sweep()
	want, img, swept := from.digest(), from.image(), from.sweptRecord()
	good := recordsOf(t, img)
	to := openWith(t, Options{FS: vfs.NewMem(), Digest: true})
	defer func() {
		if err := to.Close(); err != nil {
			t.Error(err)
		}
	}()
	taken := 0
	try := func(name string, rs records) {
		t.Helper()
		slices.SortStableFunc(rs, func(a, b [2][]byte) int { return bytes.Compare(a[0], b[0]) })
		state, err := to.Stage(bytes.NewReader(forge(rs)))
		if err != nil {
			if !errors.Is(err, ErrSnapshot) && !errors.Is(err, ErrFormat) {
				t.Errorf("%s: %v", name, err)
			}
			return
		}
		if !bytes.Equal(state.Digest, want) {
			return
		}
		taken++
		if err := to.Load(); err != nil {
			t.Fatal(err)
		}
		if got := to.image(); !bytes.Equal(got, img) || !bytes.Equal(to.sweptRecord(), swept) {
			t.Errorf("%s: another state has the same digest", name)
		}
	}
	if try("nothing changed", slices.Clone(good)); taken != 1 {
		t.Fatal("the image itself is not taken in with its digest")
	}
	tables := map[byte]bool{}
	for i, r := range good {
		name := fmt.Sprintf("record %x", r[0])
		tables[r[0][0]] = true
		try(name+" dropped", slices.Delete(slices.Clone(good), i, i+1))
		for part := range 2 {
			for at := range len(r[part]) + 1 {
				changed := bytes.Clone(r[part])
				if at == len(changed) {
					changed = append(changed, 1)
				} else {
					changed[at] ^= 1 << (at % 8)
				}
				other := r
				other[part] = changed
				rs := slices.Clone(good)
				rs[i] = other
				try(fmt.Sprintf("%s with byte %d of part %d changed", name, at, part), rs)
				if part == 0 {
					try(fmt.Sprintf("%s and one with byte %d changed", name, at), append(slices.Clone(good), other))
				}
			}
		}
	}
	if len(tables) != 9 {
		t.Errorf("the image has records of %d tables only", len(tables))
	}
	old := appendData(nil, &KeyValue{Create: 2, Mod: 2, Version: 1, Value: []byte("lie")})
	for name, more := range map[string]records{
		"a version that a compaction gave up":   {{appendDataKey(nil, []byte("a"), 2, false), old}},
		"a tombstone that a compaction gave up": {{appendDataKey(nil, []byte("x"), 5, true), nil}},
		"an event that has the sweeper remove a key": {
			{eventKey(4), appendLogEvent(nil, &logEvent{key: []byte("b"), ended: 3})}},
		"a key that the sweeper removes again": {{appendDataKey(nil, []byte("x"), 2, false), old},
			{eventKey(4), appendLogEvent(nil, &logEvent{key: []byte("x"), ended: 2})}},
		"hashes": {{keyRecords, make([]byte, 2056)}, {keyRemoved, make([]byte, 2056)}},
	} {
		taken = 0
		if try(name, append(slices.Clone(good), more...)); taken != 0 {
			t.Errorf("%s is taken in", name)
		}
	}
}
