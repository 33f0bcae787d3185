package oracle

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
)

// A Hash is a SHA-256. Its text is hexadecimal.
type Hash [sha256.Size]byte

// String returns the first four bytes: enough for people to tell hashes apart.
func (h Hash) String() string { return hex.EncodeToString(h[:4]) }

// MarshalText implements encoding.TextMarshaler.
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hash) UnmarshalText(text []byte) error {
	b, err := hex.AppendDecode(nil, text)
	if err != nil || len(b) != len(h) {
		return fmt.Errorf("%.80q is not a hash: expected 64 hexadecimal digits", text)
	}
	*h = Hash(b)
	return nil
}

func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func leaf(e Entry) Hash {
	b := make([]byte, 1, 256)
	return sha256.Sum256(appendString(appendString(appendString(b, e.Feed), e.Value), e.Unit))
}

func join(left, right Hash) Hash {
	b := [1 + 2*sha256.Size]byte{1}
	copy(b[1:], left[:])
	copy(b[1+sha256.Size:], right[:])
	return sha256.Sum256(b[:])
}

// A tree has the hashes of a report level by level, from the leaves to the root. A hash without a sibling moves up
// unchanged, which gives the shape of RFC 6962.
type tree [][]Hash

func grow(entries []Entry) tree {
	level := make([]Hash, len(entries))
	for i, e := range entries {
		level[i] = leaf(e)
	}
	t := tree{level}
	for len(level) > 1 {
		next := make([]Hash, (len(level)+1)/2)
		for i := range next {
			if next[i] = level[2*i]; 2*i+1 < len(level) {
				next[i] = join(level[2*i], level[2*i+1])
			}
		}
		t, level = append(t, next), next
	}
	return t
}

func (t tree) root() Hash {
	if len(t[0]) == 0 {
		return sha256.Sum256(nil)
	}
	return t[len(t)-1][0]
}

// path returns the siblings on the way from a leaf to the root.
func (t tree) path(index int) (siblings []Hash) {
	for _, level := range t {
		if index^1 < len(level) {
			siblings = append(siblings, level[index^1])
		}
		index /= 2
	}
	return siblings
}

// climb returns the root to which a path leads from one of count leaves. ok is false if the path does not fit them.
func climb(at Hash, index, count uint64, path []Hash) (root Hash, ok bool) {
	if index >= count {
		return at, false
	}
	for ; count > 1; index, count = index/2, count-count/2 {
		switch {
		case index^1 >= count:
		case len(path) == 0:
			return at, false
		case index%2 == 0:
			at, path = join(at, path[0]), path[1:]
		default:
			at, path = join(path[0], at), path[1:]
		}
	}
	return at, len(path) == 0
}
