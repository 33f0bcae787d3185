// Package memrecords stores the records of a process.Keeper in memory, for hosts that simulate its disk.
package memrecords

import (
	"maps"
	"slices"

	"althing/process"
)

// A Records has records by key.
type Records map[string][]byte

// Write changes records, as a process.Write does.
func (s Records) Write(records []process.Record) {
	for _, r := range records {
		if len(r.Value) == 0 {
			delete(s, r.Key)
		} else {
			s[r.Key] = r.Value
		}
	}
}

// Erase removes the records of a range. There may be no range.
func (s Records) Erase(r *process.Range) {
	if r != nil {
		maps.DeleteFunc(s, func(key string, _ []byte) bool { return r.Has(key) })
	}
}

// Scan returns the first records of a range, and the rest of the range.
func (s Records) Scan(r process.Range) ([]process.Record, process.Range) {
	var found []process.Record
	size := 0
	for _, x := range s.Records() {
		if !r.Has(x.Key) {
			continue
		}
		if size += len(x.Key) + len(x.Value); size > r.Bytes && len(found) > 0 {
			r.From = x.Key
			return found, r
		}
		found = append(found, x)
	}
	r.From = r.To
	return found, r
}

// Records returns all records, ascending by key.
func (s Records) Records() []process.Record { return s.Read(slices.Sorted(maps.Keys(s))) }

// Read returns the records under these keys, in this order.
func (s Records) Read(keys []string) []process.Record {
	all := make([]process.Record, len(keys))
	for i, key := range keys {
		all[i] = process.Record{Key: key, Value: s[key]}
	}
	return all
}

// Unneeded returns the first of the records that was not attached to the input.
func Unneeded(in *process.Input, records []process.Record) (key string, found bool) {
	for _, x := range records {
		if !slices.ContainsFunc(in.Records, func(y process.Record) bool { return x.Key == y.Key }) {
			return x.Key, true
		}
	}
	return "", false
}

// Turn returns which of the inputs that wait for records may be next: the n-th, or an
// earlier one that needs a common key. keys returns what an input needs.
func Turn(n int, keys func(int) []string) int {
	for i := 0; i < n; i++ {
		if slices.ContainsFunc(keys(i), func(key string) bool { return slices.Contains(keys(n), key) }) {
			n, i = i, -1
		}
	}
	return n
}
