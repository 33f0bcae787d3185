package signed

import (
	"encoding/binary"
	"slices"

	"althing/process"
)

// Upper bounds on what the encoding adds to the commands.
const (
	// requestOverhead covers the kind, client, sequence number and command length of a request.
	requestOverhead = 1 + 3*binary.MaxVarintLen64
	// bundleOverhead covers the header of a bundle, and the longest signature with its length.
	bundleOverhead = 5*binary.MaxVarintLen64 + process.MaxSignatureBytes
)

// Limits bounds the bytes that a replica accepts, so that it can send whatever it has accepted. All replicas derive the
// same limits from the frame size. The zero value has those of the default frame.
//
// Sizes are measured by EncodedSize.
type Limits struct{ frame int }

// LimitsOf returns the limits of a replica.
func LimitsOf(c *process.Config) Limits { return Limits{frame: c.FrameBytes} }

// Frame returns the size of the largest message.
func (l Limits) Frame() int { return (&process.Config{FrameBytes: l.frame}).Frame() }

// Batch returns the size of the largest batch, which may be a single bundle. A quarter of the frame is left for the
// headers and certificates that accompany a batch. Two certificates of process.MaxGroup voters take 2.3 MB, and the
// default frame leaves 16 MiB.
func (l Limits) Batch() int { return l.Frame() / 4 * 3 }

// Command returns the length of the longest command: it fills a batch alone.
func (l Limits) Command() int { return l.Batch() - bundleOverhead - requestOverhead }

// Share returns how many bytes of one replica's bundles may wait in a pool: the largest bundle, and room for others
// while it is ordered.
func (l Limits) Share() int { return l.Frame() }

// Fits reports whether a replica may vote for a batch. A batch that a quorum has certified needs no such check.
func (l Limits) Fits(batch []*Bundle) bool { return EncodedSize(batch) <= l.Batch() }

// EncodedSize returns an upper bound on the encoded bundles of a batch. The digest of a batch does not cover the
// signatures, so each counts as the longest one: all replicas get the same size for the same digest, whichever copy
// they hold.
func EncodedSize(batch []*Bundle) (n int) {
	for _, b := range batch {
		n += b.encodedSize()
	}
	return n
}

func (b *Bundle) encodedSize() int { return bundleOverhead + requestsSize(b.Reqs) }

func requestsSize(reqs []process.Request) (n int) {
	for i := range reqs {
		n += requestOverhead + len(reqs[i].Cmd)
	}
	return n
}

// Unpadded returns a copy of the batch without the signatures that are too long to verify. A replica that accepts a
// batch by its digest, without verifying the bundles, must keep this copy, or EncodedSize is no upper bound.
func Unpadded(batch []*Bundle) []*Bundle {
	batch = slices.Clone(batch)
	for i, b := range batch {
		if len(b.Sig) > process.MaxSignatureBytes {
			c := *b
			c.Sig, batch[i] = nil, &c
		}
	}
	return batch
}
