package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// maxDirCalls bounds the calls that may hang in a file system whose server is down.
	maxDirCalls = 16
	// partSuffix marks a file that is still being written.
	partSuffix = ".part"
	// partLifetime is how long after its last write such a file counts as left over from a crash.
	partLifetime = time.Hour
)

// A dir is a Store in a directory.
type dir struct {
	root  string
	calls chan struct{} // a semaphore
	seen  atomic.Bool   // root has existed
}

func openDir(path string) (Store, error) {
	root, err := filepath.Abs(path)
	return &dir{root: root, calls: make(chan struct{}, maxDirCalls)}, err
}

func (d *dir) String() string { return d.root }

func (d *dir) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// checkRoot takes a directory that has vanished for an outage. If its file system is no longer mounted, creating it
// again would put the backup on the member's own disk.
func (d *dir) checkRoot() error {
	_, err := os.Stat(d.root)
	switch {
	case err == nil:
		d.seen.Store(true)
	case errors.Is(err, fs.ErrNotExist) && d.seen.Load():
		return fmt.Errorf("%s has vanished: mount or create it again", d.root)
	}
	return nil
}

// abandonable runs f on its own goroutine, because a network file system may block a system call forever.
func abandonable[T any](ctx context.Context, d *dir, f func() (T, error)) (zero T, _ error) {
	type result struct {
		value T
		err   error
	}
	if err := ctx.Err(); err != nil {
		return zero, err
	}
	done := make(chan result, 1)
	select {
	case d.calls <- struct{}{}:
		go func() {
			defer func() { <-d.calls }()
			var r result
			if r.err = d.checkRoot(); r.err == nil {
				r.value, r.err = f()
			}
			done <- r
		}()
	case <-ctx.Done():
	}
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return zero, fmt.Errorf("access %s: %w", d.root, ctx.Err())
	}
}

func (d *dir) Put(ctx context.Context, name string, r io.Reader, _ int64) error {
	_, err := abandonable(ctx, d, func() (any, error) { return nil, writeFile(ctx, d.path(name), r) })
	return err
}

func writeFile(ctx context.Context, path string, r io.Reader) error {
	folder := filepath.Dir(path)
	if err := makeFolder(folder); err != nil {
		return err
	}
	f, err := os.CreateTemp(folder, ".*"+partSuffix)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, r); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close(), ctx.Err()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return syncFolder(folder)
}

// makeFolder creates a directory and its parents, durably.
func makeFolder(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncFolder(filepath.Dir(path))
}

func syncFolder(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (d *dir) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	f, err := abandonable(ctx, d, func() (*os.File, error) { return os.Open(d.path(name)) })
	if err != nil {
		return nil, err
	}
	r, w := io.Pipe() // It lets the reader abandon the file.
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(w, f)
		w.CloseWithError(errors.Join(err, f.Close()))
	}()
	return r, nil
}

func (d *dir) List(ctx context.Context, folder, after string, f func(Entry) bool) error {
	path := d.path(folder)
	all, err := abandonable(ctx, d, func() ([]Entry, error) { return readFolder(path, after) })
	for _, e := range all {
		if !f(e) {
			break
		}
	}
	return err
}

func readFolder(path, after string) (all []Entry, _ error) {
	files, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, file := range files {
		if file.Name() <= after {
			continue
		}
		info, err := file.Info()
		switch {
		case errors.Is(err, fs.ErrNotExist): // It was removed meanwhile.
		case err != nil:
			return nil, err
		case strings.HasPrefix(file.Name(), ".") && strings.HasSuffix(file.Name(), partSuffix):
			if time.Since(info.ModTime()) > partLifetime {
				_ = os.Remove(filepath.Join(path, file.Name())) // A reader may lack the permission.
			}
		case file.IsDir():
			all = append(all, Entry{Name: file.Name()})
		default:
			all = append(all, Entry{Name: file.Name(), Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return all, nil
}

// Delete also removes the folders that become empty, as a bucket does.
func (d *dir) Delete(ctx context.Context, name string) error {
	_, err := abandonable(ctx, d, func() (any, error) {
		path := d.path(name)
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for path = filepath.Dir(path); path != d.root && os.Remove(path) == nil; {
			path = filepath.Dir(path)
		}
		return nil, nil
	})
	return err
}
