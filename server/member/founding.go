package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/process"
	"althing/server/etcd/backup"
	"althing/server/kv"
)

// An origin says what a restored member founds its cluster with.
type origin struct {
	Token string `json:"token"`
	// Digest identifies the restored data. It is a part of the cluster ID, so that members which were restored with
	// other data, or not at all, never count toward the same quorum.
	Digest string `json:"digest"`
	// Founders are the names of the founding members, in the order of their replica IDs.
	Founders []string `json:"founders"`
	// Unbound says that the restore was told no founders, so the flags of the first start name them.
	Unbound bool `json:"unbound,omitempty"`
	// Etcd is set if the data were converted from a directory of etcd.
	Etcd *etcdState `json:"etcd,omitempty"`
}

// found returns the identity of one founder, and has write put all of them into the store.
func (o *origin) found(
	name string, founders map[string][]string, write func(process.Group, []kv.Member) error,
) (*identity, error) {
	token := o.Token
	if o.Etcd == nil { // The names of backups contain member IDs, which therefore must not be those of the old cluster.
		token += "\nrestored " + o.Digest
	}
	id, group, members, err := found(name, token, founders)
	if err != nil {
		return nil, err
	}
	o.Founders = slices.Sorted(maps.Keys(founders))
	if o.Etcd != nil { // A member that was behind never starts, and has to be found by its name to be replaced.
		for i := range members {
			members[i].Name = o.Founders[i]
		}
	}
	id.Cluster = digest("restored", hex(id.Cluster), o.Digest) | 1
	id.table, id.Restored, id.Origin = tableOf(0, members), true, o
	return id, write(group, members)
}

// beginExisting checks the settings of a member that has a store, and completes the identity of a restored one at its
// first start.
func (m *Member) beginExisting(id *identity, o kv.Options) error {
	c, founders := &m.c, m.c.Founders
	if from := id.Origin; from != nil && !id.Started {
		if err := m.bind(id, o); err != nil {
			return err
		}
		if byzantine(c.Protocol) && id.converted() && from.Etcd.Passwords {
			return fmt.Errorf("members of etcd may store different hashes of one password, and protocol %s needs "+
				"identical data: restore all members from one snapshot of etcd instead", c.Protocol.Name)
		}
		founders = make(map[string][]string)
		for _, name := range from.Founders {
			founders[name] = nil
		}
	}
	if err := c.fits(id); err != nil {
		return err
	}
	if what := backup.Omits(c.Protocol.Name); what != "" && !id.Started && !consortium(c.Protocol) {
		m.log.Warn("the restored backup contains " + what)
	}
	if byzantine(c.Protocol) && len(id.Keys) == 0 { // Its store is from a backup.
		return c.Signing.takeKeys(id, founders)
	}
	return nil
}

// bind gives a restored member the name and the founders of its first start, if the restore left them open. So a
// restore needs no more than a file and a directory, as Kubernetes documents it for etcd.
func (m *Member) bind(id *identity, o kv.Options) error {
	c, from := &m.c, id.Origin
	founders := map[string][]string{c.Name: c.PeerURLs}
	switch {
	case from.Unbound && len(c.Founders) > 0 && c.Discover == nil:
		founders = c.Founders
	case from.Unbound && id.Name != c.Name:
		return fmt.Errorf("%s was restored without --name and --initial-cluster, and this member's flags do not list "+
			"the founders of a new cluster. Restore it again into an empty directory: with --name=%s for a cluster of "+
			"this member alone, which others can then join, or on every member with its --name and the same "+
			"--initial-cluster", c.Dir, c.Name)
	case !from.Unbound && (!id.converted() || len(from.Founders) > 1):
		return nil
	}
	bound, err := from.found(c.Name, founders, func(g process.Group, members []kv.Member) error {
		return kv.SetFounders(o, g, members)
	})
	// A start that was interrupted may have taken part already: its peers know its data, and its store has moved on.
	again := bound != nil && bound.Cluster == id.Cluster && bound.Member == id.Member
	switch {
	case errors.Is(err, kv.ErrFounded) && !again:
		return fmt.Errorf("%w: start with the same --name and --initial-cluster as at first", err)
	case err != nil && !errors.Is(err, kv.ErrFounded):
		return err
	case again:
		bound.Incarnation, bound.Incarnations = id.Incarnation, id.Incarnations
	}
	*id = *bound
	return nil
}

// lonelyElections is how many election timeouts a restored member waits for another founder before it says why none
// may come.
const lonelyElections = 8

// watchFounders logs the way out for a restored member that no other founder accepts.
func (m *Member) watchFounders(ctx context.Context) {
	if m.id.Origin == nil {
		return
	}
	select {
	case <-time.After(lonelyElections * m.c.Election):
	case <-ctx.Done():
		return
	}
	m.idMu.Lock()
	lonely := len(m.id.Peers) > 1 && len(m.id.Incarnations) == 0
	m.idMu.Unlock()
	switch {
	case !lonely:
	case m.id.converted():
		m.log.Error("no other member has accepted this one since its conversion. If the others run and have a "+
			"leader, etcd had stopped here before it had all writes, and the others have them: stop this member; "+
			m.wayOut()+". If they have no leader, convert and start a majority of etcd's members",
			"etcd revision", m.id.Origin.Etcd.Revision, "founders", m.id.Origin.Founders)
	default:
		m.log.Error("no other member has accepted this one since its restore: restore all founders from the same "+
			"file, with the same --initial-cluster, --bump-revision and --min-revision, and start them",
			"founders", m.id.Origin.Founders)
	}
}
