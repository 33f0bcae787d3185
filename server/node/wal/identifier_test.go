package wal

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// A recovery is what Open reported.
type recovery struct {
	end             uint64
	got             map[uint32][][]byte
	losses          map[uint32]*Loss
	repaired, noted []string
}

// salvage opens a log and accepts every loss.
func salvage(t *testing.T, fs FS, boot string) (*Log, *recovery) {
	t.Helper()
	r := &recovery{losses: make(map[uint32]*Loss)}
	l, got, err := open(fs, Options{SegmentBytes: MinSegmentBytes, Boot: boot, Groups: []uint32{1},
		Damaged:  func(group uint32, loss *Loss) error { r.losses[group] = loss; return nil },
		Repaired: func(s string) { r.repaired = append(r.repaired, s) },
		Noted:    func(s string) { r.noted = append(r.noted, s) },
	})
	must(t, err)
	t.Cleanup(func() { l.Close() })
	r.got, r.end = got, l.Stats().Durable
	return l, r
}

// saveEach saves one batch of group 1 for each size. Its summary is the record's first byte, and it promises nothing
// new.
func saveEach(t *testing.T, l *Log, sizes ...int) {
	for _, n := range sizes {
		body := bytes.Repeat([]byte{'a' + byte(l.Stats().Appended)}, n)
		l.AppendAll(1, []Record{{Body: text(body)}}, Summary{Body: text(body[:1])})
		new(book).sync(t, l)
	}
}

// running returns the files of a log that is still open in boot "1", after saveEach.
func running(t *testing.T, sizes ...int) map[string][]byte {
	d := newRAM()
	l, _ := salvage(t, d, "1")
	saveEach(t, l, sizes...)
	l.pool.wait()
	return d.content()
}

var firstSegment = fileName(1, logExt)

func TestLastBatchIsRestored(t *testing.T) {
	for i := range batchHeader + recordHeader + 20 {
		files := running(t, 20, 20)
		files[firstSegment][sector+i] ^= 0x20
		d := ramOf(files)
		l, r := salvage(t, d, "1")
		if r.end != 2 || len(r.got[1]) != 2 || len(r.losses) > 0 || len(r.repaired) != 1 {
			t.Fatalf("byte %d: %+v", i, r)
		}
		must(t, l.Close())
		if _, r = salvage(t, d, "2"); r.end != 2 || len(r.repaired)+len(r.noted) > 0 {
			t.Fatalf("byte %d, the next start: %+v", i, r)
		}
	}
}

// A batch without a copy is lost if its identifier exists, and torn otherwise.
func TestLargeLastBatch(t *testing.T) {
	files := running(t, 20, 2000)
	files[firstSegment][2*sector] ^= 1
	delete(files, liveFile)
	var corrupt *CorruptError
	if _, _, err := open(ramOf(files), small); !errors.As(err, &corrupt) || corrupt.Seq != 2 {
		t.Fatalf("want a refusal at batch 2, got %v", err)
	}
	_, r := salvage(t, ramOf(files), "2")
	if loss := r.losses[1]; r.end != 2 || loss == nil || loss.Unbounded || string(loss.Summary) != "b" ||
		len(loss.Records) != 1 || loss.Intact != 1 {
		t.Fatalf("%+v, %+v", r, loss)
	}
	for slot := range 2 {
		if b := files[firstSegment][slotOffset(MinSegmentBytes, slot):]; parseIdentifier(b).seq == 2 {
			clear(b[:sector])
		}
	}
	if _, r = salvage(t, ramOf(files), "2"); r.end != 1 || len(r.losses)+len(r.repaired) > 0 || len(r.noted) != 1 {
		t.Fatalf("a torn batch: %+v", r)
	}
}

func TestLostSegment(t *testing.T) {
	files := running(t, 20, 20, 20)
	delete(files, firstSegment)
	_, r := salvage(t, ramOf(files), "1")
	if loss := r.losses[1]; r.end != 3 || loss.Unbounded || string(loss.Summary) != "c" {
		t.Fatalf("in the same boot: %+v, %+v", r, loss)
	}
	_, r = salvage(t, ramOf(files), "2")
	if loss := r.losses[1]; r.end < unknownEndJump || !loss.Unbounded || loss.Summary == nil {
		t.Fatalf("after a reboot: %+v, %+v", r, loss)
	}
	files[syncedFile][20] ^= 1
	if _, r = salvage(t, ramOf(files), "2"); r.losses[1].Summary != nil {
		t.Fatal("a summary is offered whose promise may be out of date")
	}
}

func TestPromiseSurvivesLostSegment(t *testing.T) {
	d := newRAM()
	l, _ := salvage(t, d, "1")
	saveEach(t, l, 20)
	l.AppendAll(1, []Record{{Body: text("vote")}}, Summary{text("voted"), [2]uint64{2, 3}})
	new(book).sync(t, l)
	files := d.content()
	delete(files, firstSegment)
	if _, r := salvage(t, ramOf(files), "2"); string(r.losses[1].Summary) != "voted" {
		t.Fatalf("%+v", r.losses[1])
	}
}

func TestLostSegmentOfClosedLog(t *testing.T) {
	d := newRAM()
	l, _ := salvage(t, d, "1")
	saveEach(t, l, 20, 20)
	must(t, l.Close())
	files := d.content()
	delete(files, firstSegment)
	if _, r := salvage(t, ramOf(files), "2"); r.end != 2 || r.losses[1].Unbounded {
		t.Fatalf("%+v, %+v", r, r.losses[1])
	}
}

func TestTruncationAfterTheEnd(t *testing.T) {
	files := running(t, 20, 20)
	files[firstSegment] = files[firstSegment][:MinSegmentBytes/2]
	if _, r := salvage(t, ramOf(files), "2"); r.end != 2 || len(r.losses) > 0 || len(r.repaired) != 1 {
		t.Fatalf("%+v", r)
	}
	files[firstSegment][sector+17] ^= 1
	if _, r := salvage(t, ramOf(files), "2"); !r.losses[1].Unbounded {
		t.Fatalf("with a damaged last batch: %+v", r)
	}
}

// A release without identifiers fills the slots with batches, and leaves the two files as they are.
func TestOlderReleaseAppends(t *testing.T) {
	files := running(t, 20)
	b := files[firstSegment]
	h, _ := parseHeader(b, 0)
	body := slices.Clone(b[batchHeader:][:h.length])
	for off := sector; off < len(b); off += sector {
		h.seq++
		h.lsn++
		h.sum = crc32.Checksum(body, castagnoli)
		h.put(b[off:])
		copy(b[off+batchHeader:], body)
	}
	d := ramOf(files)
	l, r := salvage(t, d, "2")
	if r.end != h.lsn || len(r.losses)+len(r.repaired) > 0 {
		t.Fatalf("%+v", r)
	}
	saveEach(t, l, 20)
	must(t, l.Close())
	if _, r := salvage(t, d, "2"); uint64(len(r.got[1])) != h.lsn+1 {
		t.Fatalf("%+v", r)
	}
}

// Summaries that exceed a slot go to the synced file with every batch.
func TestSummariesExceedSlot(t *testing.T) {
	d := newRAM()
	l, _ := salvage(t, d, "1")
	for _, c := range "abc" {
		l.AppendAll(1, []Record{{Body: text{byte(c)}}}, Summary{Body: text(strings.Repeat(string(c), 2*minSlotBytes))})
		new(book).sync(t, l)
	}
	files := d.content()
	delete(files, liveFile)
	files[firstSegment][0] ^= 1
	if _, r := salvage(t, ramOf(files), "2"); r.losses[1].Unbounded || r.losses[1].Summary[0] != 'c' {
		t.Fatalf("%+v", r.losses[1])
	}
}

func FuzzIdentifier(f *testing.F) {
	f.Add((&identifier{seq: 3, frame: []byte("frame"), summaries: []byte{1, 2, 'x'}}).encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		parseSummaries(b)
		if id := parseIdentifier(b); id != nil && !bytes.HasPrefix(b, id.encode(nil)) {
			t.Fatal("an identifier has two forms")
		}
	})
}
