package aggregate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func Example() {
	cents := []int64{10050, 10020, 99999, 10080, 9990}
	fmt.Println(Median(cents))
	fmt.Println(TrimmedMean(cents, 20*Percent))
	fmt.Println(Outliers(cents, 3*Whole))
	// Output:
	// 10050 true
	// 10050 true
	// [false false true false false]
}

func TestKnownAnswers(t *testing.T) {
	const top, bottom = math.MaxInt64, math.MinInt64
	for i, c := range [][2]string{
		{fmt.Sprint(Median([]int64{})), "0 false"},
		{fmt.Sprint(Median([]int64{4, 1, 3, 2})), "3 true"},
		{fmt.Sprint(WeightedMedian([]Weighted{{1, 5}, {2, 5}})), "2 true"},
		{fmt.Sprint(WeightedMedian([]Weighted{{3, 2}, {1, 6}, {2, 3}})), "1 true"},
		{fmt.Sprint(WeightedMedian([]Weighted{{1, 1}, {2, 0}, {3, 1}})), "3 true"},
		{fmt.Sprint(WeightedMedian([]Weighted{{1, math.MaxUint64}, {2, 1}, {3, math.MaxUint64}})), "2 true"},
		{fmt.Sprint(WeightedMedian([]Weighted{{1, 0}})), "0 false"},
		{fmt.Sprint(TrimmedMean([]int64{top, top, top}, 0)), fmt.Sprint(top, true)},
		{fmt.Sprint(TrimmedMean([]int64{-1, -2}, 49*Percent)), "-2 true"},
		{fmt.Sprint(TrimmedMean([]int64{1, 2}, 50*Percent)), "0 false"},
		{fmt.Sprint(Majority([]int{7, 8, 7}, 3)), "7 true"},
		{fmt.Sprint(Majority([]int{7, 7}, 4)), "0 false"},
		{fmt.Sprint(Outliers([]int64{5, 5, 5, 900}, Whole)), "[false false false false]"},
		{fmt.Sprint(Outliers([]int64{-14826, -1, 0, 10000, 14827}, Whole)), "[false false false false true]"},
		{fmt.Sprint(Outliers([]int64{bottom, 0, top}, 3*Whole)), "[false false false]"},
		{fmt.Sprint(Deviates(101, 100, Percent), Deviates(-1009, -1000, Percent)), "true false"},
		{fmt.Sprint(Deviates(1, 0, Whole), Deviates(5, 5, 0), Deviates(top, bottom, Whole)), "true false true"},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: %s, expected %s", i, c[0], c[1])
		}
	}
}

// TestLiarsStayOutside checks the table in the package comment.
func TestLiarsStayOutside(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 5000 {
		values := make([]int64, 1+r.IntN(12))
		liars := r.IntN((len(values) + 1) / 2)
		var weighted []Weighted
		for i := range values {
			if values[i] = r.Int64N(100); i < liars {
				values[i] = int64(r.Uint64())
			}
			weighted = append(weighted, Weighted{values[i], 7})
		}
		before, honest := slices.Clone(values), values[liars:]
		median, _ := Median(values)
		byWeight, _ := WeightedMedian(weighted)
		mean, _ := TrimmedMean(values, Whole*Share(liars)/Share(len(values))+1)
		if min(median, mean) < slices.Min(honest) || max(median, mean) > slices.Max(honest) || byWeight != median ||
			!slices.Equal(values, before) {
			t.Fatalf("%v with %d liars: median %d, by weight %d, mean %d", before, liars, median, byWeight, mean)
		}
	}
}
