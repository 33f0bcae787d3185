package pnyx

import (
	"reflect"
	"testing"

	"althing/internal/wire"
	"althing/process"
)

func TestChunks(t *testing.T) {
	items := []Item{{"b", make([]byte, chunkBytes), 2}, {"c", nil, 1}, {"a\xff", []byte("v"), 7}}
	var reader ChunkReader
	var got []Item
	var last []byte
	if err := Chunks(items, func(chunk []byte) error {
		more, err := reader.Read(chunk)
		got, last = append(got, more...), chunk
		return err
	}); err != nil || !reflect.DeepEqual(got, items) {
		t.Fatalf("%d of %d items, %v", len(got), len(items), err)
	}
	if _, err := reader.Read(last); err == nil {
		t.Error("a key is accepted twice")
	}
	if _, err := new(ChunkReader).Read(last[:len(last)-1]); err == nil {
		t.Error("a truncated chunk is accepted")
	}
}

// TestFrontier: a replica that was down has not reached the others until it has caught up.
func TestFrontier(t *testing.T) {
	c := newCluster(t, 4, process.Config{})
	c.down[4] = true
	c.submit(1, "put k v")
	c.tick(2)
	frontier := c.replicas[1].Frontier()
	if !c.replicas[2].Reached(frontier) || c.replicas[4].Reached(frontier) {
		t.Error("only the replicas that were up have the transaction")
	}
	c.down[4] = false
	if c.tick(4 * patience); !c.replicas[4].Reached(frontier) {
		t.Error("the replica does not catch up")
	}
}

// TestPaddedFrontier: a Byzantine member must not make a replica read more lines than the group has.
func TestPaddedFrontier(t *testing.T) {
	r := newCluster(t, 4, process.Config{}).replicas[1]
	for lines, want := range map[int]bool{4: true, 5: false} {
		if got := r.Reached(append(wire.AppendUints(nil, uint64(lines)), make([]byte, 3*lines)...)); got != want {
			t.Errorf("with %d lines: %t", lines, got)
		}
	}
}
