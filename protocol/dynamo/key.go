package dynamo

import (
	"errors"
	"math/bits"
	"strconv"
	"strings"

	"althing/partition"
	"althing/process"
)

const (
	// Partitions is how many parts the ring of the catalog's protocol has: with ten nodes
	// each is the first choice for six or so, and a node keeps little for each.
	Partitions = 64
	// Copies is how many nodes hold a key, unless its bucket says otherwise.
	Copies = 3
	// maxCopies bounds the copies that a bucket may ask for.
	maxCopies = 15
	// leaves is how many parts the hash tree of a partition has: groups of them are the level
	// above. With a million keys in a partition, 4,000 share a leaf.
	leaves, groups = 256, 16
	// maxKey and maxValue bound a write, in bytes.
	maxKey, maxValue = 1 << 10, 1 << 20
	// maxExtra is what Any may take beside that, for what it remembers: so a text can be as long as any value.
	maxExtra = 1 << 12
)

// A Content is what the keys of a bucket hold, and so what becomes of concurrent writes.
type Content uint8

const (
	Siblings   Content = iota // any value; concurrent ones are all kept
	LastWriter                // any value; of concurrent ones the latest, and the others are lost
	Counter                   // a crdt.PNCounter
	Set                       // a crdt.AWSet
	Hash                      // a crdt.Map of registers
	Map                       // a crdt.Map
	Any                       // a text, a number, a set or a hash; see any.go
)

var contents = []string{"", "lww", "counter", "set", "hash", "map", "any"}

// A Bucket has the properties of keys. They are part of the name of each key, so no two
// nodes can have different ones, and they never change.
type Bucket struct {
	Content Content
	Copies  int // N
	// Placement, unless it is 0, is the number of the Placement that says where the copies are. Copies is then no part
	// of the name.
	Placement int `json:",omitempty"`
}

// placementMark precedes the number of a placement in the name of a key.
const placementMark = "z"

// place returns the place of the bucket's keys in a partition.
func (b Bucket) place(partition int) place {
	if b.Placement != 0 {
		return place(partition<<8 | (maxCopies + b.Placement))
	}
	return place(partition<<8 | b.Copies)
}

// Key returns the full name of a key in a bucket: "user:7" is a key with the usual
// properties, "@lww/a" has the last writer win, "@counter5/a" counts on five nodes, and "@setz1/a" is a set under
// placement 1.
func (b Bucket) Key(name string) string {
	prefix := contents[b.Content]
	if b.Placement != 0 {
		prefix += placementMark + strconv.Itoa(b.Placement)
	} else if b.Copies != Copies {
		prefix += strconv.Itoa(b.Copies)
	}
	if prefix == "" && !strings.HasPrefix(name, "@") {
		return name
	}
	return "@" + prefix + "/" + name
}

var errKey = errors.New("dynamo: a key is a name, or @BUCKET/NAME where BUCKET is lww, counter, set, hash, " +
	"map or any, and the number of copies, or either")

// A place is a partition of the keys that have the same number of copies: the partition in
// the higher bits, and the copies in the lower eight. The nodes of a place are the same for
// all its keys, so they can compare all of it. Values above maxCopies stand for placements.
type place uint32

func (p place) copies() int    { return int(p & 255) }
func (p place) partition() int { return int(p >> 8) }
func (p place) placement() int { return max(0, p.copies()-maxCopies) }

// String returns the beginning of the names of its records.
func (p place) String() string { return string(p.append(make([]byte, 0, 8))) }

func (p place) append(b []byte) []byte {
	return hex(append(hex(b, p.partition(), 4), '.'), p.copies(), 2)
}

// hex appends n with so many digits.
func hex(b []byte, n, digits int) []byte {
	for digits--; digits >= 0; digits-- {
		b = append(b, "0123456789abcdef"[n>>(4*digits)&15])
	}
	return b
}

// span returns the range of all its records.
func (p place) span() process.Range {
	return process.Range{From: p.String() + ".", To: p.String() + "/"}
}

// leaf returns the range of the records of one leaf of its hash tree.
func (p place) leaf(n int) process.Range {
	s := string(hex(append(p.append(nil), '.'), n, 2))
	return process.Range{From: s + " ", To: s + "!"}
}

// A key is the full name of a key, taken apart.
type key struct {
	name string
	Bucket
	place  place
	leaf   int
	copied bool // its versions come from a comparison
}

// parseKey takes the name of a key apart. partitions is that of the ring.
func parseKey(name string, partitions int) (key, error) {
	k := key{name: name, Bucket: Bucket{Copies: Copies}}
	rest := name
	if strings.HasPrefix(name, "@") {
		word, after, ok := strings.Cut(name[1:], "/")
		if !ok || !k.Bucket.parse(word) {
			return key{}, errKey
		}
		rest = after
	}
	needless := strings.HasPrefix(name, "@/") && !strings.HasPrefix(rest, "@") // Bucket.Key leaves that out
	if rest == "" || len(name) > maxKey || needless {
		return key{}, errKey
	}
	point := uint64(partition.HashString(name))
	part, below := bits.Mul64(point, uint64(partitions))
	k.place, k.leaf = k.Bucket.place(int(part)), int(below>>56)
	return k, nil
}

// parse reads the properties in the name of a key, and reports whether they are in the only form that Key writes.
func (b *Bucket) parse(word string) bool {
	letters := strings.TrimRight(word, "0123456789")
	kind, placed := strings.CutSuffix(letters, placementMark)
	at, digits := index(contents, kind), word[len(letters):]
	if at < 0 {
		return false
	}
	if b.Content = Content(at); digits == "" {
		return !placed
	}
	n, err := strconv.Atoi(digits)
	if err != nil || n < 1 || strconv.Itoa(n) != digits {
		return false
	}
	if placed {
		b.Placement = n
		return n <= MaxPlacements
	}
	b.Copies = n
	return n <= maxCopies && n != Copies
}

// record returns the key of the record with the key's data. Those of a place, and of a leaf, are one range.
func (k *key) record() string {
	var room [64]byte
	b := hex(append(k.place.append(room[:0]), '.'), k.leaf, 2)
	return string(append(append(b, ' '), k.name...))
}

func index(names []string, name string) int {
	for i := range names {
		if names[i] == name {
			return i
		}
	}
	return -1
}

// Listed returns the key that a record belongs to, and the number of its leaf, which is above 0. Records have the order
// of these numbers. ok is false if the key has no value there; an expired one counts.
func Listed(x *process.Record) (name string, leaf uint64, ok bool) { return listedAt(x, 0) }

// listedAt is Listed for the values that have not expired at a time.
func listedAt(x *process.Record, now Instant) (name string, leaf uint64, ok bool) {
	k, err := parseKey(recorded(x.Key), Partitions)
	n, _ := strconv.ParseUint(strings.ReplaceAll(x.Key[:min(len(x.Key), len("ffff.ff.ff"))], ".", ""), 16, 64)
	e := parseEntry(x.Value)
	return k.name, n, err == nil && e.shows(k.Content, now)
}

// From returns the range of the records of a leaf, and of all later ones.
func From(leaf uint64) process.Range {
	return process.Range{From: place(leaf >> 8).leaf(int(leaf & 255)).From, To: "g"}
}

// recorded returns the name of the key that a record belongs to.
func recorded(record string) string {
	_, name, _ := strings.Cut(record, " ")
	return name
}

// PartitionRanges returns the range of the records of each partition.
func PartitionRanges() []process.Range {
	all := make([]process.Range, Partitions)
	for i := range all {
		name := string(hex(nil, i, 4))
		all[i] = process.Range{From: name + ".", To: name + "/"}
	}
	return all
}
