package simdisk

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing/fstest"

	"althing/sim/diskfault"
)

// Snapshot returns a copy of the files in a directory, with their unsynced changes.
func (d *Disk) Snapshot(dir string) fs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := make(fstest.MapFS)
	d.root.walk("", func(name string, n *inode) {
		if relative, inside := strings.CutPrefix(name, dir+"/"); inside && n.entries == nil {
			files[relative] = &fstest.MapFile{Data: slices.Clone(n.data)}
		}
	})
	return files
}

// Inject applies a fault to a directory, at once and without a sync. It reports whether the place still exists.
func (d *Disk) Inject(dir string, f diskfault.Fault) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	parent, base, n, err := (&Mount{disk: d}).existing("damage", path.Join(dir, f.Path))
	switch {
	case err != nil || f.Kind != diskfault.Delete && f.Offset >= int64(len(n.data)):
		return false
	case f.Kind == diskfault.Delete:
		delete(parent.entries, base)
		n.walk("", func(_ string, inside *inode) { d.link(inside, -1) })
	case f.Kind == diskfault.Truncate:
		d.used -= int64(len(n.data)) - f.Offset
		n.truncate(int(f.Offset))
	default:
		f.Corrupt(n.data[f.Offset:])
	}
	return true
}

// truncate shortens all versions of a file, so that no power loss brings its end back.
func (n *inode) truncate(size int) {
	clip := func(sectors map[int][]byte) {
		for s, content := range sectors {
			if s*sector >= size {
				delete(sectors, s)
			} else {
				sectors[s] = content[:min(len(content), size-s*sector)]
			}
		}
	}
	n.data = n.data[:size]
	clip(n.dropped)
	for _, v := range n.versions {
		v.size = min(v.size, size)
		clip(v.before)
	}
}
