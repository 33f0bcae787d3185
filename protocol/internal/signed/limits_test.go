package signed

import (
	"math"
	"slices"
	"strings"
	"testing"

	"althing/process"
)

func smallPool(self process.ID) Pool {
	return NewPool(&process.Config{Self: self, FrameBytes: 16 << 10})
}

func commands(n, size int) []process.Request {
	return slices.Repeat([]process.Request{{Cmd: make([]byte, size)}}, n)
}

func TestEncodedSizeIsAnUpperBound(t *testing.T) {
	const most = math.MaxUint64
	for _, n := range []int{0, 1, 200} {
		b := &Bundle{By: math.MaxUint16, Life: most, Number: most, Sig: make([]byte, process.MaxSignatureBytes),
			Reqs: slices.Repeat([]process.Request{{Client: most, Seq: most, Cmd: make([]byte, 200)}}, n)}
		if got, bound := len(AppendBatch(nil, []*Bundle{b})), EncodedSize([]*Bundle{b}); got > bound {
			t.Errorf("%d requests take %d bytes, and EncodedSize is %d", n, got, bound)
		}
	}
}

// A batch travels with two certificates at most, and with the order of the replicas.
func TestLargestBatchLeavesRoomForCertificates(t *testing.T) {
	for frame, n := range map[int]int{256 << 10: 7, process.DefaultFrameBytes: process.MaxGroup} {
		c := &Certificate{View: math.MaxUint64, N: math.MaxUint64,
			Votes: slices.Repeat([]Voter{{By: math.MaxUint16, Sig: make([]byte, process.MaxSignatureBytes)}}, n)}
		if l := LimitsOf(&process.Config{FrameBytes: frame}); l.Batch()+3*len(c.Append(nil)) > frame {
			t.Errorf("%d replicas: a batch of %d bytes leaves no room in a frame of %d", n, l.Batch(), frame)
		}
	}
}

func TestAcceptSplitsAndRefuses(t *testing.T) {
	g := Group{1, 2, 3, 4}
	longest := smallPool(1).Limits.Command()
	for name, c := range map[string]struct {
		reqs              []process.Request
		bundles, accepted int
		why               process.Reason
	}{
		"longest command":  {commands(1, longest), 1, 1, 0},
		"one byte more":    {commands(1, longest+1), 0, 0, process.Invalid},
		"two bundles":      {commands(3, 5000), 2, 3, 0},
		"empty commands":   {commands(450, 0), 2, 450, 0},
		"beyond the share": {commands(4, 5000), 2, 3, process.Busy},
	} {
		p, other := smallPool(1), smallPool(2)
		var out process.Output
		bundles := p.Accept(c.reqs, g, &out)
		if len(bundles) != c.bundles || Requests(bundles) != c.accepted {
			t.Errorf("%s: %d requests in %d bundles, want %d in %d", name, Requests(bundles), len(bundles), c.accepted,
				c.bundles)
		}
		for _, b := range bundles {
			if !other.Add(b, new(Summary), g) {
				t.Errorf("%s: another replica refuses bundle %d", name, b.Number)
			}
		}
		if len(out.Effects) != len(c.reqs)-c.accepted {
			t.Errorf("%s: %d refusals", name, len(out.Effects))
		}
		for _, e := range out.Effects {
			if e.Why != c.why || e.Why == process.Invalid && !strings.Contains(string(e.Data), "split it") {
				t.Errorf("%s: refused as %v, %q; want %v", name, e.Why, e.Data, c.why)
			}
		}
	}
}

func TestPoolBoundsEachSender(t *testing.T) {
	g := Group{1, 2, 3, 4}
	for name, reqs := range map[string][]process.Request{
		"large commands": commands(1, 3000), "empty commands": commands(100, 0), "empty bundles": nil,
	} {
		p := smallPool(1)
		if p.Add(&Bundle{By: 4, Number: 1, Reqs: commands(1, p.Limits.Command()+1)}, new(Summary), g) {
			t.Fatal("a bundle that fits in no batch was accepted")
		}
		for n := range uint64(MaxBundles) {
			p.Add(&Bundle{By: 4, Number: n + 1, Reqs: reqs}, new(Summary), g)
		}
		if size := len(p.AppendState(nil)); size > p.Limits.Share() {
			t.Errorf("%s: one sender holds %d bytes, and its share is %d", name, size, p.Limits.Share())
		}
		if !p.Add(&Bundle{By: 3, Number: 1, Reqs: commands(1, p.Limits.Command())}, new(Summary), g) {
			t.Errorf("%s: one sender took the share of another", name)
		}
		for batch := p.Next(math.MaxInt); batch != nil; batch = p.Next(math.MaxInt) {
			if !p.Limits.Fits(batch) {
				t.Errorf("%s: a batch of %d bytes, and the limit is %d", name, EncodedSize(batch), p.Limits.Batch())
			}
		}
	}
}
