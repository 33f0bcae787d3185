package signed

import (
	"testing"

	"althing/process"
)

// BenchmarkDecode reads a bundle as each member does: it checks no signature, but hashes the requests.
func BenchmarkDecode(b *testing.B) {
	x := &Bundle{By: 1, Life: 2, Number: 3, Sig: make([]byte, 64)}
	for i := range 64 {
		x.Reqs = append(x.Reqs, process.Request{Client: 1, Seq: uint64(i), Cmd: make([]byte, 250)})
	}
	wire, err := x.AppendBinary(nil)
	if err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(wire)))
	b.ReportAllocs()
	for b.Loop() {
		tag, d := Open(wire)
		if m := d.Shared(tag); d.Bad || m == nil {
			b.Fatal("the bundle was not read")
		}
	}
}
