// Package blobtest has a blob.Store in memory, for tests and simulations.
package blobtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/server/archive/blob"
)

// ErrDown is the error of every call while a store is down.
var ErrDown = errors.New("the object store is down")

// Memory is a blob.Store. The zero value is empty and up.
type Memory struct {
	mu      sync.Mutex
	objects map[string][]byte
	written time.Time // the last Put, which stands for the time of every object
	down    bool
}

// SetDown starts or ends an outage.
func (m *Memory) SetDown(down bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = down
}

// Objects returns a copy of all objects, by name.
func (m *Memory) Objects() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.objects)
}

// Clone returns a store with the same objects.
func (m *Memory) Clone() *Memory { return &Memory{objects: m.Objects()} }

func (m *Memory) String() string { return "memory" }

func (m *Memory) locked(ctx context.Context, f func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case m.down:
		return ErrDown
	case m.objects == nil:
		m.objects = make(map[string][]byte)
	}
	f()
	return nil
}

// Put implements blob.Store.
func (m *Memory) Put(ctx context.Context, name string, r io.Reader, _ int64) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.locked(ctx, func() { m.objects[name], m.written = data, time.Now() })
}

// Get implements blob.Store.
func (m *Memory) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	var data []byte
	var found bool
	if err := m.locked(ctx, func() { data, found = m.objects[name] }); err != nil {
		return nil, err
	}
	if !found {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// List implements blob.Store.
func (m *Memory) List(ctx context.Context, folder, after string, f func(blob.Entry) bool) error {
	if folder != "" {
		folder += "/"
	}
	sizes := make(map[string]int64)
	var modified time.Time
	err := m.locked(ctx, func() {
		modified = m.written
		for name, data := range m.objects {
			if rest, ok := strings.CutPrefix(name, folder); ok {
				first, _, nested := strings.Cut(rest, "/")
				if sizes[first] = 0; !nested {
					sizes[first] = int64(len(data))
				}
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		if name > after && !f(blob.Entry{Name: name, Size: sizes[name], Modified: modified}) {
			break
		}
	}
	return err
}

// Delete implements blob.Store.
func (m *Memory) Delete(ctx context.Context, name string) error {
	return m.locked(ctx, func() { delete(m.objects, name) })
}
