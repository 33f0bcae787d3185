package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
)

const (
	// compareTimeout bounds a comparison, for which members read all their keys and values.
	compareTimeout = 2 * time.Minute
	// connectTimeout is how long a starting member waits for a connection to another one.
	connectTimeout = 2 * time.Second
	// lagTimeout is how long another member may take to reach the revision.
	lagTimeout = 5 * time.Second
	// forkRechecks is how often a difference must recur if the protocol rolls back. Each time, the revision is deeper
	// in the log by at least the confirmations of one write.
	forkRechecks = 2
)

// ErrDiffers says that a member's data differs from that of the others.
var ErrDiffers = errors.New("the keys and values of this member differ from those of the other members")

// A corruptionChecker compares the hashes of the members' data.
type corruptionChecker struct {
	*replica
	keys    Keyspace
	propose proposeFunc
}

// A digest is the hash of a member's data as of a revision.
type digest struct {
	member *kv.Member
	sum    uint32
}

// compare is digests within a time limit, and without the differences that a rollback is about to remove.
func (c *corruptionChecker) compare(ctx context.Context, revision int64, connectWait time.Duration) ([]digest, error) {
	rechecks, limit := 0, compareTimeout
	if c.RollsBack {
		rechecks = forkRechecks
		// The others use a barrier in each round, and this member between two rounds.
		limit += (1 + 2*forkRechecks) * c.timeout()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return recheck(rechecks, func() error { return c.barrier(ctx) },
		func() ([]digest, error) { return c.digests(ctx, revision, connectWait) })
}

// recheck repeats a comparison that finds a difference, at most some times and each time after a barrier. A fork ends
// with a rollback, whereas corruption stays. It returns no digests if it cannot tell which of the two it has found.
func recheck(times int, barrier func() error, compare func() ([]digest, error)) ([]digest, error) {
	all, err := compare()
	for ; times > 0 && len(differing(all)) > 0; times-- {
		if err := barrier(); err != nil {
			return nil, fmt.Errorf("catch up to compare again: %w", err)
		}
		all, err = compare()
	}
	return all, err
}

// digests returns the digests of the members as of a revision, this member's first. It omits members that are
// unreachable, have compacted the revision, or run an earlier release.
func (c *corruptionChecker) digests(ctx context.Context, revision int64, connectWait time.Duration) ([]digest, error) {
	own, err := c.keys.Hash(revision)
	if err != nil {
		return nil, err
	}
	members := c.Store.Members()
	said := make([]*uint32, len(members))
	var asked sync.WaitGroup
	for i := range members {
		if to := process.ID(members[i].Replica); to != c.Self {
			asked.Go(func() { said[i] = c.digestOf(ctx, to, revision, connectWait) })
		}
	}
	asked.Wait()
	var all []digest
	for i := range members {
		switch {
		case process.ID(members[i].Replica) == c.Self:
			all = slices.Insert(all, 0, digest{&members[i], visibleHash(own.Sum)})
		case said[i] != nil:
			all = append(all, digest{&members[i], *said[i]})
		}
	}
	return all, ctx.Err()
}

// digestOf asks another member for its hash, and retries while that member lags or is not connected yet.
func (c *corruptionChecker) digestOf(
	ctx context.Context, to process.ID, revision int64, connectWait time.Duration,
) *uint32 {
	var h pb.HashKVResponse
	begun, conn := time.Now(), &peerConn{c.Group, to}
	for {
		err := conn.Invoke(ctx, pb.Maintenance_HashKV_FullMethodName, &pb.HashKVRequest{Revision: revision}, &h)
		switch {
		case err == nil:
			return &h.Hash
		case errors.Is(err, rpctypes.ErrGRPCNoLeader) && time.Since(begun) < connectWait:
		case isFutureRevision(err) && time.Since(begun) < lagTimeout:
		default:
			return nil
		}
		if !pause(ctx, forwardPause) {
			return nil
		}
	}
}

// isFutureRevision reports whether err says that a member has not applied a revision yet.
func isFutureRevision(err error) bool {
	return status.Convert(err).Message() == rpctypes.ErrorDesc(rpctypes.ErrGRPCFutureRev)
}

// checkAtStart implements Server.AgreesAtStart.
func (c *corruptionChecker) checkAtStart(ctx context.Context) error {
	revision, _ := c.Store.Revisions()
	if revision <= 1 {
		return nil // Nothing was written, or it has not arrived yet.
	}
	all, err := c.compare(ctx, revision, connectTimeout)
	if errors.Is(err, context.DeadlineExceeded) || len(all) == 0 {
		if err != nil && !errors.Is(err, errNoHash) {
			c.Log.Warn("could not compare the data with the other members", "revision", revision, "error", err)
		}
		return nil // This member was removed, the others are too slow, or members hold different ranges.
	}
	if err != nil {
		return err
	}
	var same, others []string
	for _, d := range all[1:] {
		if d.sum == all[0].sum {
			same = append(same, d.member.Name)
		} else {
			others = append(others, d.member.Name)
		}
	}
	c.Log.Info("compared the data with the other members", "revision", revision, "same", same, "different", others)
	if len(others) > len(same) {
		return fmt.Errorf("%w: see %s at revision %d", ErrDiffers, strings.Join(others, ", "), revision)
	}
	return nil
}

// run compares the members periodically while this one leads, and raises the alarm CORRUPT for those in the minority.
func (c *corruptionChecker) run() {
	for c.CompareEvery > 0 && pause(c.life, c.CompareEvery) {
		if _, leads := c.leading(); !leads {
			continue
		}
		revision, _ := c.Store.Revisions()
		all, err := c.compare(c.life, revision, 0)
		if errors.Is(err, errNoHash) {
			c.Log.Warn("the data of the members are not compared any more, because they hold different ranges")
			return
		}
		if err != nil {
			c.Log.Warn("could not compare the data of the members", "revision", revision, "error", err)
		}
		for _, d := range differing(all) {
			c.Log.Error("a member holds other keys and values than the others: replace it",
				"member", d.member.Name, "revision", revision)
			alarm := &kv.SetAlarm{Alarm: kv.Alarm{Member: d.member.ID, Kind: kv.Corrupt}, Raise: true}
			if _, err := c.propose(c.life, alarm); err != nil {
				c.Log.Error("could not raise the alarm CORRUPT", "member", d.member.Name, "error", err)
			}
		}
	}
}

// differing returns the digests that differ from the most common one. In a tie, the first digest wins.
func differing(all []digest) []digest {
	counts, most := make(map[uint32]int), uint32(0)
	for i, d := range all {
		if counts[d.sum]++; i == 0 {
			most = d.sum
		}
	}
	for _, d := range all {
		if counts[d.sum] > counts[most] {
			most = d.sum
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(d digest) bool { return d.sum == most })
}
