package twap_test

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"althing/oracle/twap"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A price is 100 for 30 minutes, 101 for 20, and is then held at 150 for 10.
func Example() {
	prices, _ := twap.NewSeries(100, 60)
	ticks, _ := twap.NewSeries(100, 60)
	for _, o := range []struct {
		minute uint64
		cents  int64
	}{{0, 100_00}, {30, 101_00}, {50, 150_00}} {
		tick, _ := twap.Tick(big.NewRat(o.cents, 100))
		prices.Observe(o.minute, o.cents)
		ticks.Observe(o.minute, tick)
	}
	cents, _ := prices.Mean(0, 60)
	tick, _ := ticks.Mean(0, 60)
	geometric, _ := twap.Price(tick)
	fmt.Println(cents, tick, geometric.FloatString(4))
	// Output: 10866 46762 107.3362
}

// TestMean compares each window with a sum over its single moments.
func TestMean(t *testing.T) {
	const capacity, maxAge, end = 6, 4, 40
	r := rand.New(rand.NewPCG(1, 1))
	for range 50 {
		s := must(twap.NewSeries(capacity, maxAge))
		var times []uint64
		valid := map[uint64]int64{}
		for now := uint64(2); now < end; now += 1 + r.Uint64N(5) {
			value := r.Int64N(200) - 100
			if err := errors.Join(s.Observe(now, 1e9), s.Observe(now, value)); err != nil {
				t.Fatal(err)
			}
			times = append(times, now)
			for age := range uint64(maxAge) {
				valid[now+age] = value
			}
		}
		for from := range uint64(end) {
			sum, covered := int64(0), from >= times[len(times)-capacity]
			for to := from + 1; to < end+2*maxAge; to++ {
				v, ok := valid[to-1]
				sum, covered = sum+v, covered && ok
				got, err := s.Mean(from, to)
				want := int64(math.Floor(float64(sum) / float64(to-from)))
				if covered != (err == nil) || covered && got != want {
					t.Fatalf("from %d to %d: %d, %v; want %d, covered: %v", from, to, got, err, want, covered)
				}
			}
		}
	}
}

func TestExtremes(t *testing.T) {
	for _, v := range []int64{math.MinInt64, math.MaxInt64} {
		s := must(twap.NewSeries(1, math.MaxUint64))
		if s.Observe(1, v) != nil || must(s.Mean(1, math.MaxUint64)) != v {
			t.Errorf("the mean of %d is another number", v)
		}
		if _, err := s.Mean(5, 5); !errors.Is(err, twap.ErrWindow) || !errors.Is(s.Observe(0, 1), twap.ErrOrder) {
			t.Error("an empty window or an old observation is accepted")
		}
	}
	for _, tick := range []int64{-twap.MaxTick + 1, -46054, -1, 0, 1, 50108, twap.MaxTick} {
		p := must(twap.Price(tick))
		if must(twap.Tick(p)) != tick || must(twap.Tick(p.Mul(p, big.NewRat(1e15-1, 1e15)))) != tick-1 {
			t.Errorf("tick %d does not begin at its price", tick)
		}
	}
	for _, p := range []float64{-1, 0, 1e-39, 1e39} {
		if tick, err := twap.Tick(new(big.Rat).SetFloat64(p)); err == nil {
			t.Errorf("%g has tick %d", p, tick)
		}
	}
}

// TestSell begins with a known answer of the formula of Uniswap v2: 1 ETH into 100 ETH and 200,000 USDC.
func TestSell(t *testing.T) {
	ether := big.NewInt(1e18)
	p := must(twap.NewPool(5, new(big.Int).Mul(ether, big.NewInt(100)), big.NewInt(200_000e6), 3000))
	if out := must(p.Sell(5, twap.Base, ether)); out.Int64() != 1974316068 {
		t.Errorf("got %v", out)
	}
	if _, err := p.Sell(4, twap.Base, ether); !errors.Is(err, twap.ErrOrder) {
		t.Errorf("a trade in the past: %v", err)
	}
	full := new(big.Int).Lsh(big.NewInt(1), 112)
	for _, amount := range []*big.Int{big.NewInt(0), big.NewInt(-1), full.Sub(full, ether)} {
		if _, err := p.Sell(5, twap.Base, amount); !errors.Is(err, twap.ErrAmount) {
			t.Errorf("%v: %v", amount, err)
		}
	}
	r := rand.New(rand.NewPCG(2, 2))
	p = must(twap.NewPool(0, big.NewInt(1000), big.NewInt(1000), 0))
	product := func() *big.Int { return new(big.Int).Mul(p.Reserve(twap.Base), p.Reserve(twap.Quote)) }
	for now := range uint64(500) {
		before := product()
		must(p.Sell(now, twap.Asset(r.IntN(2)), big.NewInt(1+r.Int64N(1<<r.IntN(20)))))
		if product().Cmp(before) < 0 {
			t.Fatalf("the product fell from %v to %v", before, product())
		}
	}
}

// TestOnlyAHeldPriceCounts makes the price four times as high, for no time and for half of the window.
func TestOnlyAHeldPriceCounts(t *testing.T) {
	for held, want := range map[uint64]string{0: "1.000 1.000", 50: "2.500 2.000"} {
		p := must(twap.NewPool(0, big.NewInt(1e12), big.NewInt(1e12), 0))
		from := must(p.Read(10))
		must(p.Sell(30+held, twap.Base, must(p.Sell(30, twap.Quote, big.NewInt(1e12)))))
		a, g, err := twap.Average(from, must(p.Read(110)))
		if err != nil || a.FloatString(3)+" "+g.FloatString(3) != want {
			t.Errorf("held for %d: %v, %v, %v; want %s", held, a, g, err, want)
		}
	}
}
