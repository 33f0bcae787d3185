package migrate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/keyscan"
)

// pageKeys bounds how many keys are read at a time.
const pageKeys = 1000

// A moment is the creation or the last change of a key, by its revision in each cluster.
type moment struct{ from, to int64 }

// compare reads both sides, and returns how many keys they have. Keys must agree in their values, their leases, and
// the order in which they were created and changed.
func (o *Options) compare(ctx context.Context) (keys int, err error) {
	from, to := scan(ctx, o.From), scan(ctx, o.To)
	var moments []moment
	for ; ; keys++ {
		a, err := from()
		b, err2 := to()
		switch err := errors.Join(err, err2); {
		case err != nil:
			return keys, fmt.Errorf("compare the copy: %w", err)
		case a == nil && b == nil:
			return keys, inOrder(moments)
		case a == nil || b != nil && bytes.Compare(b.Key, a.Key) < 0:
			return keys, differs("it has the key %q, which the source does not have", b.Key)
		case b == nil || !bytes.Equal(a.Key, b.Key):
			return keys, differs("it lacks the key %q", a.Key)
		case !bytes.Equal(a.Value, b.Value):
			return keys, differs("the key %q has another value", a.Key)
		case a.Lease != b.Lease:
			return keys, differs("the key %q has the lease %x instead of %x", a.Key, b.Lease, a.Lease)
		}
		moments = append(moments, moment{a.CreateRevision, b.CreateRevision}, moment{a.ModRevision, b.ModRevision})
	}
}

func differs(format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrDiffers, fmt.Sprintf(format, args...), startOver)
}

// inOrder returns an error unless what came earlier in the source came earlier in the copy.
func inOrder(moments []moment) error {
	slices.SortFunc(moments, func(a, b moment) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
	for i := 1; i < len(moments); i++ {
		if a, b := moments[i-1], moments[i]; a.from < b.from && a.to >= b.to {
			return differs("the source's revisions %d and %d are in the opposite order", a.from, b.from)
		}
	}
	return nil
}

// scan returns an iterator over all keys of a cluster but the marker, as of one revision. It returns nil at the end.
func scan(ctx context.Context, c *clientv3.Client) func() (*mvccpb.KeyValue, error) {
	s := &keyscan.Scanner{KV: c, MaxKeys: pageKeys, From: []byte{0}, End: []byte{0}, Timeout: readTimeout}
	return func() (*mvccpb.KeyValue, error) {
		kv, err := s.Next(ctx)
		if kv != nil && string(kv.Key) == markerKey {
			return s.Next(ctx)
		}
		return kv, err
	}
}
