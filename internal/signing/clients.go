package signing

import (
	"crypto/sha256"
	"sync"

	fast "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
)

// Clients verifies what clients have signed. Batch verification takes half the time per signature.
// It remembers the keys of the clients in the form that verification needs. The zero value is ready, and any goroutine
// may use it.
type Clients struct {
	mu     sync.Mutex
	recent [2]map[Public]*fast.ExpandedPublicKey // the newer half, and the older

	singles verifyQueue
}

// maxExpanded bounds each half of Clients.recent: 2 MB.
const maxExpanded = 1 << 10

// A Claim says that a client has signed a root; see Root.
type Claim struct {
	Client    Public
	Root      [sha256.Size]byte
	Signature []byte
}

// Verify reports whether all claims are true.
func (c *Clients) Verify(cluster uint64, claims []Claim) bool {
	if len(claims) == 1 {
		return c.verifyWithOthers(cluster, claims[0])
	}
	return c.verify(cluster, claims)
}

func (c *Clients) verify(cluster uint64, claims []Claim) bool {
	if len(claims) == 1 {
		k, m := c.key(claims[0].Client), &claims[0]
		return k != nil && fast.VerifyExpandedWithOptions(k, signable(cluster, m.Root), m.Signature, rules)
	}
	all := fast.NewBatchVerifierWithCapacity(len(claims))
	for i := range claims {
		m := &claims[i]
		k := c.key(m.Client)
		if k == nil {
			return false
		}
		all.AddExpandedWithOptions(k, signable(cluster, m.Root), m.Signature, rules)
	}
	return len(claims) == 0 || all.VerifyBatchOnly(nil)
}

// key returns the key of a client; nil if it is none.
func (c *Clients) key(p Public) *fast.ExpandedPublicKey {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.recent {
		if k := m[p]; k != nil {
			return k
		}
	}
	k, err := fast.NewExpandedPublicKey(p[:])
	if err != nil {
		return nil
	}
	if c.recent[0] == nil || len(c.recent[0]) >= maxExpanded {
		c.recent[0], c.recent[1] = make(map[Public]*fast.ExpandedPublicKey), c.recent[0]
	}
	c.recent[0][p] = k
	return k
}
