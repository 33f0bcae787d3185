package member

const (
	// fullMemory is enough for the default sizes of all caches and buffers of an unsharded member.
	fullMemory = 1 << 30
	// MinMemory is the lowest limit for which they are sized.
	MinMemory = 128 << 20
)

// MemoryShift returns how often the default sizes of caches and buffers are halved to fit into MemoryLimit.
func (c *Config) MemoryShift() (shift uint) {
	for c.MemoryLimit > 0 && fullMemory>>shift > max(c.MemoryLimit, MinMemory) {
		shift++
	}
	return shift
}
