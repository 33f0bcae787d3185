package world

import "testing"

func TestDamageRoundTrips(t *testing.T) {
	for _, d := range []Damage{{First: 3, Count: 1}, {Count: 9, Summary: true}, {State: true}} {
		if got, err := ParseDamage(d.String()); err != nil || got != d {
			t.Errorf("%v came back as %v, %v", d, got, err)
		}
	}
	for _, bad := range []string{"records", "records=2", "records=3..2", "records=-1..2", "1..2", "store"} {
		if d, err := ParseDamage(bad); err == nil {
			t.Errorf("%q was read as %v", bad, d)
		}
	}
}

func TestOnlyARepairerIsDamaged(t *testing.T) {
	b := newBench(t)
	b.must(b.Crash(1, 0))
	b.cannot(errNoRepair, b.Damage(1, Damage{State: true}))
}
