package beacon

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// published has one round that drand's networks made with each scheme.
var published = []struct {
	scheme                               Scheme
	number                               uint64
	key, signature, previous, randomness string
}{
	{Chained, 2634945,
		"868f005eb8e6e4ca0a47c8a77ceaa5309a47978a7c71bc5cce96366b5d7a569937c529eeda66c7293784a9402801af31",
		"814778ed1e480406beb43b74af71ce2f0373e0ea1bfdfea8f9ed62c876c20fcbc7f0163860e3da42ed2148756015f455" +
			"1451898ffe06d384b4d002245025571b6b7a752f7158b40ad92b13b6d703ad31922a617f2c7f6d960b84d56cf1d79eef",
		"8bd96294383b4d1e04e736360bd7a487f9f409f1e7bd800b720656a310d577b3bdb1e1631af6c5782a1d8979c502f395" +
			"036181eff4058960fc40bb7034cdae1991d3eda518ab204a077d2f7e724974cf87b407e549bd815cf0b8e5a3832f675d",
		"fc8f2b3561428c365ada1aeecad04ccc044ba649c6363c5f687c1989cc2c20e5"},
	{Unchained, 7601003,
		"8200fc249deb0148eb918d6e213980c5d01acd7fc251900d9260136da3b54836ce125172399ddc69c4e3e11429b62c11",
		"af7eac5897b72401c0f248a26b612c5ef68e0ff830b4d78927988c89b5db3e997bfcdb7c24cb19f549830cd02cb854a1" +
			"143fd53a1d4e0713ded471260869439060d170a77187eb6371742840e43eccfa225657c4cc2d9619f7c3d680470c9743",
		"",
		"774e886fbe6bcff540b0d2573f433ce1e0161df82a14703b212f09724ce258d5"},
	{UnchainedG1, 1000,
		"83cf0f2896adee7eb8b5f01fcad3912212c437e0073e911fb90022d3e760183c8c4b450b6a0a6c3ac6a5776a2d106451" +
			"0d1fec758c921cc22b0e17e63aaf4bcb5ed66304de9cf809bd274ca73bab4af5a6e9c76a4bc09e76eae8991ef5ece45a",
		"b44679b9a59af2ec876b1a6b1ad52ea9b1615fc3982b19576350f93447cb1125e342b73a8dd2bacbe47e4b6b63ed5e39",
		"",
		"fe290beca10872ef2fb164d2aa4442de4566183ec51c56ff3cd603d930e54fdd"},
	{LegacyG1, 3,
		"876f6fa8073736e22f6ff4badaab35c637503718f7a452d178ce69c45d2d8129a54ad2f988ab10c9666f87ab603c59bf" +
			"013409a5b500555da31720f8eec294d9809b8796f40d5372c71a44ca61226f1eb978310392f98074a608747f77e66c5a",
		"ac7c3ca14bc88bd014260f22dc016b4fe586f9313c3a549c83d195811a99a5d2d4999d4df6daec73ff51fafadd6d5bb5",
		"",
		"a93f840bb9068d767fa87dd31dd9d8ff617dea5d9767ead58f0b36b12606afaa"},
}

func TestPublishedRounds(t *testing.T) {
	for _, p := range published {
		c := Chain{Scheme: p.scheme, PublicKey: constant(p.key)}
		r := Round{Number: p.number, Signature: constant(p.signature), Previous: constant(p.previous)}
		if got, err := c.Verify(r); err != nil || Hex(got[:]).String() != p.randomness {
			t.Errorf("%s: %x, %v", p.scheme, got, err)
		}
		for _, other := range published {
			c := Chain{Scheme: other.scheme, PublicKey: c.PublicKey}
			if _, err := c.Verify(r); err == nil && other.scheme != p.scheme {
				t.Errorf("a round of %s is valid in %s", p.scheme, other.scheme)
			}
		}
		var uncompressed []byte
		switch s := must(must(p.scheme.suite()).signatures.decode(r.Signature)).(type) {
		case g1:
			uncompressed = s.value.Bytes()
		case g2:
			uncompressed = s.value.Bytes()
		}
		for name, change := range map[string]func(*Round){
			"number":       func(r *Round) { r.Number++ },
			"randomness":   func(r *Round) { r.Randomness = make(Hex, 32) },
			"negative":     func(r *Round) { r.Signature[0] ^= 0x20 },
			"last bit":     func(r *Round) { r.Signature[len(r.Signature)-1] ^= 1 },
			"zero":         func(r *Round) { r.Signature = zero(len(r.Signature)) },
			"longer":       func(r *Round) { r.Signature = append(r.Signature, 0) },
			"uncompressed": func(r *Round) { r.Signature = uncompressed },
		} {
			r := Round{r.Number, nil, slices.Clone(r.Signature), r.Previous}
			change(&r)
			if _, err := c.Verify(r); !errors.Is(err, ErrInvalid) {
				t.Errorf("%s, %s: %v", p.scheme, name, err)
			}
		}
	}
}

// zero returns the neutral element. As a key and a signature it satisfies the equation for all rounds.
func zero(size int) Hex { return append(Hex{0xc0}, make(Hex, size-1)...) }

func TestMainnet(t *testing.T) {
	for i, hash := range []string{"8990e7a9aaed2ffed73dbd7092123d6f289930540d7651336225dc172e51b2ce",
		"52db9ba70e0cc0f6eaf7803dd07447a1f5477735fd3f661792ba94600c84e971"} {
		c := Mainnet()[i]
		if c.Validate() != nil || c.Hash().String() != hash {
			t.Errorf("%s has the hash %s", c.ID, c.Hash())
		}
		for _, round := range []uint64{1, 2, 1000} {
			if at := c.Time(round); c.RoundAt(at) != round || c.RoundAt(at.Add(-time.Nanosecond)) != round-1 {
				t.Errorf("round %d does not begin at %v", round, at)
			}
		}
		if c.Time(1).Unix() != c.GenesisTime || !c.Time(0).IsZero() || !c.Time(math.MaxUint64).IsZero() {
			t.Error("wrong times at the ends")
		}
	}
}

// deal returns three dealings for 3 of 4 members, and the shares by member.
func deal(t testing.TB, scheme Scheme) (dealings []Dealing, received [4][]Share) {
	for dealer := range uint16(3) {
		d, shares, err := Deal(scheme, dealer, 3, 4)
		if err != nil {
			t.Fatal(err)
		}
		dealings = append(dealings, d)
		for i, s := range shares {
			received[i] = append(received[i], s)
		}
	}
	return dealings, received
}

// TestThreshold requires one round from any three of four members, whatever the fourth sends, and none from two.
func TestThreshold(t *testing.T) {
	for _, scheme := range []Scheme{Chained, UnchainedG1} {
		dealings, received := deal(t, scheme)
		previous := []byte("seed")
		var g Group
		var partials [][]byte
		for _, shares := range received {
			group, share, err := Join(dealings, shares)
			if err != nil {
				t.Fatal(err)
			}
			g, partials = group, append(partials, must(group.Sign(share, 1, previous)))
		}
		c, outputs := Chain{Scheme: scheme, PublicKey: g.Commitments[0]}, map[[32]byte]bool{}
		for liar := range partials {
			honest := slices.Delete(slices.Clone(partials), liar, liar+1)
			underOtherName := slices.Concat(honest[0][:2], partials[liar][2:])
			sent := append([][]byte{nil, {0, 1}, {9, 9, 9}, underOtherName, honest[1]}, honest...)
			outputs[must(c.Verify(must(g.Combine(1, previous, sent))))] = true
			if _, err := g.Combine(1, previous, sent[:len(sent)-1]); !errors.Is(err, ErrTooFew) {
				t.Errorf("%s: two members: %v", scheme, err)
			}
		}
		if len(outputs) != 1 {
			t.Errorf("%s: %d outputs for one round", scheme, len(outputs))
		}
	}
}

func TestBadDealers(t *testing.T) {
	ds, received := deal(t, Unchained)
	own := received[0]
	lower, lowerShares, _ := Deal(Unchained, 2, 2, 4)
	for want, third := range map[string]struct {
		Dealing
		Share
	}{
		"does not fit":   {ds[2], own[1]},
		"damaged":        {ds[2], Share{}},
		"another member": {ds[2], received[1][2]},
		"two dealings":   {ds[1], own[1]},
		"proof":          {Dealing{ds[1].Group, 2, ds[1].Proof}, own[1]},
		"numbered":       {Dealing{ds[2].Group, 4, ds[2].Proof}, own[2]},
		"threshold":      {lower, lowerShares[0]},
	} {
		_, _, err := Join([]Dealing{ds[0], ds[1], third.Dealing}, []Share{own[0], own[1], third.Share})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	if _, _, err := Join(ds[:2], own[:2]); err == nil {
		t.Error("two dealers are enough, and both may lie")
	}
	if ds[0].Check(own[0]) != nil || ds[0].Check(own[1]) == nil {
		t.Error("Check does not tell shares apart")
	}
}

// info returns chain information in the form of version 1, with further fields.
func info(c Chain, more string) string {
	return fmt.Sprintf(`{"public_key":"%s","period":%d,"genesis_time":%d,"hash":"%s","groupHash":"%s"%s}`,
		c.PublicKey, c.PeriodSeconds, c.GenesisTime, c.Hash(), c.Seed, more)
}

var sample = info(Mainnet()[0], "") +
	info(Mainnet()[1], `,"schemeID":"bls-unchained-g1-rfc9380","metadata":{"beaconID":"quicknet"}`) +
	`[{"round":1,"signature":"0xAB","new":[{}]}, {"round":2,"signature":"cd","previous_signature":"ab"}]`

func TestRead(t *testing.T) {
	want := Document{Mainnet(), []Round{{1, nil, Hex{0xab}, nil}, {2, nil, Hex{0xcd}, Hex{0xab}}}}
	if got := must(Read([]byte(sample))); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	c, zeroKey := Mainnet()[0], Mainnet()[0]
	zeroKey.PublicKey = zero(48)
	for _, c := range [][2]string{
		{"\n<html>", "line 2: not JSON"},
		{`["52db"]`, "expected a JSON object"},
		{`{"error":"not found"}`, "expected a round"},
		{info(c, `,"randomness":"00"`), "expected a round"},
		{`{"round":null,"signature":"00"}`, "expected a round"},
		{sample[:50], "cut off"},
		{sample[:len(sample)-1], "cut off"},
		{`{"round":-1}`, "found number -1"},
		{`{"signature":"q80="}`, "hexadecimal"},
		{`{"randomness":"00","Randomneſs":"01"}`, "twice"},
		{info(c, `,"beacon_id":"other"`), "was changed"},
		{info(c, `,"schemeID":"bls-bn254-unchained-on-g1"`), "not supported"},
		{info(zeroKey, ""), "is zero"},
		{`{"public_key":"00"}`, "period"},
	} {
		if _, err := Read([]byte(c[0])); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%s: %v, want %s", c[0], err, c[1])
		}
	}
}

// FuzzRead requires that what was read can be written, and is then read as the same.
func FuzzRead(f *testing.F) {
	write := func(d Document) (b []byte) {
		for _, c := range d.Chains {
			b = append(b, must(json.Marshal(c))...)
		}
		return append(b, must(json.Marshal(append([]Round{}, d.Rounds...)))...)
	}
	f.Add([]byte(sample))
	f.Add([]byte(`{"round":1,"signature":"ab","randomness":null}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if doc, err := Read(text); err == nil && !bytes.Equal(write(must(Read(write(doc)))), write(doc)) {
			t.Errorf("%s changes", write(doc))
		}
	})
}

// FuzzSignature requires that a round has only one signature.
func FuzzSignature(f *testing.F) {
	c, p := Mainnet()[1], published[2]
	f.Add([]byte(constant(p.signature)))
	f.Add([]byte(zero(48)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := c.Verify(Round{Number: p.number, Signature: b}); (err == nil) != (Hex(b).String() == p.signature) {
			t.Errorf("%x: %v", b, err)
		}
	})
}

func BenchmarkVerify(b *testing.B) {
	c, r := Mainnet()[1], Round{Number: published[2].number, Signature: constant(published[2].signature)}
	for b.Loop() {
		must(c.Verify(r))
	}
}
