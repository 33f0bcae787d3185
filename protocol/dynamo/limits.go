package dynamo

import (
	"fmt"
	"slices"

	"althing/crdt"
	"althing/process"
)

// Limits apply to the writes of clients, and never to merges: nodes that cannot reach each other may each fill a key,
// and all of that must be kept. So a key can be above its limit, and there must be a way back. A write is therefore
// refused only if it makes a key grow beyond a limit.

const (
	// maxSiblings and maxSiblingBytes bound the versions of a key: whoever writes without ever reading is stopped. Each
	// write stores all siblings again, and each read sends them, so a node needs a multiple of their size in memory.
	maxSiblings, maxSiblingBytes = 100, 6 << 20
	// warnSiblings and warnSiblingBytes are the levels from which a key is reported.
	warnSiblings, warnSiblingBytes = maxSiblings / 2, maxSiblingBytes / 2
	// maxAnyBytes is the size of all versions of a key of the content Any from which a write replaces them all. Each of
	// them has the whole key, so after a merge of many full ones they would outgrow a message.
	maxAnyBytes = process.DefaultFrameBytes / 2
)

// fits returns an error if a write would make its key too large.
func fits(c *command, was *Object, put *Object) error {
	switch content := c.key.Content; {
	case content == Siblings && len(was.Versions) > 0:
		after := merge(was, put)
		return siblingsFit(was, &after)
	case content.dataType():
		n, most := len(put.Versions[0].Value), maxValue
		if content == Any {
			most += maxExtra
		}
		if n <= most || !slices.ContainsFunc(c.allChanges(), func(x Change) bool { return x.Do.mayGrow() }) {
			return nil
		}
		if after := merge(was, put); after.contentBytes(content) > was.contentBytes(content) {
			return fmt.Errorf("the key would hold %d bytes: at most %d are allowed. Remove something from it, or "+
				"spread it over several keys", n, maxValue)
		}
	}
	return nil
}

// mayGrow reports whether an action can add data. The others may add some bytes of metadata, which are bounded by the
// data.
func (a Action) mayGrow() bool { return !a.takesBack() && a != Expire && a != Persist }

// contentBytes returns the size of a data type without its causal metadata, which any write may enlarge a little.
func (o *Object) contentBytes(c Content) int {
	switch c {
	case Counter:
		return o.bytes()
	case Set:
		return joined[crdt.AWSet](o.Versions).ContentBytes()
	}
	m := joined[crdt.Map](o.Versions)
	if c == Any {
		m.RemoveKind(crdt.Register, fieldExpiry)
		m.RemoveKind(crdt.Register, fieldEmptied)
	}
	return m.ContentBytes()
}

// bytes returns the size of the values of all versions.
func (o *Object) bytes() (n int) {
	for i := range o.Versions {
		n += len(o.Versions[i].Value)
	}
	return n
}

func siblingsFit(was, after *Object) error {
	const wayOut = "read it, and write with the token of the answer"
	if n := len(was.Versions); n >= maxSiblings && len(after.Versions) > n {
		return fmt.Errorf("the key has %d siblings: %s", n, wayOut)
	}
	if n := after.bytes(); n > maxSiblingBytes && n > was.bytes() {
		return fmt.Errorf("the siblings of the key would have %d bytes, and at most %d are allowed: %s (its vector "+
			"clock), or delete it", n, maxSiblingBytes, wayOut)
	}
	return nil
}

// A SiblingWarning describes a key whose siblings have grown to more than half of a limit.
type SiblingWarning struct {
	Key             string
	Count, MaxCount int
	Bytes, MaxBytes int
}

// noteSiblings counts a write or a merge that has made many or large siblings grow.
func (c *Counts) noteSiblings(k *key, was, after *Object) {
	count, bytes := len(after.Versions), after.bytes()
	if k.Content == Siblings && (count > max(warnSiblings, len(was.Versions)) ||
		bytes > warnSiblingBytes && bytes > was.bytes()) {
		c.SiblingWarnings++
		c.LastWarning = SiblingWarning{k.name, count, maxSiblings, bytes, maxSiblingBytes}
	}
}
