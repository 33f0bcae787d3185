// Package headers checks a chain of headers by the rules of a network, and reads the files in which Bitcoin's tools
// keep and print headers.
//
// The rules are those that Bitcoin Core applies to a header (validation.cpp: ContextualCheckBlockHeader; pow.cpp), by
// the names that its log has for them. What is in a block is not judged: a chain of headers shows how much work stands
// behind it, and not that its transactions are valid.
package headers

import (
	"slices"
	"strings"

	"althing/blocks"
)

const (
	window      = 2016 // blocks from one change of the target to the next
	interval    = 600  // seconds from block to block
	timespan    = window * interval
	slack       = 2 * interval // after which a test network allows the easiest target
	mostWarp    = 600          // seconds by which the first block of a window may be before its parent (BIP 94)
	mostAhead   = 2 * 3600     // seconds by which a block may be ahead of the clock
	newVersions = 3            // 2, 3 and 4 became the least version, one after the other
)

// A Network has rules of its own. Its fields are what differs between Bitcoin's networks (kernel/chainparams.cpp).
type Network struct {
	Name  string
	First blocks.Hash   // the block at height 0; zero: any
	Limit blocks.Number // the easiest target

	Since       uint32       // the time of the first block
	Checkpoints []Checkpoint // by ascending height

	Fixed   bool // the target never changes
	Lenient bool // 20 minutes after its parent, a block may have the easiest target
	BIP94   bool // no jumps back in time between windows, and a window's target is that of its first block

	// Versions are the heights from which a version of at least 2, 3 and 4 is demanded.
	Versions [newVersions]int

	// Target replaces the windows: it returns the bits of the block after the last one, whose height is given. The plan
	// of a [blocks.Schedule] counts from an early block, so it gets the first one and the one after it, too.
	Target func(first, second, last *blocks.Header, height int) blocks.Bits
}

func hash(text string) blocks.Hash {
	h, err := blocks.ParseHash(text)
	if err != nil {
		panic(err)
	}
	return h
}

func limit(bits blocks.Bits) blocks.Number {
	n, err := bits.Target()
	if err != nil {
		panic(err)
	}
	return n
}

// Networks are Bitcoin's.
var Networks = []Network{
	{Name: "main", First: hash("000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f"),
		Since: 1231006505, Checkpoints: mainCheckpoints,
		Limit: limit(0x1d00ffff), Versions: [newVersions]int{227931, 363725, 388381}},
	{Name: "testnet3", First: hash("000000000933ea01ad0ee984209779baaec3ced90fa3f408719526f8d77f4943"),
		Since: 1296688602, Checkpoints: testnet3Checkpoints,
		Limit: limit(0x1d00ffff), Lenient: true, Versions: [newVersions]int{21111, 330776, 581885}},
	{Name: "testnet4", First: hash("00000000da84f2bafbbc53dee25a72ae507ff4914b867c565be350b0da8bf043"),
		Since: 1714777860,
		Limit: limit(0x1d00ffff), Lenient: true, BIP94: true, Versions: [newVersions]int{1, 1, 1}},
	{Name: "signet", First: hash("00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6"),
		Since: 1598918400,
		Limit: limit(0x1e0377ae), Versions: [newVersions]int{1, 1, 1}},
	{Name: "regtest", First: hash("0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"),
		Since: 1296688602,
		Limit: limit(0x207fffff), Fixed: true, Versions: [newVersions]int{1, 1, 1}},
}

// Find returns the network with a name, and the names of all.
func Find(name string) (n *Network, names []string) {
	for i := range Networks {
		if names = append(names, Networks[i].Name); strings.EqualFold(Networks[i].Name, name) {
			n = &Networks[i]
		}
	}
	return n, names
}

// Of returns the network that begins with a block; nil if none does.
func Of(first blocks.Hash) *Network {
	i := slices.IndexFunc(Networks, func(n Network) bool { return n.First == first })
	if i < 0 {
		return nil
	}
	return &Networks[i]
}
