package telemetry

import (
	"testing"
	"time"

	"althing/process"
)

// TestPast measures ten writes in the time of a point, and then none.
func TestPast(t *testing.T) {
	m := NewMetrics("", "1", nil)
	start := time.Unix(1_800_000_000, 0)
	m.Past.Add(start)
	for range 10 {
		m.Done(Write, 3*time.Millisecond, nil)
	}
	m.Synced(2*time.Millisecond, 1)
	m.Past.Add(start.Add(PointEvery))
	m.Past.Add(start.Add(2 * PointEvery))
	points, _, _ := m.Past.Recall()
	if len(points) != 3 {
		t.Fatalf("there are %d points, want 3", len(points))
	}
	busy, idle := points[1], points[2]
	if w := busy.Write; w.PerSecond != 1 || w.Mean < 2.99 || w.Mean > 3.01 || w.Slow != 5 {
		t.Errorf("ten writes of 3 ms are %+v", w)
	}
	if busy.Flush.Mean == 0 || busy.Read != (Rate{}) || idle.Write != (Rate{}) {
		t.Errorf("points %+v and %+v", busy, idle)
	}
	for i := range 2 * maxPoints {
		m.Past.Add(start.Add(time.Duration(i) * PointEvery))
		m.Past.Note("leader", "n1 leads in term %d", i)
	}
	points, notes, _ := m.Past.Recall()
	if len(points) != maxPoints || len(notes) != maxNotes {
		t.Errorf("%d points and %d notes are kept, want %d and %d", len(points), len(notes), maxPoints, maxNotes)
	}
}

// TestNotes has a recorder note who leads, and who is lost and back.
func TestNotes(t *testing.T) {
	m := NewMetrics("", "1", nil)
	r := NewRecorder(1, NewJournal("n1"), m, func() time.Duration { return 0 })
	r.Name(1, "n1")
	r.Name(2, "n2")
	r.Status(1, process.Status{}, process.Status{Epoch: 2, Electing: true})
	r.Status(1, process.Status{Epoch: 2, Electing: true}, process.Status{Epoch: 2, Leader: 1})
	r.Peer(2, true)
	r.Peer(2, false)
	r.Peer(2, true)
	_, notes, _ := m.Past.Recall()
	want := []string{"n1 stands for election in term 2", "n1 leads in term 2", "n1 lost the connection to n2",
		"n1 is connected to n2 again"}
	if len(notes) != len(want) {
		t.Fatalf("notes %+v, want %q", notes, want)
	}
	for i, n := range notes {
		if n.Text != want[i] || n.Time.IsZero() {
			t.Errorf("note %d is %+v, want %q", i, n, want[i])
		}
	}
}
