package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// maxIdentifierBytes bounds what is read of a file that holds an identifier.
const maxIdentifierBytes = 64 << 20

// identifiers are the valid identifiers that a directory holds.
type identifiers struct {
	synced, live *identifier               // of the two files
	slots        map[uint64][2]*identifier // by segment; only those with a valid slot
	hasFile      bool                      // syncedFile exists, valid or not
}

// readIdentifiers reads the identifiers and the segments' sizes. It also returns the log's nonce, or 0 if there is
// none.
func readIdentifiers(dir FS, segs []segment) (ids identifiers, nonce uint64, err error) {
	ids.slots = make(map[uint64][2]*identifier)
	for i := range segs {
		s := &segs[i]
		err := withFile(dir, s.name, func(f File) (err error) {
			if s.size, err = f.Size(); err != nil {
				return err
			}
			if nonce == 0 && s.size >= batchHeader {
				var head [batchHeader]byte
				if _, err := f.ReadAt(head[:], 0); err != nil {
					return err
				}
				h, _ := parseHeader(head[:], 0)
				nonce = h.nonce
			}
			ids.slots[s.first], err = readSlots(f, s)
			return err
		})
		if err != nil {
			return ids, 0, err
		}
	}
	if ids.synced, ids.hasFile, err = readIdentifierFile(dir, syncedFile); err != nil {
		return ids, 0, err
	}
	if ids.live, _, err = readIdentifierFile(dir, liveFile); err != nil {
		return ids, 0, err
	}
	if all := ids.all(); nonce == 0 && len(all) > 0 {
		nonce = all[0].nonce
	}
	ids.keepOnly(nonce)
	return ids, nonce, nil
}

// readSlots returns the valid identifiers in the slots of s. A recycled file may still have those of another segment.
func readSlots(f File, s *segment) (slots [2]*identifier, err error) {
	if capacity(s.size) < 0 {
		return slots, nil
	}
	for i := range slots {
		b := make([]byte, slotBytes(s.size))
		if _, err := f.ReadAt(b, slotOffset(s.size, i)); err != nil {
			return slots, fmt.Errorf("read slot %d: %w", i, err)
		}
		if id := parseIdentifier(b); id != nil && id.segment == s.first && id.size == s.size {
			slots[i] = id
		}
	}
	return slots, nil
}

func readIdentifierFile(dir FS, name string) (id *identifier, exists bool, err error) {
	err = withFile(dir, name, func(f File) error {
		size, err := f.Size()
		if err != nil || size == 0 {
			return err
		}
		b := make([]byte, min(size, maxIdentifierBytes))
		if _, err = f.ReadAt(b, 0); err == nil {
			id = parseIdentifier(b)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return id, true, err
}

// withFile calls use with an open file, and adds the file's name to an error.
func withFile(dir FS, name string, use func(File) error) error {
	f, err := dir.Open(name)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	if err := closeFile(f, use(f)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// keepOnly forgets the identifiers of other logs.
func (ids *identifiers) keepOnly(nonce uint64) {
	own := func(id *identifier) *identifier {
		if id == nil || id.nonce != nonce {
			return nil
		}
		return id
	}
	ids.synced, ids.live = own(ids.synced), own(ids.live)
	for first, slots := range ids.slots {
		if ids.slots[first] = [2]*identifier{own(slots[0]), own(slots[1])}; ids.slots[first] == [2]*identifier{} {
			delete(ids.slots, first)
		}
	}
}

// all returns the identifiers, newest first.
func (ids *identifiers) all() []*identifier {
	all := []*identifier{ids.synced, ids.live}
	for _, slots := range ids.slots {
		all = append(all, slots[:]...)
	}
	all = slices.DeleteFunc(all, func(id *identifier) bool { return id == nil })
	slices.SortFunc(all, func(a, b *identifier) int { return b.compare(a) })
	return all
}

// newest returns the newest identifier that lacks a flag, or nil.
func (ids *identifiers) newest(without uint32) *identifier {
	for _, id := range ids.all() {
		if !id.has(without) {
			return id
		}
	}
	return nil
}

// knownSynced reports whether an identifier was written after the sync of batch seq.
func (ids *identifiers) knownSynced(seq uint64) bool {
	return slices.ContainsFunc(ids.all(), func(id *identifier) bool {
		return id.seq > seq || id.seq == seq && id.has(flagSynced)
	})
}

// mirror returns the slot of s with a copy of the earliest batch from seq on, or nil.
func (ids *identifiers) mirror(s *segment, seq uint64) (found *identifier) {
	for _, id := range ids.slots[s.first] {
		if id != nil && len(id.frame) > 0 && id.seq >= seq && (found == nil || id.seq < found.seq) {
			found = id
		}
	}
	return found
}

// outdated reports whether a release without identifiers has appended to the log, whose last readable batch is seq.
// This release would have rewritten syncedFile first, and would have kept out of the slots.
func (ids *identifiers) outdated(segs []segment, seq uint64) bool {
	id := ids.synced
	if id == nil || seq <= id.seq {
		return false
	}
	return id.has(flagClosed) || slices.ContainsFunc(segs, func(s segment) bool {
		return s.first == id.segment && s.size == id.size && s.end > capacity(s.size) ||
			s.first > id.segment && s.first < seq
	})
}

// exact reports whether one of the files proves that no batch after seq was ever announced as durable.
func (ids *identifiers) exact(seq, boot uint64) bool {
	return ids.synced != nil && ids.synced.has(flagClosed) && ids.synced.seq == seq ||
		ids.live != nil && boot != 0 && ids.live.boot == boot && ids.live.seq+1 >= seq
}
