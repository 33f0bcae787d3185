package backup

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
)

const (
	// bucketStore has the chunks of a store, under their numbers.
	bucketStore = "althingStore"
	// keyStore, in the bucket meta, has the StoreInfo. A file without it has no data of a store.
	keyStore = "althingStore"
	// storeFormat is the version of StoreInfo, and of the chunks of all protocols.
	storeFormat = 1
	// rulesFormat is that of a StoreInfo with Rules. Earlier releases refuse it, because they would ignore them.
	rulesFormat = 2
)

// ErrIncomplete says that no backup was taken, because it would have lacked data of the cluster.
var ErrIncomplete = errors.New("the backup would be incomplete")

// A Store passes to put the data that a deployment mode keeps outside the etcd API, in chunks that only its protocol
// can read. It returns their Keys, Caveat and Founding.
type Store func(ctx context.Context, put func(chunk []byte) error) (StoreInfo, error)

// Chunks calls each with the chunks of a store, in order. each may keep a chunk.
type Chunks func(each func(chunk []byte) error) error

// A StoreInfo describes the data of a Store in a file. Its JSON form is a part of the file format.
type StoreInfo struct {
	Format int   `json:"format"`
	Keys   int64 `json:"keys"` // that have a value
	Chunks int64 `json:"chunks"`
	Bytes  int64 `json:"bytes"`
	// Caveat says which writes may be missing because not all members took part.
	Caveat string `json:"caveat,omitempty"`
	// Founding is the digest of the initial data that the cluster's members are started with, if any.
	Founding string `json:"founding,omitempty"`
	// Rules are the policies of a consortium that has changed its configuration, in the format of its mode.
	Rules []byte `json:"rules,omitempty"`
}

func chunkKey(number int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(number)) }

// store writes the chunks of a store, and then their description.
func (w *writer) store(s Store) error {
	var chunks, size int64
	info, err := s(w.ctx, func(chunk []byte) error {
		b, err := w.tx.CreateBucketIfNotExists([]byte(bucketStore))
		if err != nil {
			return err
		}
		b.FillPercent = fill
		if err := b.Put(chunkKey(chunks), chunk); err != nil {
			return err
		}
		chunks, size = chunks+1, size+int64(len(chunk))
		return w.added(len(chunk))
	})
	if err != nil {
		return err
	}
	info.Format, info.Chunks, info.Bytes = storeFormat, chunks, size
	if len(info.Rules) > 0 {
		info.Format = rulesFormat
	}
	record, err := json.Marshal(&info)
	if err != nil {
		return err
	}
	return w.tx.Bucket([]byte(bucketMeta)).Put([]byte(keyStore), record)
}

func (f *File) storeInfo(record []byte) error {
	f.Store = new(StoreInfo)
	if err := json.Unmarshal(record, f.Store); err != nil {
		return fmt.Errorf("the description of the store's data: %w", err)
	}
	if f.Store.Format != storeFormat && f.Store.Format != rulesFormat {
		return fmt.Errorf("the store's data have format %d: use the release that wrote them", f.Store.Format)
	}
	if f.Store.Bytes < 0 || f.Store.Bytes > f.Size {
		return errRecord
	}
	return nil
}

// Chunks implements the type Chunks for a file whose Store is set. It fails unless all chunks are there.
func (f *File) Chunks(each func(chunk []byte) error) error {
	f.meter.begin("reading the store's data", f.Store.Bytes)
	var chunks, size int64
	if f.chunks != nil {
		err := f.chunks.each(func(_, chunk []byte) error {
			chunks, size = chunks+1, size+int64(len(chunk))
			return each(chunk)
		})
		if errors.Is(err, errPages) {
			err = fmt.Errorf("%w: %w", ErrFile, err)
		}
		if err != nil {
			return err
		}
	}
	if chunks != f.Store.Chunks || size != f.Store.Bytes {
		return fmt.Errorf("%w: it has %d of the %d bytes of the store's data", ErrFile, size, f.Store.Bytes)
	}
	return nil
}
