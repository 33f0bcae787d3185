package node

import (
	"reflect"
	"testing"

	"althing/process"
)

// FuzzFrames: what another member sends is read without trust, and what is
// read as sound is what was written.
func FuzzFrames(f *testing.F) {
	reqs := requests{
		{Kind: process.Command, Client: 7, Seq: 9, Cmd: []byte("abc")}, {Kind: process.Transfer, Cmd: []byte{2}},
	}
	b, _ := reqs.AppendBinary(nil)
	f.Add(b)
	b, _ = (&forwardReply{why: process.Busy, leader: 3, reqs: reqs}).AppendBinary(nil)
	f.Add(b)
	b, _ = (&readIndexReply{index: 5, ids: []uint64{1, 1 << 40}}).AppendBinary(nil)
	f.Add(b)
	h := &snapshotHeader{state: process.State{Index: 4, Group: process.Group{Voters: []process.ID{1}}}}
	b, _ = h.AppendBinary(nil)
	f.Add(b)
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		if rs, err := decodeForward(b); err == nil {
			one, _ := rs.AppendBinary(nil)
			if again, err := decodeForward(one); err != nil || !reflect.DeepEqual(rs, again) {
				t.Fatalf("%+v became %+v, %v", rs, again, err)
			}
		}
		if a, err := decodeForwardReply(b); err == nil {
			one, _ := a.AppendBinary(nil)
			again, err := decodeForwardReply(one)
			if err != nil || again.why != a.why || len(again.reqs) != len(a.reqs) {
				t.Fatalf("%+v became %+v, %v", a, again, err)
			}
		}
		if s, err := decodeReadIndexReply(b); err == nil {
			one, _ := s.AppendBinary(nil)
			if again, err := decodeReadIndexReply(one); err != nil || !reflect.DeepEqual(s, again) {
				t.Fatalf("%+v became %+v, %v", s, again, err)
			}
		}
		if h, err := decodeSnapshotHeader(b); err == nil {
			one, _ := h.AppendBinary(nil)
			if again, err := decodeSnapshotHeader(one); err != nil || again.state.Index != h.state.Index {
				t.Fatalf("%+v became %+v, %v", h, again, err)
			}
		}
	})
}
