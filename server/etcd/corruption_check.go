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
	// compareTimeout bounds a comparison: members read all their keys and values for it.
	compareTimeout = 2 * time.Minute
	// connectTimeout is how long a member that starts waits for a connection to another one.
	connectTimeout = 2 * time.Second
	// lagTimeout is how long another member may take to get to the revision.
	lagTimeout = 5 * time.Second
)

// ErrDiffers says that a member does not hold what the others hold.
var ErrDiffers = errors.New("the keys and values of this member differ from those of the other members")

// A digest is what a member says it holds as of a revision.
type digest struct {
	member *kv.Member
	sum    uint32
}

// digests returns the digests of the members as of a revision, this one's first. Members that cannot tell are
// left out: they are not reached, have compacted the revision, or run an earlier release.
func (s *Server) digests(ctx context.Context, revision int64, meet time.Duration) ([]digest, error) {
	own, err := s.Store.HashKV(revision)
	if err != nil {
		return nil, err
	}
	members := s.Store.Members()
	said := make([]*uint32, len(members))
	var asked sync.WaitGroup
	for i := range members {
		if to := process.ID(members[i].Replica); to != s.Self {
			asked.Go(func() { said[i] = s.digestOf(ctx, to, revision, meet) })
		}
	}
	asked.Wait()
	var all []digest
	for i := range members {
		switch {
		case process.ID(members[i].Replica) == s.Self:
			all = slices.Insert(all, 0, digest{&members[i], visibleHash(own.Sum)})
		case said[i] != nil:
			all = append(all, digest{&members[i], *said[i]})
		}
	}
	return all, ctx.Err()
}

// digestOf asks another member, which may be a little behind, or not connected yet.
func (s *Server) digestOf(ctx context.Context, to process.ID, revision int64, meet time.Duration) *uint32 {
	var h pb.HashKVResponse
	begun, c := time.Now(), &peerConn{s.Group, to}
	for {
		err := c.Invoke(ctx, pb.Maintenance_HashKV_FullMethodName, &pb.HashKVRequest{Revision: revision}, &h)
		switch {
		case err == nil:
			return &h.Hash
		case errors.Is(err, rpctypes.ErrGRPCNoLeader) && time.Since(begun) < meet:
		case isFutureRevision(err) && time.Since(begun) < lagTimeout:
		default:
			return nil
		}
		if !pause(ctx, forwardPause) {
			return nil
		}
	}
}

// isFutureRevision reports whether a member has not applied a revision yet.
func isFutureRevision(err error) bool {
	return status.Convert(err).Message() == rpctypes.ErrorDesc(rpctypes.ErrGRPCFutureRev)
}

// AgreesAtStart compares this member with the others. It returns an error that wraps ErrDiffers if more of them
// hold something else than hold the same.
func (s *Server) AgreesAtStart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	revision, _ := s.Store.Revisions()
	if revision <= 1 || s.Store.Sharded() {
		return nil // nothing was written, it is still to come, or members hold different keys
	}
	all, err := s.digests(ctx, revision, connectTimeout)
	if errors.Is(err, context.DeadlineExceeded) || len(all) == 0 {
		return nil // a member that was removed, or others that take too long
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
	s.Log.Info("compared the data with the other members", "revision", revision, "same", same, "different", others)
	if len(others) > len(same) {
		return fmt.Errorf("%w: see %s at revision %d", ErrDiffers, strings.Join(others, ", "), revision)
	}
	return nil
}

// compareAll compares the members now and then while this one leads, and raises the alarm CORRUPT for those that
// differ from most.
func (s *Server) compareAll() {
	for s.CompareEvery > 0 && pause(s.life, s.CompareEvery) {
		if _, leads := s.leading(); !leads {
			continue
		}
		if s.Store.Sharded() {
			s.Log.Warn("the data of the members are not compared any more, because they hold different ranges")
			return
		}
		ctx, cancel := context.WithTimeout(s.life, compareTimeout)
		revision, _ := s.Store.Revisions()
		all, err := s.digests(ctx, revision, 0)
		cancel()
		if err != nil {
			s.Log.Warn("could not compare the data of the members", "revision", revision, "error", err)
		}
		for _, d := range differing(all) {
			s.Log.Error("a member holds other keys and values than the others: replace it",
				"member", d.member.Name, "revision", revision)
			alarm := &kv.SetAlarm{Alarm: kv.Alarm{Member: d.member.ID, Kind: kv.Corrupt}, Raise: true}
			if _, err := s.propose(s.life, alarm); err != nil {
				s.Log.Error("could not raise the alarm CORRUPT", "member", d.member.Name, "error", err)
			}
		}
	}
}

// differing returns the members that do not hold what most hold; if as many hold one thing as another, what the
// first one holds counts.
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
