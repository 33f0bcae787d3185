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
