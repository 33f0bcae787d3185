package reputation

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"althing/internal/wire"
)

// Assign draws n different operators for a job. In each draw, the chance of an operator is its share of
// the weight that is left; weight 0 is never drawn.
//
// The job's name and the weights must be fixed before anybody knows the seed, or their author can try
// variants until its friends are drawn. A later round of a beacon is such a seed.
func Assign(seed [32]byte, job string, weights map[string]uint64, n int) ([]string, error) {
	left := slices.DeleteFunc(slices.Sorted(maps.Keys(weights)), func(name string) bool { return weights[name] == 0 })
	if n < 0 || n > len(left) {
		return nil, fmt.Errorf("reputation: cannot draw %d of %d operators with a weight", n, len(left))
	}
	var total uint64
	for _, name := range left {
		if total += weights[name]; total < weights[name] {
			return nil, errors.New("reputation: the sum of the weights does not fit 64 bits")
		}
	}
	drawn := make([]string, 0, n)
	for draw := range uint64(n) {
		i := 0
		for t := ticket(seed, job, draw, total); t >= weights[left[i]]; i++ {
			t -= weights[left[i]]
		}
		drawn, total = append(drawn, left[i]), total-weights[left[i]]
		left = slices.Delete(left, i, i+1)
	}
	return drawn, nil
}

// ticket returns a number below total. It reduces all 256 bits of a hash, so its bias is below 2⁻¹⁹².
func ticket(seed [32]byte, job string, draw, total uint64) uint64 {
	b := append(wire.AppendString(nil, "althing/assign/1"), seed[:]...)
	sum := sha256.Sum256(wire.AppendUints(wire.AppendString(b, job), draw))
	t := new(big.Int).SetBytes(sum[:])
	return t.Mod(t, new(big.Int).SetUint64(total)).Uint64()
}
