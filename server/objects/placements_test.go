package objects

import (
	"testing"

	"althing/protocol/dynamo"
)

func TestPlacementNumbersAreNotReused(t *testing.T) {
	const first, second, overwritten ZoneCopies = "eu=3", "eu=3,us=2", "us=1"
	known := []dynamo.Placement{first.Placement(1), second.Placement(4), overwritten.Placement(1)}
	for z, want := range map[ZoneCopies]int{first: 1, second: 4, overwritten: 5, "eu=2": 5} {
		if p, isNew := numberPlacement(z, known); p.Number != want || isNew != (want == 5) {
			t.Errorf("%s has number %d, new: %t", z, p.Number, isNew)
		}
	}
}

func TestStrictLocalQuorums(t *testing.T) {
	zoned := Properties{Bucket: dynamo.Bucket{Copies: 6, Placement: 1}, ZoneCopies: "eu=3,us=3"}
	for r, want := range map[string]string{"": LocalQuorum, LocalQuorum: LocalQuorum, "quorum": "quorum", "one": ""} {
		if zoned.R = r; zoned.Strict().PR != want || zoned.Strict().PW != LocalQuorum {
			t.Errorf("r=%s: %+v", r, zoned.Strict())
		}
	}
}
