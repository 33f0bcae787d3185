package headers

import (
	"errors"
	"strings"
	"testing"
)

// Real headers, by network and height.
const (
	main100800 = "01000000ddf75090bebe04fd00bd5d54945a7e775ff21a012374e284fe5a0200000000007a71100d" +
		"a32b454f15e1863b6dda148c830f92c0e99806c10f69ac6392ea3cb9335a214dcb04041b24da04f8"
	main403200 = "04000000473ed7b7ef2fce828c318fd5e5868344a5356c9e93b6040400000000000000004409cae5" +
		"b7b2f8f18ea55f558c9bfa7c5f4778a1a53172a48fc57e172d0ed3d264c5eb56c3a40618af9bc1c7"
	main840672 = "04e000204be80184cc04d777daad1189724bc32a949e04601ebf0200000000000000000078ce8a11" +
		"95d00b58c530046ec369868aa4cc856bf139ef2636192ced886ed412881c2966db3103172b1d1f06"
	test1 = "0100000043497fd7f826957108f4a30fd9cec3aeba79972084e90ead01ea330900000000bac8b0fa" +
		"927c0ac8234287e33c5f74d38d354820e24756ad709d7038fc5f31f020e7494dffff001d03e4b672"
	test100800 = "020000001939e922692d67e9da0c512082b3caaebaf04fac89499b07f310af000000000022c4fd8d" +
		"d050b04bac685e24a0d0d6d21101ad605bc9effed2a654016e903836b2640c5207d9001cda8a7fb7"
	test322560 = "02000000f38d8b2571e7b2f57406ac7ac058c3386c32ed0b79a0dfef5a01000000000000bd4b8ab1" +
		"04897616274b19f9669df9eb675a67425edb5ceac2aaddba3a8d2a960e42d854d8a2031a1e6ecad4"
	test2520000 = "0000ce2333c8f795a22aaabe4ccf7352cf71359db45d07d9052f40165cf4060000000000fada9696" +
		"2265dc69c6945a6bb37b92ef1cd1d9b9624d4a477f59f3a96d3c37c482841a6530b2031b2733b44b"
	signet100800 = "0000002069581a881c5faec0c63b1d13b71dd80f64abb56d065a780f1f1f984c170000007e6faf4f" +
		"617b976b2bbfdabc695f7a3789d4f6931e8165adc0c03c0f150ed704bc46e0624961011eed316400"
)

// TestOtherNetworks checks real headers as those of each network: they hold only as what they are.
func TestOtherNetworks(t *testing.T) {
	for _, c := range []struct {
		header   string
		height   int
		holdsAs  string // its own network first; then test networks that nothing rules out
		anchored bool
	}{
		{main100800, 100800, "main", false},
		{main403200, 403200, "main", true},
		{main840672, 840672, "main", false},
		{test1, 1, "testnet3", true},
		{test100800, 100800, "testnet3", false},
		{test322560, 322560, "testnet3", false},
		{test2520000, 2520000, "testnet3 signet", false},
		{signet100800, 100800, "signet", false},
	} {
		own := strings.Fields(c.holdsAs)[0]
		for i := range Networks {
			n := &Networks[i]
			r, err := Check(strings.NewReader(c.header), Options{Network: n, Height: c.height})
			switch holds := strings.Contains(c.holdsAs, n.Name); {
			case holds != (err == nil), !holds && !strings.Contains(err.Error(), "--network "+own):
				t.Errorf("block %d of %s as %s: %v", c.height, own, n.Name, err)
			case holds && r.Last().Anchored != c.anchored:
				t.Errorf("block %d of %s: anchored is %v", c.height, own, !c.anchored)
			}
		}
		r, err := Check(strings.NewReader(c.header), Options{Height: c.height})
		if (err == nil) != (own == "main" || c.anchored) || err == nil && r.Network.Name != own {
			t.Errorf("block %d of %s is taken for %s: %v", c.height, own, r.Network.Name, err)
		}
	}
}

// TestOtherHeights checks real headers at heights that they do not have.
func TestOtherHeights(t *testing.T) {
	for header, heights := range map[string][]int{genesisHex: {1, 2016}, test1: {0, 2}, main403200: {403199, 403201},
		main840672: {1, 2, 403200, 900000}} {
		for _, height := range heights {
			if _, err := Check(strings.NewReader(header), Options{Height: height}); err == nil ||
				!strings.Contains(err.Error(), "--height") {
				t.Errorf("%s at %d: %v", header[:24], height, err)
			}
		}
	}
}

// TestForks has chains that keep all other rules, but miss a checkpoint.
func TestForks(t *testing.T) {
	n := easy
	chain, fork := &miner{network: &n}, &miner{network: &n}
	chain.grow(8, 600)
	fork.list = append(fork.list, chain.list[:2]...)
	fork.grow(6, 601)
	n.Checkpoints = []Checkpoint{{Height: 5, Hash: chain.list[5].Hash()}}
	for from, rule := range map[int]string{0: "checkpoint mismatch", 5: "checkpoint mismatch",
		6: "prev-blk-not-found"} {
		o := Options{Network: &n, Height: from}
		if r, err := Check(strings.NewReader(string(binaryOf(chain.list[from:]))), o); err != nil ||
			!r.Last().Anchored {
			t.Errorf("the chain from %d: %v", from, err)
		}
		var v *Violation
		if _, err := Check(strings.NewReader(string(binaryOf(fork.list[from:]))), o); !errors.As(err, &v) ||
			v.Rule != rule {
			t.Errorf("the fork from %d: %v, want %s", from, err, rule)
		}
	}
}
