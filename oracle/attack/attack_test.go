package attack_test

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"althing/oracle/attack"
	"althing/oracle/twap"
)

func Example() {
	push, _ := attack.Pool{Reserve: 10e6, Fee: 0.003}.Push(2)
	fmt.Printf("to double the price takes %.2f million, and costs %.1f thousand\n",
		push.Capital/1e6, push.RoundTrip/1e3)
	// Output: to double the price takes 4.15 million, and costs 17.6 thousand
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func near(t *testing.T, what string, got, want, share float64) {
	t.Helper()
	if !(math.Abs(got-want) <= share*math.Abs(want)) {
		t.Errorf("%s: %g, want %g", what, got, want)
	}
}

// TestCheapest compares with a search of all subsets.
func TestCheapest(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		members := make([]attack.Member, 1+r.IntN(9))
		for i := range members {
			members[i] = attack.Member{Cost: float64(r.IntN(20)), Weight: r.Uint64N(9)}
		}
		cost := func(set int) (sum float64) {
			lead := 0
			for i, m := range members {
				in := set >> i & 1
				sum, lead = sum+float64(in)*m.Cost, lead+(2*in-1)*int(m.Weight)
			}
			if lead < 0 {
				return math.Inf(1)
			}
			return sum
		}
		want, chosen := math.Inf(1), 0
		for set := range 1 << len(members) {
			want = min(want, cost(set))
		}
		got := must(attack.Cheapest(members, attack.Half(members)))
		for _, i := range got.Members {
			chosen |= 1 << i
		}
		if got.Cost != want || cost(chosen) != want {
			t.Fatalf("%v: %+v, want a cost of %v", members, got, want)
		}
	}
}

func TestKnownAnswers(t *testing.T) {
	p := attack.Pool{Reserve: 100, Fee: 0.003}
	for factor, percent := range map[float64]float64{1.1: 0.028, 1.5: 0.110, 2: 0.176, 3: 0.254, 10: 0.41} {
		near(t, "round trip", must(p.Push(factor)).RoundTrip, percent, 0.005)
	}
	// One block of 12 seconds in 30 minutes.
	for factor, spots := range map[float64][2]float64{1.05: {8.5, 1508}, 1.1: {16, 1.62e6}, 1.2: {31, 7.54e11}} {
		for i, spot := range spots {
			a := attack.Average{Blocks: 150, Geometric: i == 1}
			near(t, "spot", must(p.Hold(a, factor, 1)).Factor, spot, 0.002)
			near(t, "average", a.Moved(spot, 1), factor, 1e-4)
		}
	}
	// A small move is cheapest over the whole window, a large one of an arithmetic mean in one block.
	for factor, blocks := range map[float64]int{1.001: 150, 3: 1} {
		if h := must(p.CheapestHold(attack.Average{Blocks: 150}, factor)); h.Blocks != blocks {
			t.Errorf("factor %v: %+v", factor, h)
		}
	}
}

const reserve = 1e15

func newPool() *twap.Pool {
	return must(twap.NewPool(0, big.NewInt(reserve), big.NewInt(reserve), 3000))
}

func number(r *big.Rat) float64 { f, _ := r.Float64(); return f }

// TestPushOnAPool makes the trades, in both directions.
func TestPushOnAPool(t *testing.T) {
	p := attack.Pool{Reserve: reserve, Fee: 0.003}
	sold := map[float64]twap.Asset{0.01: twap.Base, 0.9: twap.Base, 1.01: twap.Quote, 50: twap.Quote}
	for factor, asset := range sold {
		push, pool := must(p.Push(factor)), newPool()
		out := must(pool.Sell(0, asset, big.NewInt(int64(push.Capital))))
		near(t, "price", number(pool.Spot()), factor, 1e-9)
		near(t, "factor", p.Factor(push.Capital), max(factor, 1/factor), 1e-9)
		near(t, "arbitraged", push.Arbitraged, push.Capital-float64(out.Int64()), 1e-9)
		near(t, "round trip", push.RoundTrip, push.Capital-float64(must(pool.Sell(0, 1-asset, out)).Int64()), 1e-9)
	}
}

// TestHoldOnAPool plays the attacker against a trader that takes each profit.
func TestHoldOnAPool(t *testing.T) {
	for _, factor := range []float64{1.002, 1.01, 1.2} {
		pool, lost := newPool(), 0.0
		trade := func(block uint64, asset twap.Asset, price float64) float64 {
			side := attack.Pool{Reserve: float64(pool.Reserve(asset).Int64()), Fee: 0.003}
			in := 1 + int64(must(side.Push(price/number(pool.Spot()))).Capital)
			return float64(in - must(pool.Sell(block, asset, big.NewInt(in))).Int64())
		}
		h := must(attack.Pool{Reserve: reserve, Fee: 0.003}.Hold(attack.Average{Blocks: 20}, factor, 20))
		from := must(pool.Read(0))
		for block := range uint64(20) {
			if number(pool.Spot()) > 1/0.997 {
				trade(block, twap.Base, 1/0.997)
			}
			lost += trade(block, twap.Quote, h.Factor)
		}
		mean, _, _ := twap.Average(from, must(pool.Read(20)))
		near(t, "average", number(mean), factor, 1e-9)
		near(t, "cost", h.Cost, lost, 0.01) // the fees make the pool grow a little
	}
}

// TestBribe computes a voter's payoffs: at the tipping point, both choices pay the same.
func TestBribe(t *testing.T) {
	b := must(attack.Vote{Voters: 100, Reward: 10, Penalty: 30, Appeal: 0.25}.Bribe())
	if b != (attack.Bribe{Majority: 51, Dominant: 40, Escrow: 2040, Expected: 510}) || b.Tipping(100) != 0 {
		t.Errorf("%+v", b)
	}
	for _, promise := range []float64{0, 5, 39, 40} {
		p := b.Tipping(promise)
		near(t, "payoff of the lie", p*10+(1-p)*(promise-30), (1-p)*10-p*30, 1e-9)
	}
}

func failure[T any](_ T, err error) error { return err }

func TestRefusals(t *testing.T) {
	var hard []attack.Member // no subset is better than another
	for i := range 30 {
		hard = append(hard, attack.Member{Cost: math.Ldexp(1, i), Weight: 1 << i})
	}
	p, a := attack.Pool{Reserve: 1}, attack.Average{Blocks: 150}
	for i, err := range []error{
		failure(attack.Cheapest(hard, attack.Half(hard))), failure(attack.Cheapest(hard[:2], 4)),
		failure(attack.Cheapest([]attack.Member{{Cost: math.NaN(), Weight: 1}}, 1)),
		failure(attack.Pool{}.Push(2)), failure(attack.Pool{Reserve: 1, Fee: 1}.Push(2)), failure(p.Push(math.NaN())),
		failure(p.Hold(a, 2, 0)), failure(p.Hold(a, 2, 151)), failure(p.CheapestHold(a, -1)),
		failure(attack.Vote{}.Bribe()), failure(attack.Vote{Voters: 1, Reward: -1}.Bribe()),
	} {
		if err == nil {
			t.Errorf("case %d has an answer", i)
		}
	}
	if _, err := p.Hold(a, 0.95, 1); !errors.Is(err, attack.ErrUnreachable) {
		t.Errorf("one block of 150 lowers an arithmetic mean by 5%%: %v", err)
	}
}
