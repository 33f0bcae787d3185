package dynamo

// Scanned returns the fraction of the bucket's hash space that precedes the cursor of a key listing. A cursor is the
// number of a leaf, as Listed returns it, or 0 at the end of the listing.
func (b Bucket) Scanned(cursor uint64) float64 {
	if cursor == 0 {
		return 1
	}
	at := place(cursor / leaves)
	before := at.partition() * leaves
	switch own := b.place(at.partition()); { // Within a partition, the places of other buckets come before or after it.
	case at == own:
		before += int(cursor % leaves)
	case at > own:
		before += leaves
	}
	return float64(before) / (Partitions * leaves)
}
