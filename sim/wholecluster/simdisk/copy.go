package simdisk

import "slices"

// CopyTo replaces the files of a disk that no process uses with durable copies of this one's. It keeps hard links.
func (d *Disk) CopyTo(to *Disk) {
	copies, used := make(map[*inode]*inode), int64(0)
	var clone func(*inode) *inode
	clone = func(n *inode) *inode {
		if copies[n] != nil {
			return copies[n]
		}
		c := &inode{links: n.links, data: slices.Clone(n.data), versions: []*version{{size: len(n.data)}}}
		copies[n], used = c, used+int64(len(n.data))
		if n.entries != nil {
			c.entries = make(map[string]*inode)
		}
		for name, child := range n.entries {
			c.entries[name] = clone(child)
		}
		return c
	}
	var root *inode
	d.change(func() { root = clone(d.root) })
	to.change(func() { to.root, to.used = root, used })
}
