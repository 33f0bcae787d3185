package pow

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"althing/internal/printable"
	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/overlay"
)

const (
	// MinBlockTime is the shortest time between blocks: their timestamps are whole seconds.
	MinBlockTime = time.Second
	// MaxBlockTime is the longest.
	MaxBlockTime = 24 * time.Hour
	// networkFormat is the version of Network.
	networkFormat = 1
	// These bound a description, which comes from a stranger.
	maxFounders     = 256
	maxFounderURLs  = 8
	maxNameBytes    = 512
	maxNetworkBytes = 1 << 19
)

// A Network describes an open network. It never changes, and the genesis block and the genesis state follow from it.
// Its JSON form is a disk and wire format.
type Network struct {
	Format   int           `json:"format"`
	Token    string        `json:"token"`    // with Founders, it gives the cluster ID
	Founders []Founder     `json:"founders"` // the registered members, in the order of their names and replica IDs
	Interval time.Duration `json:"blockTimeNanos"`
	HashRate uint32        `json:"initialHashRate"`
}

// A Founder is a registered member of an open network.
type Founder struct {
	Name     string         `json:"name"`
	PeerURLs []string       `json:"peerURLs"`
	Key      signing.Public `json:"key"`
}

// NewNetwork returns the description of a new network. founders has the peer URLs by name, and keys the public keys.
func NewNetwork(
	token string, founders map[string][]string, keys map[string]signing.Public, interval time.Duration, hashRate uint32,
) (*Network, error) {
	n := &Network{Format: networkFormat, Token: token, Interval: interval, HashRate: hashRate}
	for _, name := range slices.Sorted(maps.Keys(founders)) {
		key, ok := keys[name]
		if !ok {
			return nil, fmt.Errorf("the public key of %s is not known: add --member-keys with the keys of all "+
				"founding members, which althing keys new prints", name)
		}
		n.Founders = append(n.Founders, Founder{name, slices.Sorted(slices.Values(founders[name])), key})
	}
	return n, n.validate()
}

// parseNetwork reads and validates a description.
func parseNetwork(b []byte) (*Network, error) {
	if len(b) > maxNetworkBytes {
		return nil, fmt.Errorf("the description of the network has %d bytes; the limit is %d", len(b), maxNetworkBytes)
	}
	n, d := new(Network), json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields() // Such a field could change the rules of the chain.
	err := d.Decode(n)
	if n.Format > networkFormat {
		return nil, fmt.Errorf("the network has format %d, but this release knows only format %d: upgrade it",
			n.Format, networkFormat)
	}
	if err == nil {
		err = n.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("the description of the network is invalid: %w", err)
	}
	return n, nil
}

func (n *Network) validate() error {
	switch {
	case n.Format != networkFormat:
		return fmt.Errorf("it has format %d", n.Format)
	case len(n.Founders) == 0 || len(n.Founders) > maxFounders:
		return fmt.Errorf("an open network has from 1 to %d founders, and not %d", maxFounders, len(n.Founders))
	case n.Interval < MinBlockTime || n.Interval > MaxBlockTime:
		return fmt.Errorf("the block time %v is not between %v and %v", n.Interval, MinBlockTime, MaxBlockTime)
	case n.HashRate == 0:
		return errors.New("the initial hash rate is 0")
	case len(n.Token) > maxNameBytes:
		return fmt.Errorf("the cluster token has more than %d bytes", maxNameBytes)
	}
	for i, f := range n.Founders {
		if err := f.validate(); err != nil {
			return fmt.Errorf("founder %.40q: %w", f.Name, err)
		}
		if slices.ContainsFunc(n.Founders[:i], func(o Founder) bool { return o.Name >= f.Name || o.Key == f.Key }) {
			return fmt.Errorf("founder %q is out of order, or has the name or the key of another one", f.Name)
		}
	}
	if size := len(n.encode()); size > maxNetworkBytes/2 { // The identity file indents it.
		return fmt.Errorf("the founders' names and URLs have %d bytes; the limit is %d", size, maxNetworkBytes/2)
	}
	return nil
}

func (f *Founder) validate() error {
	unfit := func(s string) bool { return s == "" || len(s) > maxNameBytes || printable.String(s) != s }
	switch {
	case unfit(f.Name):
		return errors.New("its name is empty, too long or not printable")
	case !signing.Valid(f.Key[:]):
		return errors.New("its public key is invalid")
	case len(f.PeerURLs) == 0 || len(f.PeerURLs) > maxFounderURLs || !slices.IsSorted(f.PeerURLs):
		return fmt.Errorf("expected from 1 to %d peer URLs, in order", maxFounderURLs)
	}
	for _, u := range f.PeerURLs {
		if _, err := overlay.ParseAddress(core.HostOf(u)); err != nil || unfit(u) {
			return fmt.Errorf("other miners cannot dial the peer URL %.80q: expected a host and a port", u)
		}
	}
	return nil
}

func (n *Network) encode() json.RawMessage {
	b, _ := json.Marshal(n) // Numbers and strings always encode.
	return b
}

// ID returns the hash of the description, by which operators and nodes tell networks apart. It must be the same in all
// releases.
func (n *Network) ID() uint64 {
	b := wire.AppendString([]byte("althing open network\x00"), n.Token)
	b = wire.AppendUints(b, uint64(n.Format), uint64(n.Interval), uint64(n.HashRate), uint64(len(n.Founders)))
	for _, f := range n.Founders {
		b = wire.AppendUints(append(wire.AppendString(b, f.Name), f.Key[:]...), uint64(len(f.PeerURLs)))
		for _, u := range f.PeerURLs {
			b = wire.AppendString(b, u)
		}
	}
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}

// String returns the ID as --network-id takes it.
func (n *Network) String() string { return fmt.Sprintf("%016x", n.ID()) }

// Variant returns the process.Protocol.Variant of the network's nodes. Releases without open networks never have it, so
// they refuse the data.
func (n *Network) Variant() string { return "--open --network-id=" + n.String() }

// Effort returns the expected hashes for each of the first blocks.
func Effort(interval time.Duration, hashRate uint32) uint64 {
	return uint64(interval.Seconds() * float64(hashRate))
}

// genesis returns the cluster ID, and the group and members of the state before the first block.
func (n *Network) genesis() (cluster uint64, group process.Group, members []kv.Member) {
	founders := make(map[string][]string)
	for _, f := range n.Founders {
		founders[f.Name] = f.PeerURLs
	}
	id, records, err := core.Found(n.Founders[0].Name, n.Token, founders)
	if err != nil {
		panic(err) // validate rules out all causes.
	}
	for _, r := range records {
		group.Voters = append(group.Voters, r.Replica)
		members = append(members, kv.Member{Replica: uint16(r.Replica), ID: r.ID, PeerURLs: r.PeerURLs})
	}
	return id.Cluster, group, members
}

// keys returns the founders' public keys.
func (n *Network) keys() map[process.ID]signing.Public {
	keys := make(map[process.ID]signing.Public)
	for i, f := range n.Founders {
		keys[process.ID(i+1)] = f.Key
	}
	return keys
}

// seeds returns the founders' addresses, as told by a source; see overlay.Seed.
func (n *Network) seeds(source string) (all []overlay.Seed) {
	for _, f := range n.Founders {
		for _, u := range f.PeerURLs {
			all = append(all, overlay.Seed{Address: core.HostOf(u), Source: source})
		}
	}
	return all
}

// names returns the founders' names as text.
func (n *Network) names() string {
	var all []string
	for _, f := range n.Founders {
		all = append(all, f.Name)
	}
	return strings.Join(all, ",")
}

// SavedNetwork returns the network of the node with an identity, or nil if that belongs to a closed cluster.
func SavedNetwork(id *core.Identity) (*Network, error) {
	if !id.InOpenNetwork() {
		return nil, nil
	}
	return parseNetwork(id.Network)
}
