package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// An identifierWriter writes a log's identifiers to the slots and to the two files. It belongs to the log's writer.
type identifierWriter struct {
	fs      FS
	live    File
	last    identifier // of the last durable batch, without flags
	next    identifier // of the batch that is being written
	serial  uint64
	slot    int  // the one to write next; the other is valid and durable
	copyDue bool // syncedFile lacks a promise, a summary or the name of the active segment
	buf     []byte
}

// begin describes the batch that goes to the end of s. Its summaries are already in place. It reports whether a slot
// has room for a copy of the batch.
func (w *identifierWriter) begin(h *header, frame []byte, s *segment) (mirrored bool) {
	id := &w.next
	id.nonce, id.boot = w.last.nonce, w.last.boot
	id.seq, id.lsn, id.floor = h.seq, h.lsn+uint64(h.count)-1, h.floor
	id.segment, id.size, id.offset = s.first, s.size, s.end
	id.frame = id.frame[:0]
	frame = frame[:batchHeader+h.length]
	room := slotBytes(s.size) - identifierHeader
	if int64(len(id.summaries)) > room {
		w.copyDue = true
	} else {
		room -= int64(len(id.summaries))
	}
	if int64(len(frame)) <= room {
		id.frame = append(id.frame, frame...)
	}
	return len(id.frame) > 0
}

func (w *identifierWriter) encode(id identifier, flags uint32) []byte {
	w.serial++
	id.flags, id.serial = flags, w.serial
	w.buf = id.encode(w.buf)
	return w.buf
}

// writeSlot writes id to a slot of f, and does not sync it.
func (w *identifierWriter) writeSlot(f File, slot int, id identifier, flags uint32) error {
	if w.copyDue {
		flags |= flagCopying
	}
	room := int(slotBytes(id.size)) - identifierHeader
	if len(id.summaries) > room {
		id.summaries, flags = nil, flags|flagAbridged
	}
	if len(id.summaries)+len(id.frame) > room { // The summaries have grown since the batch was written.
		id.frame = nil
	}
	if err := writeAt(f, w.encode(id, flags), slotOffset(id.size, slot)); err != nil {
		return fmt.Errorf("write the identifier of batch %d to %s: %w", id.seq, fileName(id.segment, logExt), err)
	}
	return nil
}

// syncSlot makes the last identifier durable in the next slot of f.
func (w *identifierWriter) syncSlot(f File, flags uint32, sync func(File) error) error {
	if err := w.writeSlot(f, w.slot, w.last, flags|flagSynced); err != nil {
		return err
	}
	if err := sync(f); err != nil {
		return fmt.Errorf("sync the identifier of batch %d: %w", w.last.seq, err)
	}
	w.slot ^= 1
	return nil
}

// fillSlots fills both slots of a file that is to become the segment s, so that a segment never lacks a valid slot.
func (w *identifierWriter) fillSlots(f File, s *segment) error {
	id := w.last
	id.segment, id.size, id.frame = s.first, s.size, nil
	for slot := range 2 {
		if err := w.writeSlot(f, slot, id, flagSynced|flagCopying); err != nil {
			return err
		}
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync the slots of %s: %w", s.name, err)
	}
	return nil
}

// enter notes that s has become the active segment.
func (w *identifierWriter) enter(s *segment) {
	w.last.segment, w.last.size, w.last.frame, w.copyDue = s.first, s.size, w.last.frame[:0], true
}

// writeFiles writes the last identifier to liveFile, and before that to syncedFile if that is due.
func (w *identifierWriter) writeFiles(flags uint32) (err error) {
	id := w.last
	id.frame = nil
	b := w.encode(id, flags|flagSynced)
	if w.copyDue {
		if err := w.writeSyncedFile(b); err != nil {
			return fmt.Errorf("write %s: %w", syncedFile, err)
		}
		w.copyDue = false
	}
	if w.live == nil {
		w.live, err = openOrCreate(w.fs, liveFile)
	}
	if err == nil {
		err = writeAt(w.live, b, 0)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", liveFile, err)
	}
	return nil
}

// writeSyncedFile overwrites the file in place, which takes one sync and works on a full disk. If a crash tears it, the
// slots still have its content.
func (w *identifierWriter) writeSyncedFile(b []byte) error {
	f, err := openOrCreate(w.fs, syncedFile)
	if err != nil {
		return err
	}
	if err = writeAt(f, b, 0); err == nil {
		err = f.Sync()
	}
	return closeFile(f, err)
}

// writeAll renews every copy of the last identifier, one after the other, so that a crash tears at most one.
func (w *identifierWriter) writeAll(active File, flags uint32) error {
	w.copyDue = true
	if err := w.syncSlot(active, flags, File.Sync); err != nil {
		return err
	}
	if err := errors.Join(w.close(), w.writeFiles(flags)); err != nil { // liveFile may have been deleted.
		return err
	}
	return w.syncSlot(active, flags, File.Sync)
}

func (w *identifierWriter) close() error {
	f := w.live
	if w.live = nil; f == nil {
		return nil
	}
	return f.Close()
}

func openOrCreate(dir FS, name string) (File, error) {
	f, err := dir.Open(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if f, err = dir.Create(name); err != nil {
		return nil, err
	}
	if err := dir.Sync(); err != nil {
		return nil, closeFile(f, err)
	}
	return f, nil
}

func writeAt(f File, b []byte, off int64) error {
	n, err := f.WriteAt(b, off)
	if err == nil && n != len(b) {
		err = io.ErrShortWrite
	}
	return err
}
