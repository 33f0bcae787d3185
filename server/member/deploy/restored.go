package deploy

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/server/etcd/backup"
	"althing/server/member/core"
)

// RestoredFile, in the data directory, has the chunks of a backup's store from the restore until the first start has
// loaded them. The restore cannot do that, because the members of the new cluster may be unknown until then. Each chunk
// follows its length, in 8 bytes.
const RestoredFile = "restored"

// progressEvery is the time between two log lines about the progress of a long task.
const progressEvery = 10 * time.Second

// SaveRestored writes RestoredFile durably, and returns its digest.
func SaveRestored(dir core.Dir, chunks backup.Chunks) (digest string, err error) {
	f, err := EngineFS(dir.FS).Create(dir.Join(RestoredFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	w := bufio.NewWriter(io.MultiWriter(sum, f)) // f may modify the bytes, so it comes last.
	err = chunks(func(chunk []byte) error {
		if err := binary.Write(w, binary.BigEndian, uint64(len(chunk))); err != nil {
			return err
		}
		_, err := w.Write(chunk)
		return err
	})
	if err == nil {
		err = errors.Join(w.Flush(), f.Sync(), dir.FS.SyncDir(dir.Path))
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), errors.Join(err, f.Close())
}

// RestoredStore describes the data that the mode has to load at this start, or is nil.
func (h *Host) RestoredStore() *core.StoreOrigin {
	if id := h.Self.Identity(); id.JustRestored() && id.Origin != nil {
		return id.Origin.Store
	}
	return nil
}

// RestoredChunks is the backup.Chunks of RestoredStore. Damage is found only after the last chunk.
func (h *Host) RestoredChunks(each func(chunk []byte) error) error {
	if err := h.readRestored(each); err != nil {
		return fmt.Errorf("load the restored data from %s: %w; if that file is damaged or missing, restore this "+
			"member again into an empty directory", h.Dir.Join(RestoredFile), err)
	}
	return nil
}

var errRestoredFile = errors.New("the file differs from what the restore wrote")

func (h *Host) readRestored(each func(chunk []byte) error) (err error) {
	f, err := EngineFS(h.FS).Open(h.Dir.Join(RestoredFile))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	sum, size, logged := sha256.New(), uint64(info.Size()), h.Clock.Now()
	r := bufio.NewReader(io.TeeReader(f, sum))
	for left := size; left > 0; {
		var length uint64
		if err := binary.Read(r, binary.BigEndian, &length); err != nil {
			return err
		}
		if left -= 8; length > left {
			return errRestoredFile
		}
		chunk := make([]byte, length)
		if _, err := io.ReadFull(r, chunk); err != nil {
			return err
		}
		if err := each(chunk); err != nil {
			return err
		}
		if left -= length; h.Since(logged) >= progressEvery {
			logged = h.Clock.Now()
			h.Log.Info("loading the restored data", "percent", 100*(size-left)/size)
		}
	}
	if fmt.Sprintf("%x", sum.Sum(nil)) != h.RestoredStore().Digest {
		return errRestoredFile
	}
	return nil
}
