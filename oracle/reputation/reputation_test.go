package reputation

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func Example() {
	rules := DefaultRules()
	var good Score
	for round := range uint64(100) {
		good = rules.Record(good, round, Right)
	}
	weights := map[string]uint64{
		"good": rules.Weight(good, 100),
		"liar": rules.Weight(rules.Record(good, 100, Wrong), 100),
		"new":  rules.Weight(Score{}, 100),
	}
	fmt.Println(weights)
	fmt.Println(Assign([32]byte{1}, "job 1", weights, 2)) // in practice, the seed comes from a beacon
	// Output:
	// map[good:846122 liar:448061 new:50000]
	// [good liar] <nil>
}

// TestScores checks, under random rules, that weights keep their bounds and a worse outcome never pays.
func TestScores(t *testing.T) {
	d := rand.New(rand.NewPCG(1, 1))
	share := func() uint64 { return One >> d.IntN(22) }
	valid := 0
	for range 1000 {
		r := Rules{share(), share(), share(), share(), share(), share()}
		if r.Validate() != nil {
			continue
		}
		valid++
		var s Score
		for round := uint64(0); round < 200; round += d.Uint64N(4) {
			after := func(o Outcome) uint64 { return r.Weight(r.Record(s, round, o), round) }
			ws := []uint64{One, after(Right), r.Weight(s, round), after(Late), after(Missed), after(Wrong),
				r.Weight(Score{}, round), 1}
			for i := range ws[1:] {
				if ws[i] < ws[i+1] {
					t.Fatalf("%+v, %+v: the weights %v do not descend", r, s, ws)
				}
			}
			s = r.Record(s, round, Outcome(max(1, d.IntN(16)-11)))
		}
	}
	if valid < 100 || DefaultRules().Validate() != nil || (Rules{Gain: One + 1, Floor: 1}).Validate() == nil {
		t.Errorf("Validate is wrong; it accepted %d random rules", valid)
	}
}

func TestDecay(t *testing.T) {
	s := Score{One, 10}
	for _, idle := range []uint64{0, 1, 693, 5000, math.MaxUint64 - 10} {
		got, want := DefaultRules().decayed(s, 10+idle), One*math.Pow(0.999, float64(idle))
		if math.Abs(float64(got)-want) > 1.1 {
			t.Errorf("after %d rounds: %d, want %f", idle, got, want)
		}
	}
	if got := DefaultRules().Record(s, 3, Wrong); got != (Score{One / 2, 10}) {
		t.Errorf("an outcome of an earlier round: %+v", got)
	}
}

// TestChances compares how often each ordered pair is drawn with its exact chance. At the large scale, a
// remainder of 64 bits would be visibly biased.
func TestChances(t *testing.T) {
	const jobs = 20_000
	for _, scale := range []uint64{1, 1 << 61} {
		weights := map[string]uint64{"0": 0, "1": scale, "2": 2 * scale, "3": 3 * scale}
		counts := map[string]float64{}
		for i := range jobs {
			drawn, err := Assign([32]byte{byte(i)}, fmt.Sprint(i>>8), weights, 2)
			if err != nil {
				t.Fatal(err)
			}
			counts[strings.Join(drawn, "")]++
		}
		for pair, got := range counts {
			a, b := float64(pair[0]-'0'), float64(pair[1]-'0')
			if want := jobs * a / 6 * b / (6 - a); a == b || math.Abs(got-want) > 4*math.Sqrt(want) {
				t.Errorf("scale %d: %s was drawn %v times, want %.0f", scale, pair, got, want)
			}
		}
	}
	for n, weights := range map[int]map[string]uint64{-1: {"a": 1}, 2: {"a": 1, "b": 0}, 1: {"a": 1<<64 - 1, "b": 2}} {
		if drawn, err := Assign([32]byte{}, "", weights, n); err == nil {
			t.Errorf("%d of %v: %v", n, weights, drawn)
		}
	}
}
