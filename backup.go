package althing

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"althing/server/member/core"
	"althing/server/rsm"
)

// Backup writes a snapshot that has every command which was acknowledged before the call, with the idempotency keys and
// a checksum. Apply does not wait for w. ctx bounds only the wait for the cluster.
func (r *Replica) Backup(ctx context.Context, w io.Writer) error {
	m := r.requests.measure("backup")
	err := r.requests.barrier(ctx)
	if err == nil {
		err = r.writeBackup(w)
	}
	return m.end(err)
}

// BackupStale is like Backup, but asks no other member. When a majority is lost, call it at the member with the highest
// [Status.Applied].
func (r *Replica) BackupStale(w io.Writer) error {
	return r.requests.measure("backup").end(r.writeBackup(w))
}

func (r *Replica) writeBackup(w io.Writer) *Error {
	image, err := r.h.store.Image()
	if err != nil {
		return storeError(err)
	}
	_, err = image.WriteTo(w)
	return storeError(errors.Join(err, image.Close()))
}

// Restore makes c.Dir the directory of a founder of a new cluster, with the state in a backup. Call it at each founder
// with the same backup and c.Peers, and then Open with the same c. The members and the protocol may differ from those
// of the old cluster, with which the new one never communicates.
func Restore(c Config, backup io.Reader) error {
	h, err := newHost(c)
	if err == nil {
		err = h.restore(backup)
	}
	if err != nil {
		return fmt.Errorf("althing: restore member %q: %w", c.Name, err)
	}
	return nil
}

func (h *host) restore(backup io.Reader) (err error) {
	_, founders, err := h.found(core.Found)
	if err == nil {
		err = h.dir.Create()
	}
	if err != nil {
		return err
	}
	if h.has(core.IdentityFile) || h.has(logDir) || h.has(stateDir) {
		return fmt.Errorf("%s has the data of a member: choose an empty directory", h.dir.Path)
	}
	lock, err := h.dir.FS.Lock(h.dir.Path)
	if err != nil {
		return err
	}
	state, sum := core.Dir{FS: h.dir.FS, Path: h.dir.Join(stateDir)}, sha256.New()
	defer func() {
		if err != nil {
			err = errors.Join(err, state.FS.RemoveAll(state.Path))
		}
		err = errors.Join(err, lock.Close())
	}()
	if err := state.Create(); err != nil {
		return err
	}
	if err := rsm.CreateFromBackup(state.FS.LogDir(state.Path), io.TeeReader(backup, sum), founders); err != nil {
		return err
	}
	id, _, err := h.found(func(name, token string, urls map[string][]string) (*core.Identity, []core.Record, error) {
		return (&core.Origin{Token: token, Digest: hex.EncodeToString(sum.Sum(nil))}).Found(name, urls)
	})
	if err != nil {
		return err
	}
	return h.saveIdentity(id)
}
