package dynamo

import "testing"

func TestScanned(t *testing.T) {
	b := Bucket{Content: Any, Copies: 3}
	cursor := func(other Bucket, leaf uint64) uint64 { return uint64(other.place(Partitions/2))*leaves + leaf }
	for at, want := range map[uint64]float64{
		0:                               1,
		cursor(b, leaves/4):             0.5 + 0.25/Partitions,
		cursor(Bucket{Copies: 2}, 9):    0.5,
		cursor(Bucket{Placement: 1}, 9): 0.5 + 1.0/Partitions,
	} {
		if got := b.Scanned(at); got != want {
			t.Errorf("%#x: %v, want %v", at, got, want)
		}
	}
}
