package workload

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"althing/protocol/dynamo"
	"althing/protocol/multileader"
	"althing/server/etcd/backup"
)

// BeforeBackup returns the check of a backup that begins now, while clients write. The file must have each key to which
// an element has been added by now, unless that may have been removed or lost since.
func (o *Objects) BeforeBackup() func(*backup.File) error {
	acknowledged := make(map[*document][]element)
	o.mu.Lock()
	for _, d := range o.documents {
		acknowledged[d] = slices.Clone(d.elements)
	}
	o.mu.Unlock()
	return func(f *backup.File) error {
		if f.Store == nil {
			return errors.New("the backup has none of the store's data")
		}
		keys, err := o.keysOf(f)
		if err != nil {
			return err
		}
		for d, before := range acknowledged {
			if f.Store.Caveat != "" && !d.strict && d.disks < 2 || keys[d.key] {
				continue
			}
			if err := d.reflects(nil, before, o.elementsOf(d)); err != nil {
				return fmt.Errorf("the backup lacks %s (%s): %w", d.key, d.name, err)
			}
		}
		return nil
	}
}

// keysOf returns the keys of a backup's store, without their buckets.
func (o *Objects) keysOf(f *backup.File) (map[string]bool, error) {
	keys := make(map[string]bool)
	add := func(name string) { keys[name[strings.LastIndex(name, "/")+1:]] = true }
	var restorer dynamo.Restorer
	return keys, f.Chunks(func(chunk []byte) error {
		if o.dynamo {
			records, err := restorer.Add(chunk)
			for i := range records {
				name, _, _ := dynamo.Listed(&records[i])
				add(name)
			}
			return err
		}
		m, err := multileader.Decode(chunk)
		if err != nil {
			return err
		}
		for _, item := range m.(*multileader.State).Items {
			name, _ := url.QueryUnescape(item.Key) // The member has escaped it.
			add(name)
		}
		return nil
	})
}

// VerifyRestored returns an error unless a cluster that was restored after Check has all documents, and keeps the
// elements that are added to them now.
func (o *Objects) VerifyRestored(ctx context.Context) error {
	const further = 24
	documents := slices.Clone(o.documents)
	if err := o.verify(ctx, documents); err != nil {
		return err
	}
	open := slices.DeleteFunc(documents, func(d *document) bool { return d.closed })
	open = open[:min(len(open), further)]
	machines := o.cluster.Machines()
	for i, d := range open {
		bounded, cancel := context.WithTimeout(ctx, o.cluster.RequestTimeout())
		_ = o.addTo(bounded, machines[i%len(machines)], d) // The history has the outcome.
		cancel()
	}
	return o.verify(ctx, open)
}
