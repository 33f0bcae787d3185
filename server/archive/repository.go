package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"althing/server/archive/blob"
)

const (
	// requestTimeout bounds a request that transfers little.
	requestTimeout = 10 * time.Second
	// minTransferRate is the slowest transfer that is not given up, in bytes per second.
	minTransferRate = 128 << 10
	// listTimeout bounds the listing of a folder, which may have a million segments.
	listTimeout = 10 * time.Minute
	// windowBytes is the compression window, and so most of what compression needs in memory.
	windowBytes = 1 << 20
)

func transferTimeout(size int64) time.Duration {
	return requestTimeout + time.Duration(size/minTransferRate)*time.Second
}

// A Repository is a store of backups, and the key for its objects.
type Repository struct {
	Store blob.Store
	Key   *Key // nil: no encryption
}

// A DamageError says that an object is missing or corrupt. Other errors, such as those of the network, may pass.
type DamageError struct {
	Object  string
	Missing bool
	Cause   error // nil if it is missing
}

func (e *DamageError) Error() string {
	if e.Missing {
		return e.Object + " is missing"
	}
	return fmt.Sprintf("%s is damaged: %v", e.Object, e.Cause)
}

func isDamage(err error) bool {
	_, ok := errors.AsType[*DamageError](err)
	return ok
}

// An encoder compresses and encrypts objects, one at a time.
type encoder struct {
	key  *Key
	zstd *zstd.Encoder
}

func newEncoder(key *Key) *encoder {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowBytes), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // The options are constant.
	}
	return &encoder{key, z}
}

// nameFrame returns what an object starts with, so that it cannot pass for another. Zstandard's tools skip it.
func nameFrame(name string) []byte {
	const skippableFrame = 0x184D2A50
	b := binary.LittleEndian.AppendUint32(nil, skippableFrame)
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(name))), name...)
}

func (e *encoder) encode(name string, to io.Writer, from io.Reader) error {
	if e.key == nil {
		return e.compress(name, to, from)
	}
	encrypted, err := age.Encrypt(to, e.key.recipient)
	if err == nil {
		err = e.compress(name, encrypted, from)
	}
	if err != nil {
		return err
	}
	return encrypted.Close()
}

func (e *encoder) compress(name string, to io.Writer, from io.Reader) error {
	if _, err := to.Write(nameFrame(name)); err != nil {
		return err
	}
	e.zstd.Reset(to)
	if _, err := io.Copy(e.zstd, from); err != nil {
		return err
	}
	return e.zstd.Close()
}

// read decodes an object into t.to. Size is what a listing has shown of it.
func (r *Repository) read(ctx context.Context, name string, size int64, t *transfer) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout(size))
	defer cancel()
	body, err := r.Store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return &DamageError{Object: name, Missing: true}
	} else if err != nil {
		return err
	}
	defer body.Close()
	t.from = body
	if err = r.decode(name, t); t.err != nil {
		return fmt.Errorf("read %s: %w", name, t.err)
	} else if err != nil {
		return &DamageError{Object: name, Cause: err}
	}
	return nil
}

func (r *Repository) decode(name string, t *transfer) (err error) {
	var compressed io.Reader = t
	if r.Key != nil {
		if compressed, err = age.Decrypt(t, r.Key.identities...); err != nil {
			return err
		}
	}
	want := nameFrame(name)
	got := make([]byte, len(want))
	if _, err := io.ReadFull(compressed, got); err != nil || !bytes.Equal(got, want) {
		return cmp.Or(err, errors.New("it was not written under this name"))
	}
	z, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8*windowBytes))
	if err != nil {
		return err
	}
	defer z.Close()
	if n, err := z.WriteTo(t); err != nil || n > 0 {
		return err
	}
	return errors.New("it is empty")
}

// readBase decodes a base backup, and calls progress with the bytes that are downloaded so far.
func (r *Repository) readBase(
	ctx context.Context, g *Generation, b storedBase, to io.Writer, progress func(done int64),
) error {
	return r.read(ctx, b.path(g.Name), b.size, &transfer{to: to, progress: progress})
}

// A transfer remembers a failure at either end, which says nothing about the object.
type transfer struct {
	from     io.Reader
	to       io.Writer
	progress func(done int64) // may be nil
	done     int64
	err      error
}

func (t *transfer) Read(b []byte) (int, error) {
	n, err := t.from.Read(b)
	if err != nil && err != io.EOF {
		t.err = err
	}
	if t.done += int64(n); t.progress != nil {
		t.progress(t.done)
	}
	return n, err
}

func (t *transfer) Write(b []byte) (int, error) {
	n, err := t.to.Write(b)
	if err != nil {
		t.err = err
	}
	return n, err
}

// generations returns the generations of all clusters, the oldest first. It ignores other objects.
func (r *Repository) generations(ctx context.Context) (all []generationID, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = r.Store.List(ctx, "", "", func(e blob.Entry) bool {
		if g, ok := parseGeneration(e.Name); ok {
			all = append(all, g)
		}
		return true
	})
	return all, err
}

// latestGeneration returns the name of a cluster's last generation, or "" if it has none.
func (r *Repository) latestGeneration(ctx context.Context, cluster uint64) (name string, err error) {
	all, err := r.generations(ctx)
	for _, g := range all {
		if g.cluster == cluster {
			name = g.name()
		}
	}
	return name, err
}

// A storedBase and a storedSegment are objects in a listing.
type (
	storedBase struct {
		baseID
		size int64
	}
	storedSegment struct {
		segmentID
		size int64
	}
)

// bases returns the base backups of a generation, the oldest first.
func (r *Repository) bases(ctx context.Context, generation string) (all []storedBase, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = r.Store.List(ctx, generation+"/"+baseFolder, "", func(e blob.Entry) bool {
		if b, ok := parseBase(e.Name); ok {
			all = append(all, storedBase{b, e.Size})
		}
		return true
	})
	slices.SortFunc(all, func(a, b storedBase) int { return a.compare(b.baseID) })
	return all, err
}

// segments returns the segments that end at a position or later, in that order, as long as want accepts them.
func (r *Repository) segments(
	ctx context.Context, generation string, after Position, want func(segmentID) bool,
) (all []storedSegment, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = r.Store.List(ctx, generation+"/"+logFolder, after.name(), func(e blob.Entry) bool {
		s, ok := parseSegment(e.Name)
		if ok && !want(s) {
			return false
		} else if ok {
			all = append(all, storedSegment{s, e.Size})
		}
		return true
	})
	return all, err
}
