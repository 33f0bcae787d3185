package vrf_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"testing"

	"althing/oracle/vrf"
)

func Example() {
	key := vrf.NewKey()
	output, proof := key.Prove([]byte("draw 7"))

	verified, err := key.Public().Verify([]byte("draw 7"), proof)
	fmt.Println(verified == output, err)
	_, err = key.Public().Verify([]byte("draw 8"), proof)
	fmt.Println(err)
	// Output:
	// true <nil>
	// vrf: the proof is not valid for this key and input
}

// TestRFC9381 has examples 19 to 21 of the RFC.
func TestRFC9381(t *testing.T) {
	for _, c := range []struct{ key, input, proof, output string }{
		{"9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60", "",
			"7d9c633ffeee27349264cf5c667579fc583b4bda63ab71d001f89c10003ab46f14adf9a3cd8b8412" +
				"d9038531e865c341cafa73589b023d14311c331a9ad15ff2fb37831e00f0acaa6d73bc9997b06501",
			"9d574bf9b8302ec0fc1e21c3ec5368269527b87b462ce36dab2d14ccf80c53cc" +
				"cf6758f058c5b1c856b116388152bbe509ee3b9ecfe63d93c3b4346c1fbc6c54"},
		{"4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb", "\x72",
			"47b327393ff2dd81336f8a2ef10339112401253b3c714eeda879f12c509072ef055b48372bb82efb" +
				"dce8e10c8cb9a2f9d60e93908f93df1623ad78a86a028d6bc064dbfc75a6a57379ef855dc6733801",
			"38561d6b77b71d30eb97a062168ae12b667ce5c28caccdf76bc88e093e463598" +
				"7cd96814ce55b4689b3dd2947f80e59aac7b7675f8083865b46c89b2ce9cc735"},
		{"c5aa8df43f9f837bedb7442f31dcb7b166d38535076f094b85ce3a2e0b4458f7", "\xaf\x82",
			"926e895d308f5e328e7aa159c06eddbe56d06846abf5d98c2512235eaa57fdce35b46edfc655bc82" +
				"8d44ad09d1150f31374e7ef73027e14760d42e77341fe05467bb286cc2c9d7fde29120a0b2320d04",
			"121b7f9b9aaaa29099fc04a94ba52784d44eac976dd1a3cca458733be5cd090a" +
				"7b5fbd148444f17f8daf1fb55cb04b1ae85a626e30a54b4b0f8abf4a43314a58"},
	} {
		seed, _ := hex.DecodeString(c.key)
		key := vrf.PrivateKey(seed)
		output, proof := key.Prove([]byte(c.input))
		if hex.EncodeToString(proof) != c.proof || hex.EncodeToString(output[:]) != c.output {
			t.Errorf("input %q: proof %x, output %x", c.input, proof, output)
		}
		if got, err := key.Public().Verify([]byte(c.input), proof); err != nil || got != output {
			t.Errorf("input %q: verified %x, %v", c.input, got, err)
		}
	}
}

// FuzzVerify requires that nothing near a valid key and proof is valid too.
func FuzzVerify(f *testing.F) {
	key := vrf.PrivateKey{1}
	public := key.Public()
	_, proof := key.Prove(nil)
	valid := slices.Concat(public[:], proof)
	f.Add(valid)
	f.Add(valid[:100])
	f.Add(append(slices.Clone(valid), 0))
	for i := range valid {
		b := slices.Clone(valid)
		b[i] ^= 1 << (i % 8)
		f.Add(b)
	}
	// The scalar plus the order of the group satisfies the equations, and the RFC forbids it.
	order, _ := new(big.Int).SetString("1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed", 16)
	s := slices.Clone(valid[80:])
	slices.Reverse(s)
	slices.Reverse(order.Add(order, new(big.Int).SetBytes(s)).FillBytes(s))
	f.Add(slices.Concat(valid[:80], s))
	f.Fuzz(func(t *testing.T, b []byte) {
		var k vrf.PublicKey
		n := copy(k[:], b)
		if _, err := k.Verify(nil, b[n:]); (err == nil) != bytes.Equal(b, valid) {
			t.Errorf("%x: %v", b, err)
		}
	})
}
