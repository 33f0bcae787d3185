// Package migrate copies the keys of a running cluster to another one, and follows what changes until its
// clients are switched over. Both sides are spoken to by the API of etcd, so either may be etcd.
//
// What a key was put or created before, it is put or created before in the copy, too, for programs rely on it:
// locks are held by whoever has the oldest key. So a revision is never merged with another, and a key that was
// changed since its creation is written twice, at its place among those that were created and among those that
// were changed.
//
// The target's revision is raised above the source's, and compacted there, so that a client which resumes a watch
// from a revision of the source is told to read everything again. A target that cannot do that is reported.
//
// A key of the target says how far it is (markerKey). Whoever is interrupted while it follows goes on there.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd/backup"
)

// startOver is the way out when a copy cannot be continued.
const startOver = "remove the keys of the copy (etcdctl del --from-key '') and start again"

const (
	// maxRounds is how often the copy is compared while the source still changes. Leases expire also without clients.
	maxRounds = 5
	// quiet is how long the source must stay unchanged at least. A small one is compared between two writes.
	quiet = time.Second
)

var (
	// ErrNotEmpty says that the target has keys that are not of this migration.
	ErrNotEmpty = errors.New("the cluster to copy to already contains keys")
	// ErrInterrupted says that an earlier copy did not come to its end.
	ErrInterrupted = errors.New("an earlier copy to this cluster was interrupted before it was complete: " + startOver)
	// ErrOther says that the target is a copy of another cluster, or that another migration writes to it.
	ErrOther = errors.New("another migration has written to the cluster to copy to")
	// ErrCompacted says that the source has forgotten changes that were not copied yet.
	ErrCompacted = errors.New("the cluster to copy from has compacted changes that were not copied yet: " + startOver)
	// ErrExpired says that the copy has lost keys because nobody kept their leases.
	ErrExpired = errors.New("leases of the copy ran out while it was interrupted, and their keys are gone: " +
		startOver)
	// ErrDiffers says that the copy is not equal to the source.
	ErrDiffers = errors.New("the copy differs")
	// ErrWritten says that the source changed during every comparison.
	ErrWritten = errors.New("the cluster to copy from is still written to: stop its clients, and run the same " +
		"command again to continue")
)

// Options say what to copy, and for how long.
type Options struct {
	From, To *clientv3.Client
	Scratch  string // directory for a temporary backup of From

	// Protocol is that of From, if it is known. Backups of release 0.2 do not name it.
	Protocol string

	// Switch is closed when nobody writes to From any more. The rest is copied then, and compared.
	Switch <-chan struct{}

	Told func(Progress) // is called in between; it must be quick
}

// Progress says how far a migration is.
type Progress struct {
	Following bool  // the first copy is complete
	Revision  int64 // of the source, copied up to here
	Newest    int64 // of the source, as far as it is known
}

// A Result is a copy whose keys and leases were compared.
type Result struct {
	Keys, Leases int
	Revision     int64  // of the source
	Users        int    // users of the source, which were not copied
	Omits        string // what else was not copied: see backup.Omits
	// Lower says that the target's revision could not be raised above the source's.
	Lower bool
	// Obstacle is the target's reason for that, if it gave one.
	Obstacle string
}

// Run copies until the switch.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.Told == nil {
		o.Told = func(Progress) {}
	}
	ctx, cancel := context.WithCancel(ctx) // It ends the renewal of leases.
	defer cancel()
	now, err := o.header(ctx)
	if err != nil {
		return nil, err
	}
	t := &target{c: o.To, source: now.ClusterId, at: now.Revision, leases: make(map[int64]bool)}
	found, err := t.find(ctx)
	if err != nil {
		return nil, err
	}
	// The watch begins before the first copy, during which the source may compact what comes after.
	w, next := &watch{from: o.From}, t.at+1
	w.open(ctx, next)
	defer w.close()
	r := &Result{}
	if err := o.begin(ctx, t, r, found); err != nil {
		return nil, err
	}
	if t.at+1 < next { // The backup came from a member that was behind.
		w.open(ctx, t.at+1)
	}
	if err := o.follow(ctx, t, w); err != nil {
		return nil, err
	}
	if err := o.finish(ctx, t, w, r); err != nil {
		return nil, err
	}
	// A client that has seen the last revision resumes its watch at the next, which must be compacted, too.
	above, err := t.raise(ctx, r.Revision+2)
	if err != nil {
		return nil, err
	}
	r.Lower, r.Obstacle = !above, t.obstacle
	return r, t.write(ctx, []clientv3.Op{clientv3.OpDelete(markerKey)})
}

// header returns the cluster ID and the current revision of the source.
func (o *Options) header(ctx context.Context) (*pb.ResponseHeader, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	now, err := o.From.Get(ctx, markerKey)
	if err != nil {
		return nil, fmt.Errorf("read the cluster to copy from: %w", err)
	}
	return now.Header, nil
}

// begin makes the first copy, or resumes after one, and notes in r what the source has that is not copied.
func (o *Options) begin(ctx context.Context, t *target, r *Result, resume bool) (err error) {
	if resume { // First of all, because nobody renews the leases of the copy meanwhile.
		if err := o.resume(ctx, t); err != nil {
			return err
		}
	}
	name, err := o.snapshot(ctx)
	if err != nil {
		return err
	}
	f, err := backup.Open(name, backup.Options{Scratch: o.Scratch})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(name)) }()
	f.Protocol = cmp.Or(f.Protocol, o.Protocol)
	r.Users = len(f.Access.Users())
	f.Store = nil // Only the keys of the etcd API are copied.
	what, certain, err := f.Omits()
	if certain || f.Revision == 1 { // A source whose etcd API was never written to has its data elsewhere, if any.
		r.Omits = what
	}
	if err != nil || resume {
		return err
	}
	return o.copy(ctx, t, f)
}

// finish copies the rest and compares. The comparison counts only if the source did not change during it.
func (o *Options) finish(ctx context.Context, t *target, w *watch, r *Result) (err error) {
	if _, err := o.catchUp(ctx, t, w); err != nil {
		return err
	}
	for range maxRounds {
		var verdict error
		compared, over := t.at, time.After(quiet)
		if r.Leases, verdict = o.matchLeases(ctx, t); verdict == nil {
			r.Keys, verdict = o.compare(ctx)
		}
		<-over
		if r.Revision, err = o.catchUp(ctx, t, w); err != nil || t.at == compared {
			return cmp.Or(err, verdict)
		}
	}
	return ErrWritten
}

// snapshot saves a backup of the source in a file.
func (o *Options) snapshot(ctx context.Context) (name string, err error) {
	from, err := o.From.Snapshot(ctx)
	if err != nil {
		return "", fmt.Errorf("take a backup of the cluster to copy from: %w", err)
	}
	defer from.Close()
	name = filepath.Join(o.Scratch, "backup.db")
	f, err := os.Create(name)
	if err != nil {
		return "", err
	}
	_, err = f.ReadFrom(from)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", fmt.Errorf("save a backup of the cluster to copy from: %w", err)
	}
	return name, nil
}
