package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// A bootstrap establishes the identity of a starting member: it founds a cluster, joins one, or resumes.
type bootstrap struct {
	config *Config
	host   *deploy.Host
	mode   deploy.Mode
	advice *advisor
	// restarted says that the member has already run in this process, so its directory cannot be a new one.
	restarted bool
}

// identity returns the member's identity, which is durable. For a founder it adds the first members to o.
func (b *bootstrap) identity(ctx context.Context, o *kv.Options) (*core.Identity, error) {
	dir := b.host.Dir
	if err := repairIdentity(b.host); err != nil {
		return nil, err
	}
	id, err := loadIdentity(dir, b.mode)
	switch {
	case err != nil:
	case id == nil && b.restarted:
		err = fmt.Errorf("%s was emptied while this member ran: %w", dir.Path, core.ErrLost)
	case id == nil || !id.Restored && !id.Started:
		id, err = b.create(ctx, id, o)
	default:
		err = b.resume(id, *o)
	}
	if err != nil {
		return nil, err
	}
	if id.Protocol = b.config.Protocol.Name; !id.Amended {
		id.Variant = b.config.Protocol.Variant
	}
	if id.Incarnation == 0 {
		id.Incarnation = rand.Uint64() | 1
	}
	if !id.Started { // The incarnation must be durable before a peer learns it.
		if err := errors.Join(saveFloor(id, dir.Path), id.Save(dir)); err != nil {
			return nil, err
		}
	}
	return id, nil
}

// checkSettings returns an error if the settings are not those of the member in the directory.
func (b *bootstrap) checkSettings(id *core.Identity) error {
	switch c := b.config; {
	case id.Name != c.Name:
		return fmt.Errorf("%s belongs to member %s", c.Dir, id.Name)
	case id.JustRestored():
	case id.ProtocolName() != c.Protocol.Name:
		return fmt.Errorf("%s was created with protocol %s, and %s cannot read its log: start with "+
			"--protocol=%[2]s", c.Dir, id.ProtocolName(), c.Protocol.Name)
	case id.Amended:
	case id.Variant != c.Protocol.Variant:
		return b.mode.VariantError(id.Variant)
	}
	return nil
}

// create returns the identity of a member that has never run. earlier is that of an interrupted attempt, or nil.
func (b *bootstrap) create(ctx context.Context, earlier *core.Identity, o *kv.Options) (*core.Identity, error) {
	c := b.config
	if earlier != nil {
		if err := b.checkSettings(earlier); err != nil {
			return nil, err
		}
	}
	if c.ForceNewCluster {
		return nil, fmt.Errorf("%w: %s has none", errNoData, c.Dir)
	}
	if id := b.mode.Unregistered(earlier); id != nil {
		return id, nil
	}
	if c.Discover != nil {
		if err := c.Discover(ctx, c); err != nil {
			return nil, err
		}
	}
	if len(c.Join) > 0 || len(c.Others) > 0 {
		if earlier != nil {
			return earlier, nil
		}
		return b.join(ctx)
	}
	id, records, err := core.Found(cmp.Or(c.Founder, c.Name), c.Token, c.Founders)
	if err != nil {
		return nil, err
	}
	if earlier != nil && earlier.Member != id.Member {
		return nil, fmt.Errorf("%s belongs to another cluster or member: start with the same --initial-cluster and "+
			"--initial-cluster-token as at first, or use an empty directory", c.Dir)
	}
	if err := b.mode.Found(id, c.Founders); err != nil {
		return nil, err
	}
	b.host.Founding, id.Name = true, c.Name
	o.Group, o.Members = firstMembers(records)
	return id, nil
}

// firstMembers returns the first group and member list of a cluster. The records have no names, because a name in the
// store means that the member has started.
func firstMembers(founders []core.Record) (group process.Group, members []kv.Member) {
	for _, r := range founders {
		group.Voters = append(group.Voters, r.Replica)
		members = append(members, kv.Member{Replica: uint16(r.Replica), ID: r.ID, PeerURLs: r.PeerURLs})
	}
	return group, members
}

// foundRestored returns the identity of one founder of a restored cluster, and has write put all of them into the
// store. The identity is also returned if write fails.
func foundRestored(
	from *core.Origin, name string, founders map[string][]string, write func(process.Group, []kv.Member) error,
) (*core.Identity, error) {
	id, records, err := from.Found(name, founders)
	if err != nil {
		return nil, err
	}
	group, members := firstMembers(records)
	if from.Etcd != nil { // A member that was behind never starts, and has to be found by its name to be replaced.
		for i := range members {
			members[i].Name = records[i].Name
		}
	}
	return id, write(group, members)
}

// resume checks the settings of a member that has a store, and completes the identity of a restored one at its first
// start.
func (b *bootstrap) resume(id *core.Identity, o kv.Options) error {
	if err := checkRestoredProtocol(id, b.config); err != nil {
		return err
	}
	founders := b.config.Founders
	if from := id.Origin; from != nil && !id.Started {
		if err := b.bind(id, o); err != nil {
			return err
		}
		founders = make(map[string][]string)
		for _, name := range from.Founders {
			founders[name] = nil
		}
	}
	if err := b.checkSettings(id); err != nil {
		return err
	}
	return b.mode.Resume(id, founders)
}

// bind gives a restored member the name and the founders of its first start, if the restore left them open. So a
// restore needs no more than a file and a directory, as Kubernetes documents it for etcd.
func (b *bootstrap) bind(id *core.Identity, o kv.Options) error {
	c, from := b.config, id.Origin
	founders := map[string][]string{c.Name: c.PeerURLs}
	switch {
	case from.Unbound && len(c.Founders) > 0 && c.Discover == nil:
		founders = c.Founders
	case from.Unbound && id.Name != c.Name:
		return fmt.Errorf("%s was restored without --name and --initial-cluster, and this member's flags do not list "+
			"the founders of a new cluster. Restore it again into an empty directory: with --name=%s for a cluster of "+
			"this member alone, which others can then join, or on every member with its --name and the same "+
			"--initial-cluster", c.Dir, c.Name)
	case !from.Unbound && (!id.Converted() || len(from.Founders) > 1):
		return nil
	}
	// The store applies no entries, so it needs no other options.
	o = kv.Options{Dir: o.Dir, FS: o.FS, Log: o.Log, MemTableBytes: o.MemTableBytes, Digest: o.Digest}
	bound, err := foundRestored(from, c.Name, founders, func(g process.Group, members []kv.Member) error {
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
