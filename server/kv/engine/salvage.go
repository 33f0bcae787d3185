package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReadDamaged calls f with the latest state of a damaged DataDir, unless that cannot be opened. It changes no data. Any
// read may fail or panic, and what it returns may be from an earlier time.
func ReadDamaged(c Config, dir string, f func(pebble.Reader)) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	names, err := c.FS.List(dir)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, statesName) || n == checkName })
	if len(names) == 0 {
		return fmt.Errorf("%w: %s has no state", ErrDamaged, dir)
	}
	cache := pebble.NewCache(verifyCacheBytes)
	defer cache.Unref()
	files := pebble.NewFileCache(1, verifyOpenFiles)
	defer files.Unref()
	db, err := pebble.Open(c.FS.PathJoin(dir, slices.Max(names)), &pebble.Options{
		FormatMajorVersion: engineFormat, FileCache: files, FS: corruptionGuard{withoutOptions{c.FS}, NewFault()},
		Comparer: c.Comparer, Cache: cache, ReadOnly: true, DisableWAL: true, Logger: silentLogger{},
		DisableConsistencyCheck: true,
		EventListener:           &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	})
	if err != nil {
		return err
	}
	f(db)
	return closeDB(db, files)
}

// withoutOptions hides Pebble's OPTIONS files. A reader does not need them, and a damaged one would keep it out.
type withoutOptions struct{ vfs.FS }

func (w withoutOptions) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return slices.DeleteFunc(names, func(n string) bool { return strings.HasPrefix(n, "OPTIONS-") }), err
}
