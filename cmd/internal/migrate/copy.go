package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd/backup"
	"althing/server/kv"
)

// A birth is a key that was created before the change that made its present value.
type birth struct {
	revision int64
	key      string
}

// copy copies the keys and leases in a backup of the source.
func (o *Options) copy(ctx context.Context, t *target, f *backup.File) error {
	// Whether this succeeds is judged at the end. Raising first also puts every key above its revision in the source.
	if _, err := t.raise(ctx, f.Revision+backup.DefaultBump(f.Revision)); err != nil {
		return err
	}
	last, births, err := survey(f)
	if err != nil {
		return err
	}
	// An abandoned copy may have left leases whose IDs the source has since granted with another time to live.
	if err := t.revokeOthers(ctx, nil); err != nil {
		return err
	}
	for _, l := range f.Leases {
		if err := t.grant(ctx, l.ID, l.TTL); err != nil {
			return err
		}
	}
	if err := t.begin(ctx); err != nil {
		return err
	}
	err = f.Changes(func(c *kv.Change) error {
		for len(births) > 0 && births[0].revision < c.Revision {
			n := 1
			for n < len(births) && births[n].revision == births[0].revision {
				n++
			}
			if err := t.write(ctx, puts(births[:n])); err != nil {
				return err
			}
			births = births[n:]
		}
		var ops []clientv3.Op
		for len(births) > 0 && births[0].revision == c.Revision {
			ops, births = append(ops, puts(births[:1])...), births[1:]
		}
		for i := range c.Events {
			k := &c.Events[i].KV
			if !c.Events[i].Delete && last[string(k.Key)] == c.Revision {
				ops = append(ops, t.put(string(k.Key), string(k.Value), k.Lease))
			}
		}
		o.Told(Progress{Revision: c.Revision, Newest: f.Revision})
		return t.write(ctx, ops)
	})
	if err != nil {
		return fmt.Errorf("copy: %w", err)
	}
	return t.copied(ctx, f.Revision)
}

func puts(births []birth) []clientv3.Op {
	ops := make([]clientv3.Op, len(births))
	for i := range births {
		ops[i] = clientv3.OpPut(births[i].key, "")
	}
	return ops
}

// survey returns of each key that exists the revision of its last change, and those that were created in an
// earlier one, in order.
func survey(f *backup.File) (last map[string]int64, births []birth, err error) {
	created := make(map[string]int64)
	last = make(map[string]int64)
	err = f.Changes(func(c *kv.Change) error {
		for i := range c.Events {
			k := string(c.Events[i].KV.Key)
			if c.Events[i].Delete || k == markerKey {
				delete(last, k)
				delete(created, k)
				continue
			}
			last[k], created[k] = c.Revision, c.Events[i].KV.Create
		}
		return nil
	})
	for k, rev := range created {
		if rev < last[k] {
			births = append(births, birth{rev, k})
		}
	}
	slices.SortFunc(births, func(a, b birth) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.key, b.key))
	})
	return last, births, err
}
