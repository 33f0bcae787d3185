package node

import (
	"slices"
	"testing"
	"time"
)

func TestAdmission(t *testing.T) {
	var a admission
	ended := map[uint64]bool{}
	want := func(now time.Duration, seqs ...uint64) {
		t.Helper()
		if got := a.admit(now, func(seq uint64) bool { return !ended[seq] }); !slices.Equal(got, seqs) {
			t.Fatalf("%v start, want %v", got, seqs)
		}
	}
	for seq := range uint64(4) {
		a.add(10+seq, "huge", 3*admittedBytes, 0)
		a.add(20+seq, "medium", admittedBytes/2, 0)
	}
	want(0, 10)
	if ended[10] = true; a.due(time.Hour) != 0 {
		t.Error("a request could start, and the loop would sleep")
	}
	want(0, 20, 21) // It is the turn of the other key.
	want(0, 11)
	want(0)
	if got := a.due(time.Hour); got != admissionTimeout {
		t.Errorf("the loop wakes at %v", got)
	}
	ended[20], ended[22] = true, true // The second is abandoned before its start.
	want(0, 23)
	want(admissionTimeout, 12) // A request that waits for a member holds back no other for long.
	a.small++
	ended[12] = true
	want(admissionTimeout + 10) // Other keys are in use, so they get their share.
	want(admissionTimeout+10+restFactor*10, 13)
	for seq := range uint64(30) {
		ended[seq] = true
	}
	if want(time.Second); len(a.lanes)+len(a.order)+a.queued > 0 || a.due(time.Hour) != time.Hour {
		t.Errorf("all requests have ended, and %+v is left", a)
	}
}

func TestLanesAreBounded(t *testing.T) {
	var a admission
	for seq := range uint64(maxQueued) {
		if !a.add(1+seq, "huge", admittedBytes, time.Duration(seq)) {
			t.Fatalf("request %d is refused", seq)
		}
	}
	if a.add(maxQueued+1, "other", admittedBytes, maxQueued) {
		t.Error("the lanes take more than their limit")
	}
	if late := a.shed(maxQueueTime + 1); !slices.Equal(late, []uint64{1, 2}) {
		t.Errorf("%v are shed", late)
	}
	if !a.add(maxQueued+2, "other", admittedBytes, maxQueueTime) {
		t.Error("shedding has made no room")
	}
}
