package diff

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/keyscan"
	"althing/internal/units"
)

const (
	progressEvery = 5 * time.Second
	// catchUp is how long a member may lag.
	catchUp = 5 * time.Second
	// pageKeys is large, because etcd counts all remaining keys for each page.
	pageKeys = 10_000
)

// A result is the JSON output.
type result struct {
	Members     []*member    `json:"members"`
	Revision    int64        `json:"revision"`
	Keys        int          `json:"keys"`
	Different   int          `json:"different"`
	Complete    bool         `json:"complete"`
	Differences []difference `json:"differences"` // the first ones
	Notes       []string     `json:"notes"`
}

// A difference has the versions of one key.
type difference struct {
	Key      string    `json:"key"`
	Base64   []byte    `json:"key_base64"`
	Revision int64     `json:"revision"`
	Variants []variant `json:"variants"`
}

// A variant is a state of a key, with the members that have it.
type variant struct {
	Members []string `json:"members"`
	state
}

type state struct {
	Missing        bool   `json:"missing,omitempty"`
	Bytes          int    `json:"value_bytes"`
	Hash           string `json:"value_sha256,omitempty"`
	CreateRevision int64  `json:"create_revision"`
	ModRevision    int64  `json:"mod_revision"`
	Version        int64  `json:"version"`
	Lease          int64  `json:"lease"`
}

func stateOf(kv *mvccpb.KeyValue) state {
	if kv == nil {
		return state{Missing: true}
	}
	return state{false, len(kv.Value), fmt.Sprintf("%x", sha256.Sum256(kv.Value)), kv.CreateRevision, kv.ModRevision,
		kv.Version, kv.Lease}
}

func same(a, b *mvccpb.KeyValue) bool {
	return a != nil && b != nil && bytes.Equal(a.Value, b.Value) && a.CreateRevision == b.CreateRevision &&
		a.ModRevision == b.ModRevision && a.Version == b.Version && a.Lease == b.Lease
}

// compare scans all members. If a compaction overtakes it, it continues at a newer revision: every key is still
// compared at one revision.
func (c *Command) compare(ctx context.Context, r *result, progress io.Writer) (err error) {
	from, _ := c.span()
	if r.Revision = int64(c.Revision); r.Revision != 0 {
		return c.scan(ctx, r, &from, r.Revision, progress)
	}
	for tried := int64(0); ; {
		revision, behind := c.commonRevision(ctx, r.reachable())
		if revision <= tried {
			return errors.Join(err, behind)
		}
		if tried = revision; r.Keys == 0 {
			r.Revision = revision
		} else {
			r.Notes = append(r.Notes, fmt.Sprintf("After a compaction, the keys after %q were compared at revision %d.",
				bytes.TrimSuffix(from, []byte{0}), revision))
		}
		if err = c.scan(ctx, r, &from, revision, progress); !errors.Is(err, rpctypes.ErrCompacted) {
			return errors.Join(err, behind)
		}
	}
}

// commonRevision returns the highest revision of any member, once all have reached it. If one does not, it returns
// that member's revision and an error: a member that is stuck or was wiped agrees with the others about its past.
func (c *Command) commonRevision(ctx context.Context, members []*member) (revision int64, behind error) {
	from, _ := c.span()
	byRevision := func(a, b *member) int { return cmp.Compare(a.Revision, b.Revision) }
	ctx, cancel := context.WithTimeout(ctx, catchUp)
	defer cancel()
	for {
		for _, m := range members { // One that does not answer keeps its last revision.
			if r, err := m.client.Get(ctx, string(from), clientv3.WithSerializable(),
				clientv3.WithCountOnly()); err == nil {
				m.Revision = r.Header.Revision
			}
		}
		revision = cmp.Or(revision, slices.MaxFunc(members, byRevision).Revision)
		last := slices.MinFunc(members, byRevision)
		if last.Revision >= revision {
			return revision, nil
		}
		select {
		case <-time.After(catchUp / 100):
		case <-ctx.Done():
			return last.Revision, fmt.Errorf("%s is at revision %d, and has not reached %d within %v, so later "+
				"changes were not compared: it is stuck, or has lost data", last.Name, last.Revision, revision, catchUp)
		}
	}
}

// scan merges the members' keys, holding one page of each. It advances from.
func (c *Command) scan(ctx context.Context, r *result, from *[]byte, revision int64, progress io.Writer) error {
	members := r.reachable()
	_, end := c.span()
	scanners, heads := make([]*keyscan.Scanner, len(members)), make([]*mvccpb.KeyValue, len(members))
	total := int64(r.Keys)
	for i, m := range members {
		count, err := c.count(ctx, m, *from, revision)
		scanners[i] = &keyscan.Scanner{KV: keyscan.Bounded(m.client), MaxKeys: pageKeys, From: *from, End: end,
			Revision: revision, Serializable: true, Timeout: c.Timeout}
		if err == nil {
			heads[i], err = scanners[i].Next(ctx)
		}
		if total = max(total, int64(r.Keys)+count); err != nil {
			return fmt.Errorf("%s, at revision %d: %w", m.Name, revision, err)
		}
	}
	for reported, row := time.Now(), make([]*mvccpb.KeyValue, len(members)); ; {
		var key []byte
		for _, kv := range heads {
			if kv != nil && (key == nil || bytes.Compare(kv.Key, key) < 0) {
				key = kv.Key
			}
		}
		if key == nil {
			return nil
		}
		for i, kv := range heads {
			if row[i] = nil; kv != nil && bytes.Equal(kv.Key, key) {
				row[i] = kv
			}
		}
		r.add(key, revision, members, row, int(c.Limit))
		*from = append(slices.Clip(key), 0)
		for i := range row {
			var err error
			if row[i] != nil {
				heads[i], err = scanners[i].Next(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s, at revision %d: %w", members[i].Name, revision, err)
			}
		}
		if time.Since(reported) > progressEvery {
			reported = time.Now()
			fmt.Fprintf(progress, "%s of %s keys compared, %s differ\n", units.Count(r.Keys), units.Count(total),
				units.Count(r.Different))
		}
	}
}

// count returns the number of keys that remain. In a sharded cluster, it also has the leaders close all ranges up to
// the revision, after which the member answers from its own replicas.
func (c *Command) count(ctx context.Context, m *member, from []byte, revision int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, end := c.span()
	r, err := m.client.Get(ctx, string(from), clientv3.WithRange(string(end)), clientv3.WithRev(revision),
		clientv3.WithSerializable(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return r.Count, nil
}

// add counts a key. row has its version at each member, or nil.
func (r *result) add(key []byte, revision int64, members []*member, row []*mvccpb.KeyValue, limit int) {
	if r.Keys++; !slices.ContainsFunc(row, func(kv *mvccpb.KeyValue) bool { return !same(kv, row[0]) }) {
		return
	}
	if r.Different++; r.Different > limit {
		return
	}
	d := difference{Key: string(key), Base64: slices.Clone(key), Revision: revision}
	for i, kv := range row {
		s := stateOf(kv)
		at := slices.IndexFunc(d.Variants, func(v variant) bool { return v.state == s })
		if at < 0 {
			at, d.Variants = len(d.Variants), append(d.Variants, variant{state: s})
		}
		d.Variants[at].Members = append(d.Variants[at].Members, members[i].Name)
	}
	r.Differences = append(r.Differences, d)
}

func (r *result) print(w io.Writer) {
	for _, d := range r.Differences {
		fmt.Fprintln(w, strconv.Quote(d.Key))
		for _, v := range d.Variants {
			if fmt.Fprintf(w, "  %s: ", strings.Join(v.Members, ", ")); v.Missing {
				fmt.Fprintln(w, "missing")
				continue
			}
			fmt.Fprintf(w, "value %.8s (%d bytes), created at %d, modified at %d, version %d, lease %x\n", v.Hash,
				v.Bytes, v.CreateRevision, v.ModRevision, v.Version, v.Lease)
		}
	}
	if more := r.Different - len(r.Differences); more > 0 {
		fmt.Fprintf(w, "and %s more; --limit lists them\n", units.Count(more))
	}
	var names, latest []string
	for _, m := range r.reachable() {
		names, latest = append(names, m.Name), append(latest, fmt.Sprint(m.Name, " at ", m.Revision))
	}
	switch {
	case r.Different > 0:
		fmt.Fprintf(w, "%s of %s keys differ at revision %d (latest revisions: %s).\n", units.Count(r.Different),
			units.Count(r.Keys), r.Revision, strings.Join(latest, ", "))
	case r.Complete:
		fmt.Fprintf(w, "%s agree on all %s keys at revision %d.\n", strings.Join(names, ", "), units.Count(r.Keys),
			r.Revision)
	case r.Keys > 0:
		fmt.Fprintf(w, "%s agree on the %s keys that were compared at revision %d.\n", strings.Join(names, ", "),
			units.Count(r.Keys), r.Revision)
	}
	for _, note := range r.Notes {
		fmt.Fprintln(w, "Note:", note)
	}
}
