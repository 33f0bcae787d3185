package kv

import (
	"bytes"
	"slices"
	"sync"

	"althing/internal/signing"
)

// A signatureCache remembers verified signatures. Each command arrives several times: from its client, in a member's
// request and in a proposal.
type signatureCache struct {
	clients signing.Clients

	mu    sync.Mutex
	roots [2]map[string]struct{} // the newer half, and the older

	// Copies of large commands that hold, in halves too. To compare one costs much less than to hash it again.
	large      [2]map[commandID]*Signed
	largeBytes int // of the newer half
}

const (
	// maxSignatures and maxLargeBytes bound each half: enough for the commands that are on their way to a decision.
	maxSignatures = 1 << 13
	maxLargeBytes = 4 << 20
	// minLargeBytes is the size from which a command is worth a copy.
	minLargeBytes = 1 << 10
)

// verify reports whether the signatures of all commands are valid.
func (s *signatureCache) verify(cluster uint64, cs []*Signed) bool {
	var claims []signing.Claim
	var names []string
	var large []*Signed
	for _, c := range cs {
		if len(c.Command) >= minLargeBytes {
			if s.knowsCommand(c) {
				continue
			}
			large = append(large, c)
		}
		root, of, ok := signing.Root(c.Number, c.Command, c.Signature)
		if !ok {
			return false
		}
		k := string(slices.Concat(c.Client[:], root[:], of)) // many commands have one, and follow one another
		if len(names) > 0 && names[len(names)-1] == k || s.knowsRoot(k) {
			continue
		}
		claims, names = append(claims, signing.Claim{Client: c.Client, Root: root, Signature: of}), append(names, k)
	}
	if !s.clients.Verify(cluster, claims) {
		return false
	}
	s.remember(names, large)
	return true
}

func (s *signatureCache) remember(roots []string, large []*Signed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range roots {
		if s.roots[0] == nil || len(s.roots[0]) >= maxSignatures {
			s.roots[0], s.roots[1] = make(map[string]struct{}), s.roots[0]
		}
		s.roots[0][k] = struct{}{}
	}
	for _, c := range large {
		if s.large[0] == nil || s.largeBytes >= maxLargeBytes {
			s.large[0], s.large[1], s.largeBytes = make(map[commandID]*Signed), s.large[0], 0
		}
		copied := &Signed{Signature: bytes.Clone(c.Signature), Command: bytes.Clone(c.Command)}
		s.large[0][commandID{c.Client, c.Number}] = copied
		s.largeBytes += len(c.Signature) + len(c.Command)
	}
}

func (s *signatureCache) knowsRoot(k string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.roots {
		if _, ok := m[k]; ok {
			return true
		}
	}
	return false
}

// knowsCommand reports whether the same bytes of the same client have held before.
func (s *signatureCache) knowsCommand(c *Signed) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.large {
		o := m[commandID{c.Client, c.Number}]
		if o != nil && bytes.Equal(o.Signature, c.Signature) && bytes.Equal(o.Command, c.Command) {
			return true
		}
	}
	return false
}
