package node

import (
	"slices"
	"testing"

	"althing/process"
)

// Only the last version of a large record is written, but a scan or a sync gets the versions that precede it.
func TestLargeWritesAreCoalesced(t *testing.T) {
	var q taskQueue
	write := func(key string, bytes int) bool {
		return q.push(ioTask{change: Change{Records: []process.Record{{Key: key, Value: make([]byte, bytes)}}}})
	}
	const large = coalescedRecordBytes
	hot := []bool{write("a", large), write("b", large), write("a", large+1), write("small", 1), write("small", 2)}
	if !slices.Equal(hot, []bool{false, false, true, false, false}) || !q.mayWait() {
		t.Errorf("hot are %v, and mayWait is %v", hot, q.mayWait())
	}
	if q.push(ioTask{sync: true}); q.mayWait() {
		t.Error("a sync is delayed")
	}
	write("a", large+2)
	write("a", 0)
	write("a", large+3)
	var sizes []int
	for _, task := range q.take(nil) {
		for _, r := range task.change.Records {
			sizes = append(sizes, len(r.Value))
		}
	}
	if want := []int{large, large + 1, 1, 2, 0, large + 3}; !slices.Equal(sizes, want) {
		t.Errorf("records of %v bytes are written, want %v", sizes, want)
	}
	if write("a", maxCoalescedBytes); q.mayWait() || len(q.tasks) != 1 {
		t.Errorf("%d tasks of %d bytes are delayed", len(q.tasks), q.bytes)
	}
}
