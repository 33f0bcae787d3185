package etcd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
)

// labelsPatience is how long labels may wait for other members before that is logged. It covers a normal start.
const labelsPatience = 10 * time.Second

var errLabelsVote = errors.New("not all members have voted to allow labels: upgrade and start all members, or remove " +
	"those that stay down")

// labelsStale reports whether this member's record has other labels than its configuration.
func (r *replica) labelsStale() bool { return len(r.staleFlags()) > 0 }

// staleFlags names the flags whose values this member's record does not have.
func (r *replica) staleFlags() (flags []string) {
	for _, m := range r.Store.Members() {
		if m.ID == r.Member && m.Zone != r.Zone {
			flags = append(flags, "--zone")
		}
		if m.ID == r.Member && m.Priority != r.Priority {
			flags = append(flags, "--leader-priority")
		}
	}
	return flags
}

// requireLabelSupport returns an error unless all members are up, and run a release that has labels. The wire version
// of one that is down is that of its last connection, and it may come back with an earlier release.
func (r *replica) requireLabelSupport() error {
	for _, m := range r.Store.Members() {
		if m.ID != r.Member && r.Connected != nil && !r.Connected(process.ID(m.Replica)) {
			return fmt.Errorf("member %x is not connected, so its release is unknown: start it, or remove it", m.ID)
		}
	}
	return cmp.Or(r.requireVersionsKnown(), r.requireVersion(VersionLabels, "zones and leader priorities", ""))
}

// labelsObstacle returns why no labels may be put into the log yet, or nil.
func (r *replica) labelsObstacle() error {
	switch {
	case r.Store.UsesLabels():
		return nil
	case r.Byzantine:
		return cmp.Or(r.requireLabelSupport(), errLabelsVote)
	}
	return r.requireLabelSupport()
}

// LabelsPending names the flags whose labels this member cannot publish yet, if any, and says why.
func (s *Server) LabelsPending() (flags []string, why string) {
	if flags = s.registrar.staleFlags(); len(flags) > 0 {
		if err := s.registrar.labelsObstacle(); err != nil {
			return flags, strings.TrimPrefix(status.Convert(err).Message(), "etcdserver: ")
		}
	}
	return nil, ""
}

// publishLabels brings the zone and the leader priority in this member's record up to date.
func (r *registrar) publishLabels() {
	if !r.labelsStale() {
		return
	}
	if err := r.labelsObstacle(); err != nil {
		if r.labelsBlocked.IsZero() {
			r.labelsBlocked = time.Now()
		} else if !r.labelsWarned && time.Since(r.labelsBlocked) > labelsPatience {
			r.Log.Warn("the labels of this member have no effect yet", "flags", r.staleFlags(), "reason", err)
			r.labelsWarned = true
		}
		return
	}
	var err error
	if c := (&kv.LabelMember{ID: r.Member, Zone: r.Zone, Priority: r.Priority}); r.Byzantine {
		_, err = r.commit(r.life, kv.Encode(c.Attestation()))
	} else {
		_, err = r.propose(r.life, c)
	}
	if err != nil && r.life.Err() == nil {
		r.Log.Warn("could not publish the zone and leader priority of this member", "error", err)
	}
}

// voteForLabels votes for kv.LabelsVersion if some member has labels to publish. Like voteForVersion, it waits until
// all members appear to be upgraded.
func (t *byzantineTrust) voteForLabels() {
	vote := t.Store.LabelsVote(t.Self, t.labelsStale())
	if vote == nil || t.requireLabelSupport() != nil {
		return
	}
	if err := t.Store.PinLabels(); err != nil {
		t.Log.Error("could not vote for the cluster version: trying again", "error", err)
		return
	}
	t.cast(vote)
}

// checkPriority refuses to move the leadership to a member with a lower priority than this one's, which would soon hand
// it back.
func (r *replica) checkPriority(target *kv.Member) error {
	_, priorities := r.Store.Labels()
	if own := priorities[r.Self]; target.Priority < own {
		return status.Errorf(codes.FailedPrecondition, "etcdserver: member %s has the leader priority %d, so the "+
			"leadership would return to this member, which has %d: stop this member, which hands over first, or "+
			"restart it with a lower --leader-priority", target.Name, target.Priority.Level(), own.Level())
	}
	return nil
}
