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
	"google.golang.org/grpc/codes"
)

const (
	// firstPageKeys and pageKeys bound how many keys are read at a time. Pages start small, and grow while they stay
	// below pageBytes: a thousand large values would exceed what one response can hold.
	firstPageKeys = 8
	pageKeys      = 1000
	pageBytes     = 16 << 20
)

// A moment is the creation or the last change of a key, by its revision in each cluster.
type moment struct{ from, to int64 }

// compare reads both sides, and returns how many keys they have. Keys must agree in their values, their leases, and
// the order in which they were created and changed.
func (o *Options) compare(ctx context.Context) (keys int, err error) {
	from, to := &pages{c: o.From, limit: firstPageKeys}, &pages{c: o.To, limit: firstPageKeys}
	var moments []moment
	for ; ; keys++ {
		a, err := from.next(ctx)
		b, err2 := to.next(ctx)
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

// pages reads all keys of a cluster as of one revision.
type pages struct {
	c        *clientv3.Client
	revision int64 // 0: that of the first page
	limit    int64
	page     []*mvccpb.KeyValue
	last     []byte
	done     bool
}

// next returns the next key, nil at the end.
func (p *pages) next(ctx context.Context) (*mvccpb.KeyValue, error) {
	for len(p.page) == 0 && !p.done {
		if err := p.read(ctx); err != nil {
			return nil, err
		}
	}
	if len(p.page) == 0 {
		return nil, nil
	}
	k := p.page[0]
	p.page = p.page[1:]
	return k, nil
}

func (p *pages) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r, err := p.c.Get(ctx, string(p.last)+"\x00", clientv3.WithFromKey(), clientv3.WithLimit(p.limit),
		clientv3.WithRev(p.revision))
	if codeOf(err) == codes.ResourceExhausted && p.limit > 1 {
		p.limit /= 2
		return nil
	}
	if err != nil {
		return err
	}
	p.revision, p.done = cmp.Or(p.revision, r.Header.Revision), !r.More
	size := int64(1)
	for _, k := range r.Kvs {
		if p.last, size = k.Key, size+int64(len(k.Key)+len(k.Value)); string(k.Key) != markerKey {
			p.page = append(p.page, k)
		}
	}
	p.limit = max(1, min(2*p.limit, pageKeys, p.limit*pageBytes/size))
	return nil
}
