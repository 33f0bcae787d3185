package process

// DefaultFrameBytes is the frame limit of a Config that names none.
const DefaultFrameBytes = 64 << 20

// Frame returns the size in bytes of the largest encoded message that the host can send.
func (c *Config) Frame() int {
	if c.FrameBytes == 0 {
		return DefaultFrameBytes
	}
	return c.FrameBytes
}

// MaxSignatureBytes bounds a signature, because replicas quote each other's signatures in certificates that must fit in
// a frame. It is an Ed25519 signature of a Merkle root, with the position and the path of one of 64 leaves.
const MaxSignatureBytes = 64 + 1 + 6*32
