package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"althing/protocol/dynamo"
	"althing/server/kv"
)

// ExpiryWireVersion is the first wire version that knows deadlines, batches and views.
const ExpiryWireVersion = 10

// expiryKey records in the store that all members agree on how far the cluster has come with expiry. Without it, a
// member that starts while another one is down could not know the release of that one.
const expiryKey = "/althing/features/expiry"

// The values of expiryKey.
const (
	expirySupported = "supported" // All members have had ExpiryWireVersion. One may still be rolled back.
	expiryUsed      = "used"      // Records have deadlines, so members of earlier releases are refused.
)

// A Release is the wire version of a member; negative if the member has not been reached since this one started.
type Release struct {
	Member      string
	WireVersion int
}

// An upgrade tracks whether all members know the commands and records of ExpiryWireVersion.
type upgrade struct {
	complete atomic.Bool // as of the last check
	used     atomic.Bool // This member has stored a deadline, or the cluster has recorded that one did.
}

// expiryState returns the value of expiryKey and its revision; 0 if there is none.
func (l *Local) expiryState() (state string, revision int64) {
	if store := l.agreed.Load(); store != nil {
		if r, err := store.Range(&kv.Range{Key: []byte(expiryKey)}); err == nil && len(r.KVs) > 0 {
			return string(r.KVs[0].Value), r.KVs[0].Mod
		}
	}
	return "", 0
}

// judgeUpgrade returns why some member is known to be too old, and why it is unknown whether one is.
func judgeUpgrade(releases []Release, state string) (older, unknown error) {
	for _, r := range releases {
		switch {
		case state == expiryUsed: // A member that is too old is not let in.
		case r.WireVersion < 0 && state == "":
			unknown = &Refusal{Why: Busy, Text: fmt.Sprintf("member %s has not been reached yet, so it is unknown "+
				"whether its release supports this request: start it, or remove it", r.Member)}
		case r.WireVersion >= 0 && r.WireVersion < ExpiryWireVersion:
			older = &Refusal{Why: Invalid, Text: fmt.Sprintf("member %s runs an earlier release, which does not "+
				"support this request: upgrade it first", r.Member)}
		}
	}
	return older, unknown
}

func (l *Local) checkUpgrade() (older, unknown error) {
	state, _ := l.expiryState()
	if state == expiryUsed {
		l.upgrade.used.Store(true)
	}
	older, unknown = judgeUpgrade(l.Releases(), state)
	l.upgrade.complete.Store(older == nil && unknown == nil)
	return older, unknown
}

// Upgraded returns a Refusal unless all members are known to have ExpiryWireVersion.
func (l *Local) Upgraded() error {
	older, unknown := l.checkUpgrade()
	if older != nil {
		return older
	}
	return unknown
}

// adapt returns the command to send for c: with the time of this member, or in a form that earlier releases know.
func (l *Local) adapt(c dynamo.Command) (*dynamo.Command, error) {
	expires := c.Expires()
	has := func(a dynamo.Action) bool {
		return slices.ContainsFunc(c.Changes, func(x dynamo.Change) bool { return x.Do == a })
	}
	confirmed := l.clockConfirmed()
	recent := expires || c.Batch != nil || has(dynamo.Persist) || has(dynamo.Overwrite)
	var older, unknown error
	// The last check may be a second old, or not have happened yet. That does for commands that can fall back.
	if !confirmed || recent && !l.upgrade.used.Load() {
		older, unknown = l.checkUpgrade()
	}
	switch {
	case older != nil && len(c.Changes) == 1 && has(dynamo.Overwrite): // No key has a deadline to keep.
		c.Changes, recent = []dynamo.Change{{Do: dynamo.Assign, Value: c.Changes[0].Value}}, false
	case older != nil && recent:
		return nil, older
	case unknown != nil && expires:
		return nil, unknown
	}
	if !recent && !l.upgrade.complete.Load() {
		c.View, c.Recheck, c.Now = dynamo.View{}, "", 0
		return &c, nil
	}
	c.Now, c.Unconfirmed = cmp.Or(c.Now, dynamo.InstantOf(l.Now())), !confirmed
	return &c, nil
}

// UsesExpiry reports whether the cluster is known to have stored a deadline.
func (l *Local) UsesExpiry() bool {
	state, _ := l.expiryState()
	return state == expiryUsed || l.upgrade.used.Load()
}

// FollowUpgrade keeps expiryKey up to date. Each member calls it periodically.
func (a *Agreed) FollowUpgrade(ctx context.Context, leads bool) error {
	l := a.local
	state, revision := l.expiryState()
	older, unknown := l.checkUpgrade()
	var op kv.Op
	switch {
	case state == expiryUsed:
		return nil
	case l.upgrade.used.Load():
		op = &kv.Put{Key: []byte(expiryKey), Value: []byte(expiryUsed)}
	case leads && state == "" && older == nil && unknown == nil:
		op = &kv.Put{Key: []byte(expiryKey), Value: []byte(expirySupported)}
	case leads && state != "" && older != nil:
		op = &kv.DeleteRange{Key: []byte(expiryKey)}
	default:
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, majorityWait)
	defer cancel()
	_, err := a.compareAndSwap(ctx, []byte(expiryKey), revision, op)
	return err
}
