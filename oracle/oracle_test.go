package oracle_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/oracletest"
)

func Example() {
	network := oracletest.New("prices")
	text, _ := json.Marshal(network.Document(network.Report(1_800_000_000_000, "BTC=60000.00", "ETH=2500.00")))

	var d oracle.Document
	if err := json.Unmarshal(text, &d); err == nil && network.Verify(&d) == nil {
		fmt.Println(d.Time, d.Values[1].Feed, d.Values[1].Value)
	}
	// Output: 2027-01-15 08:00:00 +0000 UTC ETH 2500.00
}

// TestSignedBytes builds the message from the package comment alone. Readers in other languages depend on it.
func TestSignedBytes(t *testing.T) {
	n := oracletest.New("net")
	h := func(s string) string { sum := sha256.Sum256([]byte(s)); return string(sum[:]) }
	leaf := func(feed, value string) string { return h("\x00\x00\x01" + feed + "\x00\x01" + value + "\x00\x00") }
	id := "\x00\x16althing oracle network\x00\x03net"
	for i := range 4 {
		id += string(n.Operator(i + 1).Key)
	}
	root := h("\x01" + h("\x01"+leaf("a", "1")+leaf("b", "2")) + leaf("c", "3"))
	digest := h("\x00\x06report" + "\x00\x00\x00\x00\x00\x00\x01\x02" + "\x00\x00\x00\x00\x00\x00\x00\x03" + root)
	s := n.Report(258, "a=1", "b=2", "c=3").Signatures[0]
	if !ed25519.Verify(n.Operator(s.Operator).Key, []byte("althing oracle\x00"+h(id)+digest), s.Bytes) {
		t.Error("another message is signed")
	}
}

func TestEachValueAlone(t *testing.T) {
	n := oracletest.New("net")
	var values []string
	for i := range 18 {
		values = append(values, fmt.Sprintf("%c=%d", 'a'+i, i))
		whole := n.Document(n.Report(1000, values...))
		parts := whole.Split()
		for feed, d := range whole.Only(func(f string) bool { return f != "b" }).Split() {
			parts[feed+" of a part"] = d
		}
		for feed, d := range parts {
			if err := n.Verify(d); err != nil || len(d.Values) != 1 || d.Values[0].Feed != feed[:1] {
				t.Errorf("%s among %d: %v, %v", feed, len(values), d.Values, err)
			}
		}
	}
}

func TestForgeries(t *testing.T) {
	n, other := oracletest.New("net"), oracletest.New("other")
	values := []string{"a=1", "b=2", "c=3", "d=4", "e=5"}
	for name, forge := range map[string]func(*oracle.Document){
		"first value":   func(d *oracle.Document) { d.Values[0].Value = "9" },
		"last value":    func(d *oracle.Document) { d.Values[len(d.Values)-1].Value = "9" },
		"feed":          func(d *oracle.Document) { d.Values[0].Feed = "z" },
		"unit":          func(d *oracle.Document) { d.Values[0].Unit = "$" },
		"moved letter":  func(d *oracle.Document) { d.Values[0].Feed, d.Values[0].Value = "", "a1" },
		"no values":     func(d *oracle.Document) { d.Values = nil },
		"replay":        func(d *oracle.Document) { d.Round, d.Time = 2000, oracle.Time(2000) },
		"time":          func(d *oracle.Document) { d.Time = oracle.Time(2000) },
		"zone":          func(d *oracle.Document) { d.Time = d.Time.In(time.FixedZone("", 24*3600)) },
		"count":         func(d *oracle.Document) { d.Count++ },
		"huge count":    func(d *oracle.Document) { d.Count = math.MaxUint64 },
		"format":        func(d *oracle.Document) { d.Format++ },
		"too few":       func(d *oracle.Document) { d.Signatures = d.Signatures[:2] },
		"one twice":     func(d *oracle.Document) { d.Signatures[2] = d.Signatures[0] },
		"stranger":      func(d *oracle.Document) { d.Signatures[0].Operator = -1 },
		"other network": func(d *oracle.Document) { d.Signatures = other.Report(1000, values...).Signatures },
	} {
		for _, last := range []string{"a", "b", "e"} {
			d := n.Document(n.Report(1000, values...)).Only(func(f string) bool { return f <= last })
			if forge(d); n.Verify(d) == nil {
				t.Errorf("%s, with the values up to %s: verified", name, last)
			}
		}
	}
}

func TestConflict(t *testing.T) {
	n := oracletest.New("net")
	proves := func(by int, b *oracle.Report) bool {
		a := n.Report(1000, "a=1")
		return nil == n.VerifyConflict(&oracle.Conflict{Format: oracle.Format, Network: n.ID(), Operator: by,
			Heads:      [2]oracle.Head{a.Head(), b.Head()},
			Signatures: [2][]byte{a.Signatures[0].Bytes, b.Signatures[0].Bytes}})
	}
	got := []bool{proves(1, n.Report(1000, "a=2")), proves(2, n.Report(1000, "a=2")), proves(1, n.Report(1000, "a=1")),
		proves(1, n.Report(2000, "a=2"))}
	if !slices.Equal(got, []bool{true, false, false, false}) {
		t.Error(got)
	}
}

func TestNumbers(t *testing.T) {
	for text, want := range map[string]bool{"0": true, "-0.05": true, "1.50": true, "-9.223372036854775808": true,
		"": false, "+1": false, "01": false, "1.": false, "-0": false, ".5": false, "0.0000000000000000001": false} {
		if v, ok := oracle.Number(text); ok != want {
			t.Errorf("%q: %+v, %t", text, v, ok)
		}
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add(oracletest.New("net").Report(1000, "a=1", "b=2").Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := oracle.DecodeReport(b); err == nil && !bytes.Equal(r.Append(nil), b) {
			t.Errorf("%x is read as %+v", b, r)
		}
	})
}
