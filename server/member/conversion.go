package member

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/member/core"
)

// ErrMembership says that a data directory of etcd cannot become the member that was asked for.
var ErrMembership = errors.New("cannot convert this member")

// accessOf returns a text that every change of users, roles or the authentication switch alters.
func accessOf(f *backup.File) string { return fmt.Sprintf("%t %d", f.Access.On, f.Access.Revision) }

// convert returns the founders of the cluster that continues an etcd cluster, and which of them this member is.
//
// They are etcd's voters, as its database lists them. Its flags are not evidence: etcd ignores --initial-cluster and
// --initial-cluster-token after its first start, so they may differ on every host. With the same voters, a quorum of
// the new cluster is a quorum of the old one, and so has every acknowledged write: see backup.Open.
func (r *Restoration) convert(f *backup.File, o *core.Origin, done *Restored) (string, map[string][]string, error) {
	self, err := r.etcdSelf(f)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", ErrMembership, err)
	}
	founders, founder := make(map[string][]string), ""
	o.Token = "etcd"
	for _, m := range f.Members { // in the order of the database, which is the same on all members
		name := m.Name
		namesake := func(x kv.Member) bool { return x.Name == name && x.ID != m.ID }
		if name == "" || slices.ContainsFunc(f.Members, namesake) {
			name = core.Hex(m.ID)
		}
		if m.Learner {
			done.Warnings = append(done.Warnings, fmt.Sprintf("the learner %s is left out: %s", name, addLearner(&m)))
			continue
		}
		founders[name], o.Token = m.PeerURLs, o.Token+" "+core.Hex(m.ID)
		if m.ID == self.ID {
			founder = name
		}
	}
	if r.DefaultName {
		done.Name = cmp.Or(self.Name, founder)
	}
	switch {
	case r.DefaultFounders:
	case len(founders) == 1 && len(r.Founders) == 1: // A single member may move, for it cannot split.
		founder, founders = r.Name, r.Founders
	case !slices.Equal(peerURLs(founders), peerURLs(r.Founders)):
		return "", nil, fmt.Errorf("%w: etcd's members are at %s, but the flags say %s, which would split the "+
			"cluster: leave out --initial-cluster and --initial-advertise-peer-urls", ErrMembership,
			strings.Join(peerURLs(founders), ","), strings.Join(peerURLs(r.Founders), ","))
	}
	// Members of etcd 3.4 salt a password differently, and keep those hashes through upgrades. So only the auth
	// revision shows that one has missed a password change. Without passwords, the users and roles show every change.
	passwords := slices.ContainsFunc(f.Access.Users(), func(u string) bool { return !f.Access.User(u).NoPassword })
	o.Etcd = &core.EtcdState{Revision: f.Revision, Index: f.Index, Access: accessOf(f),
		Passwords: len(founders) > 1 && passwords && !r.WithoutUsers}
	if !passwords {
		f.Access.Revision = 1
	}
	for i := range f.Leases { // Healthy members may differ in this, and no client can rely on it after a restart.
		f.Leases[i].Remaining = 0
	}
	done.Converted, o.Unbound = true, false
	return founder, founders, nil
}

// etcdSelf returns the voter that wrote a data directory.
func (r *Restoration) etcdSelf(f *backup.File) (*kv.Member, error) {
	id := f.Directory.Self
	i := slices.IndexFunc(f.Members, func(m kv.Member) bool {
		return m.ID == id || id == 0 && (m.Name == r.Name || len(f.Members) == 1)
	})
	other := slices.IndexFunc(f.Members, func(m kv.Member) bool { return m.Name == r.Name })
	switch {
	case i < 0 && id == 0:
		return nil, fmt.Errorf("etcd has no member %s: add --name with this member's name", r.Name)
	case i < 0:
		return nil, fmt.Errorf("etcd's member %x was removed from its cluster, or never finished joining it: convert "+
			"the other members, and add this one with an empty data directory", id)
	case f.Members[i].Learner:
		return nil, fmt.Errorf("it is a learner: convert the voters first; %s", addLearner(&f.Members[i]))
	case !r.DefaultName && other >= 0 && f.Members[i].Name != r.Name:
		return nil, fmt.Errorf("the directory belongs to etcd's member %s, and not to %s: each member converts its "+
			"own directory", f.Members[i].Name, r.Name)
	}
	return &f.Members[i], nil
}

func addLearner(m *kv.Member) string {
	return fmt.Sprintf("when the new cluster runs, add it with \"etcdctl member add %s --learner --peer-urls=%s\", "+
		"and start it with an empty data directory", cmp.Or(m.Name, "NAME"), strings.Join(m.PeerURLs, ","))
}

// peerURLs returns the URLs of all founders, sorted.
func peerURLs(founders map[string][]string) []string {
	return slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(founders))...)))
}

// superseded returns an error if etcd has run on the directory since the conversion, and taken writes that the
// member's store lacks.
func superseded(id *core.Identity, dir string) error {
	if !id.Converted() || !backup.IsDirectory(dir) {
		return nil
	}
	f, err := backup.Open(backup.Database(dir), backup.Options{SkipDigest: true})
	if err != nil {
		return nil // The member does not depend on these files, so damage to them must not stop it.
	}
	defer f.Close()
	var change string
	switch was := id.Origin.Etcd; {
	case !id.Started && (f.Revision != was.Revision || f.Index != was.Index):
		return ErrEtcd
	case f.Revision != was.Revision:
		change = fmt.Sprintf("went from revision %d to %d", was.Revision, f.Revision)
	case was.Access != "" && accessOf(f) != was.Access:
		change = "changed users, roles or authentication"
	default:
		return nil
	}
	if !id.Started { // etcd 3.4 may not advance its index for the authentication switch.
		return ErrEtcd
	}
	return fmt.Errorf("etcd has run on %s since the conversion, and %s, so the directory has two histories. To keep "+
		"etcd's, remove %s, and start again: that prints the command that converts it without reusing revisions. To "+
		"keep Althing's, move %s elsewhere", dir, change, ownPaths(dir, ownFiles...), filepath.Join(dir, "member"))
}

// HasData reports whether a directory belongs to a member of Althing or etcd, whose flags for founding a cluster then
// have no effect.
func HasData(dir string) bool { return hasIdentity(osDir(dir)) || backup.IsDirectory(dir) }
