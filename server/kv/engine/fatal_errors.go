package engine

import (
	"bytes"
	"errors"
	"runtime/debug"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A panicGuard is a file system that reports as fatal the I/O errors on which Pebble 2.1.7 panics, in goroutines of its
// own that nobody can recover: a failed sync of a directory, a failed last write, sync or close of a blob file, and a
// failed read of a blob file that is being rewritten.
type panicGuard struct {
	vfs.FS
	log logger
}

func (g panicGuard) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := g.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".blob") {
		return f, err
	}
	return &guardedBlob{File: f, log: g.log}, nil
}

func (g panicGuard) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".blob") {
		return f, err
	}
	return guardedReader{f, g.log}, nil
}

func (g panicGuard) OpenDir(name string) (vfs.File, error) {
	dir, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return guardedDir{dir, g.log}, nil
}

func (g panicGuard) Unwrap() vfs.FS { return g.FS }

type guardedDir struct {
	vfs.File
	log logger
}

func (d guardedDir) Sync() error {
	if err := d.File.Sync(); err != nil {
		d.log.Fatalf("sync a directory: %v", err)
	}
	return nil
}

type guardedReader struct {
	vfs.File
	log logger
}

// ReadAt does not return an error to a rewrite. Rewrites share open files with all other readers, so only the call
// stack tells them apart.
func (f guardedReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(b, offset)
	if err != nil && bytes.Contains(debug.Stack(), []byte("blobFileRewriter")) {
		f.log.Fatalf("rewrite a blob file: %v", err)
	}
	return n, err
}

type guardedBlob struct {
	vfs.File
	log       logger
	abandoned bool // the engine was given an error, so it does not finish the file
}

// Write lets the engine abandon a file for lack of space, unless this is the last write. The engine buffers tailBytes,
// so only the last one is shorter.
func (f *guardedBlob) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	if len(b) >= tailBytes && (Full(err) || errors.Is(err, errClosing)) {
		f.abandoned = true
	}
	return n, f.check(err)
}

func (f *guardedBlob) Sync() error     { return f.check(f.File.Sync()) }
func (f *guardedBlob) SyncData() error { return f.check(f.File.SyncData()) }
func (f *guardedBlob) Close() error    { return f.check(f.File.Close()) }

// check does not return if the error is fatal.
func (f *guardedBlob) check(err error) error {
	if err != nil && !f.abandoned {
		f.log.Fatalf("write a blob file: %v", err)
	}
	return err
}
