package main

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Snapshot implements althing.StateMachine. It writes a SQLite file. The pages come through the connection, since the
// file on disk lacks the open transaction.
func (m *machine) Snapshot(w io.Writer) error {
	defer m.trace("snapshot")()
	var writeErr error // An error of w leaves the database intact.
	err := m.guard(func() error {
		_, err := m.db.each(context.Background(), func(row []any) error {
			_, writeErr = w.Write(row[0].([]byte))
			return writeErr
		}, "SELECT data FROM sqlite_dbpage ORDER BY pgno")
		if writeErr != nil {
			return nil
		}
		return err
	})
	return errors.Join(err, writeErr)
}

// Restore implements althing.StateMachine. A crash leaves the old file or the new one, and the replica restores again.
func (m *machine) Restore(r io.Reader) error {
	defer m.trace("restore")()
	return m.guard(func() error {
		staged, dir := m.path+".staged", filepath.Dir(m.path)
		if err := stage(staged, r); err != nil {
			return err
		}
		// The old journal must be gone for good before the rename, or SQLite would play it back into the new file.
		if err := errors.Join(m.Close(), syncDir(dir)); err != nil {
			return err
		}
		if err := os.Rename(staged, m.path); err != nil {
			return err
		}
		return errors.Join(syncDir(dir), m.reopen())
	})
}

// stage writes a snapshot to a durable file, without the mark of the member that took it. Recover would otherwise
// return that mark after a crash before the next checkpoint, and the replica would refuse to start.
func stage(path string, r io.Reader) error {
	if err := os.Remove(path + "-journal"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	db, err := openDatabase(path)
	if err != nil {
		return err
	}
	return errors.Join(db.exec("UPDATE "+markTable+" SET mark = NULL"), db.close())
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
