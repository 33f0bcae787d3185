package headers

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"althing/blocks"
)

// A Checkpoint is a block of a network that is buried too deep to be replaced.
type Checkpoint struct {
	Height int
	Hash   blocks.Hash
	Time   uint32
	Bits   blocks.Bits
}

// Signet has no checkpoints, because all signets share one genesis block.
var mainCheckpoints = []Checkpoint{
	{40320, hash("0000000045861e169b5a961b7034f8de9e98022e7a39100dde3ae3ea240d7245"), 1266191579, 0x1c654657},
	{80640, hash("0000000000307c80b87edf9f6a0697e2f01db67e518c8a4d6065d1d859a3a659"), 1284861847, 0x1b4766ed},
	{120960, hash("0000000000002c920cf7e4406b969ae9c807b5c4f271f490ca3de1b0770836fc"), 1304131980, 0x1b0098fa},
	{161280, hash("00000000000005911fe26209de7ff510a8306475b75ceffd434b68dc31943b99"), 1326047176, 0x1a0d69d7},
	{201600, hash("00000000000003a5e28bef30ad31f1f9be706e91ae9dda54179a95c9f9cd9ad0"), 1349226660, 0x1a057e08},
	{241920, hash("00000000000000b79f259ad14635739aaf0cc48875874b6aeecc7308267b50fa"), 1371418654, 0x1a00de15},
	{282240, hash("0000000000000000ef9ee7529607286669763763e0c46acfdefd8a2306de5ca8"), 1390570126, 0x1901f52c},
	{322560, hash("000000000000000002df2dd9d4fe0578392e519610e341dd09025469f101cfa1"), 1411680080, 0x181fb893},
	{362880, hash("000000000000000014898b8e6538392702ffb9450f904c80ebf9d82b519a77d5"), 1435475246, 0x1816418e},
	{403200, hash("000000000000000000c4272a5c68b4f55e5af734e88ceab09abf73e9ac3b6d01"), 1458292068, 0x1806a4c3},
	{443520, hash("00000000000000000345d0c7890b2c81ab5139c6e83400e5bed00d23a1f8d239"), 1481765313, 0x18038b85},
	{483840, hash("0000000000000000008e5d72027ef42ca050a0776b7184c96d0d4b300fa5da9e"), 1504704195, 0x1801310b},
	{524160, hash("00000000000000000009d1e9bee76d334347060c6a2985d6cbc5c22e48f14ed2"), 1527168053, 0x17415a49},
	{564480, hash("0000000000000000002567dc317da20ddb0d7ef922fe1f9c2375671654f9006c"), 1551026038, 0x172e5b50},
	{604800, hash("00000000000000000012145f8ffa7218d2d04ca66b61835a2a5eaec33dffc098"), 1574356132, 0x1715b23e},
	{645120, hash("000000000000000000015d97e4f3e544f5285016a6d027985f85ea4cab47e54c"), 1598258059, 0x171007ea},
	{685440, hash("000000000000000000016f0484972d135afba541c837d0c07c1530ffeee293cd"), 1622337521, 0x170d5f7b},
	{725760, hash("0000000000000000000907143bf272e051dd1596a343d445fdc39e159be80030"), 1646324511, 0x170a3773},
	{766080, hash("00000000000000000005e69a1a07c24511f2808bdf83895d91e0dacc9265872f"), 1670291429, 0x17083830},
	{806400, hash("00000000000000000004e0dd717641832e782bd5a5b92cf80c64c092ae1a8c8a"), 1693967242, 0x170532ae},
	{846720, hash("000000000000000000014d4b880e871a6b24f4b6352d059dce74b1ba9537d1bd"), 1717664663, 0x17035cb8},
	{878976, hash("00000000000000000002819359a9af460f342404bec23e7478512a619584083b"), 1736712111, 0x17028c61},
}

var testnet3Checkpoints = []Checkpoint{
	{2016, hash("0000000089d757fd95d79f7fcc2bc25ca7fc16492dca9aa610730ea05d9d3de9"), 1337966314, 0x1d00ffff},
	{403200, hash("0000000000ef8b05da54711e2106907737741ac0278d59f358303c71d500f3c4"), 1431821666, 0x1c02346c},
	{806400, hash("0000000000000faf114ff29df6dbac969c6b4a3b407cd790d3a12742b50c2398"), 1462006183, 0x1a34e280},
	{1209600, hash("0000000000000026b4692a26f1651bec8e9d4905640bd8e56056c9a9c53badf8"), 1507353706, 0x1973e180},
	{1612800, hash("00000000b82526db54dbcd308b79feb8c1f533e2a664c05cc8b20b58922f0310"), 1576629264, 0x1d00ffff},
	{2016000, hash("00000000000033fb04d04da5e8b4709cdb38006812933a2d99dd9346995be503"), 1625733781, 0x1c00ffff},
	{2419200, hash("00000000000000236eae35316cbfb46d0f8d44b11ffbdf2271e081f2bb414038"), 1675777894, 0x192cde9c},
	{2822400, hash("000000000000001451c7501bf00b7ffbe593c5e924bf25c1da7bdb80e2bba3b4"), 1719341405, 0x1d00ffff},
	{3225600, hash("0000000000000dbaaae923598317933b935705ce486fbe1b68ed299049d14d6c"), 1730678935, 0x1c00ffff},
	{3612672, hash("00000000000000000b030eae079897a2f81ec5da0b623bad6808bd64537cc103"), 1736292919, 0x19010a9a},
}

const (
	// timeMargin is how far a block's time may lie outside those of the checkpoints around it, in seconds. Miners'
	// clocks differ by hours.
	timeMargin = 7 * 24 * 3600
	// difficultyMargin is the factor by which the difficulty may fall below that of the checkpoint before. On the main
	// network it has never fallen by much more than half.
	difficultyMargin = 16
)

// hashAt returns the hash of the network's block at a height, if it is known.
func (n *Network) hashAt(height int) (h blocks.Hash, known bool) {
	if height == 0 {
		return n.First, n.First != blocks.Hash{}
	}
	if i, found := n.search(height); found {
		return n.Checkpoints[i].Hash, true
	}
	return h, false
}

func (n *Network) search(height int) (int, bool) {
	return slices.BinarySearchFunc(n.Checkpoints, height, func(c Checkpoint, h int) int { return c.Height - h })
}

// locate returns the network and the height of a header that is a known block, or the child of one; otherwise nil.
func locate(h *blocks.Header) (*Network, int) {
	own := h.Hash()
	for i := range Networks {
		n := &Networks[i]
		for _, c := range append([]Checkpoint{{Hash: n.First}}, n.Checkpoints...) {
			switch c.Hash {
			case own:
				return n, c.Height
			case h.Previous:
				return n, c.Height + 1
			}
		}
	}
	return nil, 0
}

// excludes says why the network cannot have a header at a height; "" if it may. Most headers keep the rules of several
// networks, so only their time and their difficulty tell where they belong.
func (n *Network) excludes(h *blocks.Header, height int) string {
	earliest, latest, least := int64(n.Since), int64(math.MaxUint32), 0.
	i, _ := n.search(height)
	if i < len(n.Checkpoints) {
		latest = int64(n.Checkpoints[i].Time) + timeMargin
	}
	if i > 0 && !n.Lenient { // miners of test networks turn back the time, and reset the difficulty
		before := &n.Checkpoints[i-1]
		earliest, least = int64(before.Time)-timeMargin, before.Bits.Difficulty()/difficultyMargin
	}
	_, tooEasy := h.Bits.Within(n.Limit)
	switch {
	case int64(h.Time) < earliest:
		return fmt.Sprintf("its time is %s, before the network reached that height", clock(h.Time))
	case int64(h.Time) > latest:
		return fmt.Sprintf("its time is %s, after the network had passed that height", clock(h.Time))
	case tooEasy != nil, h.Bits.Difficulty() < least:
		return fmt.Sprintf("its bits are %v, far easier than the network's at that height", h.Bits)
	case n.Fixed && h.Bits != blocks.Compact(n.Limit):
		return fmt.Sprintf("its bits are %v, and those of the network are always %v", h.Bits, blocks.Compact(n.Limit))
	case n.First != Networks[0].First && Networks[0].excludes(h, height) == "":
		return "its time and its difficulty are those of " + Networks[0].Name
	}
	return ""
}

// foreign returns an error if the first header of a chain is not of the network, or not at that height.
func (n *Network) foreign(h *blocks.Header, height int) error {
	if n.First == (blocks.Hash{}) { // nothing is known of its blocks
		return nil
	}
	switch known, at := locate(h); {
	case known != nil && known.First != n.First:
		return fmt.Errorf("this is the chain of %s, not of %s: add --network %s", known.Name, n.Name, known.Name)
	case known != nil && at != height:
		return fmt.Errorf("the header that is taken for block %d is block %d of %s: correct --height", height, at,
			n.Name)
	case known != nil, height == 0, !h.Sealed(): // the rules decide
		return nil
	}
	why := n.excludes(h, height)
	if why == "" {
		return nil
	}
	var others []string
	for i := range Networks {
		if Networks[i].excludes(h, height) == "" {
			others = append(others, "--network "+Networks[i].Name)
		}
	}
	return fmt.Errorf("the header cannot be block %d of %s: %s; %s", height, n.Name, why,
		strings.Join(append([]string{"correct --height"}, others...), ", or use "))
}
