package consortium

import (
	"bytes"
	"context"
	"slices"
	"time"

	"althing/process"
	"althing/server/consortium/governance"
	"althing/server/kv"
)

// The store decides who the members are, and the log follows it. Any member submits the log's change, and the others
// vote for it once their own store has passed the change that prescribes it. So when the log drops a member, an honest
// one that stays has the store's data at that point, and neither group needs the removed one any more.
//
// A member whose store lags drops the log's messages about the change. Its store catches up without the log, and the
// log then repeats them, or sends a snapshot.

// submitElections bounds one attempt at a change of the log, in election timeouts.
const submitElections = 10

// logChange returns the Cmd of the Members request that makes the log follow a document; nil if the members stay.
func logChange(d *governance.Document) []byte {
	joined, left := d.Difference()
	if joined == nil && left == nil {
		return nil
	}
	var c kv.MemberChange
	if joined != nil {
		c.Upsert = &kv.Member{Replica: uint16(joined.Replica), ID: joined.ID, PeerURLs: joined.PeerURLs}
	}
	if left != nil {
		c.Remove = left.ID
	}
	return kv.EncodeMembers(process.Group{Voters: d.Members.Voters(), Outgoing: d.Previous.Voters()}, c)
}

// prescribed implements kv.Options.Prescribed. It accepts past changes too, because the log may lag behind the store.
// The log refuses to repeat one: it names the voters that it changes, and replica IDs never return.
func (m *Mode) prescribed(cmd []byte) bool {
	v := m.view.Load()
	return len(cmd) > 0 && slices.ContainsFunc(v.chain, func(d *governance.Document) bool {
		return d.Era <= v.passed && bytes.Equal(cmd, logChange(d))
	})
}

// nextLogChange returns the change that is due in a log with these voters and this highest replica ID, or nil.
func (v *view) nextLogChange(voters []process.ID, last process.ID) []byte {
	for _, d := range v.chain {
		joined, left := d.Difference()
		due := joined != nil && joined.Replica > last || joined == nil && left != nil
		if due && d.Era <= v.passed && slices.Equal(voters, d.Previous.Voters()) {
			return logChange(d)
		}
	}
	return nil
}

// settled reports whether the log has the members of a view.
func (m *Mode) settled(v *view) bool {
	return v.passed == v.era && slices.Equal(m.Host.Store.State().Group.Voters, v.voters)
}

// follow acts on each new configuration of the store, until ctx ends.
func (m *Mode) follow(ctx context.Context) {
	h := m.Host
	for announced := uint64(0); ; {
		v := m.view.Load()
		if v.era > announced {
			announced = v.era
			m.announce(v)
		}
		var retry <-chan time.Time
		if v.era > 1 {
			h.MinWireVersion.Store(wireVersion)
			if err := m.amend(); !m.changeLog(ctx, v) || err != nil { // The disk monitor reports a full disk.
				retry = h.Clock.After(h.Heartbeat)
			}
		}
		select {
		case <-v.outdated:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// announce logs the configuration in force.
func (m *Mode) announce(v *view) {
	chain := m.documents(v)
	d := chain[len(chain)-1]
	var names []string
	for _, member := range d.Members {
		names = append(names, member.Name)
	}
	log := m.Host.Log.With("era", d.Era, "members", names)
	if len(d.Policies) > 0 {
		log = log.With("policies", governance.Fingerprint(d.Policies))
	}
	if d.Era > 1 {
		log.Info("the consortium has changed its configuration")
	}
	if given := m.settings.Policies; len(given) > 0 && !bytes.Equal(given, d.Policies) {
		log.Warn("--policies is ignored, because other policies are in force: althing tx config prints them, and " +
			"althing tx change policies changes them")
	}
}

// changeLog submits the change of the log that is due, if any. It reports whether the log had followed the view.
func (m *Mode) changeLog(ctx context.Context, v *view) bool {
	h := m.Host
	if m.settled(v) {
		return true
	}
	due := func() []byte { return v.nextLogChange(h.Store.State().Group.Voters, h.Store.LastReplica()) }
	// The pause lets the other stores pass the change, and usually leaves the request to one member.
	turn := time.Duration(slices.Index(v.voters, h.Self.Replica()))
	if turn < 0 || due() == nil || !h.Sleep(ctx, (2+2*turn)*h.Heartbeat) {
		return false
	}
	if cmd := due(); cmd != nil {
		ctx, cancel := context.WithTimeout(ctx, submitElections*h.Election)
		defer cancel()
		if _, err := h.Group.Do(ctx, process.Members, cmd); err != nil {
			h.Log.Debug("the log has not followed the change of the members yet", "error", err)
		}
	}
	return false
}
