package cluster

import (
	"testing"

	"althing/process"
	"althing/server/kv"
)

// putBoth is a transaction on the middle range, which is its primary, and the last one.
func putBoth(value string) *kv.Txn {
	return &kv.Txn{Then: []kv.Op{&kv.Put{Key: []byte("k"), Value: []byte(value)},
		&kv.Put{Key: []byte("z"), Value: []byte(value)}}}
}

func (w *world) hasPrepared(at process.ID, group uint32) bool {
	return len(w.members[at-1].replicas[group].store.RangeState().Prepared) > 0
}

// A restarted gateway leaves prepares behind that wait for the same key. They must not each take the lock in turn, and
// hold it until they are found abandoned.
func TestAbandonedPreparesFormNoConvoy(t *testing.T) {
	w := sixMembers(t)
	w.noRelay, w.cut[[2]process.ID{3, 2}] = true, true // The gateway hears no vote, so no transaction ends.
	for range 30 {
		w.begin(2, putBoth("abandoned"))
	}
	if !w.until(w.electionTimeout(), func() bool { return w.hasPrepared(3, middleRange) }) {
		t.Fatal("no transaction is prepared")
	}
	w.pass(w.electionTimeout() / 10)
	for range 30 { // These queue behind the first, which wait for the lock by now.
		w.begin(2, putBoth("abandoned"))
	}
	w.pass(w.electionTimeout() / 10)
	w.members[1].crash()
	clear(w.cut)
	w.members[1].start()
	w.pass(w.members[0].node.Timeout + 3*w.electionTimeout())
	r := w.begin(1, putBoth("new"))
	if !w.until(w.electionTimeout(), func() bool { return r.Reply != nil }) {
		t.Errorf("a later transaction is still blocked: %v", r.Err)
	}
}

// A gateway that missed a vote sends its prepare again. That must not wait for the writes that wait for its own lock.
func TestRepeatedPrepareOvertakesItsWaiters(t *testing.T) {
	w, toGateway := sixMembers(t), [2]process.ID{3, 2}
	w.await(2, putBoth("old"))
	w.noRelay = true
	txn := w.begin(2, putBoth("transaction"))
	w.cut[toGateway] = true
	if !w.until(w.electionTimeout(), func() bool { return w.hasPrepared(3, middleRange) }) {
		t.Fatal("the transaction is not prepared")
	}
	w.pass(w.electionTimeout() / 10)
	delete(w.cut, toGateway)
	if r := w.await(1, &kv.Put{Key: []byte("k"), Value: []byte("put")}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.until(10*w.electionTimeout(), func() bool { return txn.Reply != nil || txn.Err != nil })
	if got := valueOf(w.await(1, &kv.Range{Key: []byte("k")})); got != "put" || txn.Err != nil {
		t.Errorf("k is %q, so the transaction lost its lock and ran again: %v", got, txn.Err)
	}
}
