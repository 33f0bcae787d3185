// Package backup implements the commands that bring data into a new cluster: restore, backup, snapshot and
// migrate.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/internal/connect"
	"althing/internal/terminal"
	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/member"
)

// RestoreCommand is "althing restore", which creates the data directory of a founding member from a backup, with the
// flags of "etcdutl snapshot restore". With --prefix, it writes keys into a running cluster instead.
type RestoreCommand struct {
	File string `arg:""`
	PointFlags

	Name                     string   `placeholder:"NAME"`
	DataDir                  string   `placeholder:"DIR"`
	InitialCluster           []string `placeholder:"NAME=URL"`
	InitialClusterToken      string   `default:"althing-cluster"`
	InitialAdvertisePeerURLs []string `name:"initial-advertise-peer-urls"`

	SkipHashCheck bool
	BumpRevision  *uint64 `placeholder:"N"`
	MinRevision   uint64  `placeholder:"N"`
	MarkCompacted bool
	WithoutUsers  bool
	Output        string `short:"o" enum:"text,json" default:"text"`

	Prefix    *string `placeholder:"KEY"`
	Prune     bool
	Endpoints []string `placeholder:"URL"`
	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (RestoreCommand) FlagHelp() map[string]string {
	return map[string]string{
		"file": "A backup written by etcdctl snapshot save, from Althing or etcd; the --backup-url of a " +
			"cluster; or the data directory of a stopped etcd.",
		"prefix": "Create no member, but write the keys with this prefix into the running cluster at --endpoints, as " +
			"new writes and not atomically.",
		"prune":     "With --prefix, also delete the keys of the prefix that the backup does not have.",
		"endpoints": "Client URLs of the running cluster, for --prefix.",
		"name":      "Name of this member (default: its name in etcd's data directory, or else at its first start).",
		"data-dir": "Directory to create for this member's data; it must be empty, missing, or the directory of " +
			"etcd that is converted (default NAME.althing).",
		"initial-cluster": "Peer URLs of all founding members of the new cluster (default: the members in etcd's " +
			"data directory, or else those that the flags of the first start list).",
		"initial-cluster-token": "Distinguishes clusters that are founded with the same members.",
		"initial-advertise-peer-urls": "URLs at which the other members reach this one (default: as in " +
			"--initial-cluster).",
		"skip-hash-check": "Accept a file without a hash: a copy of etcd's member/snap/db.",
		"bump-revision": "Start the new cluster's revisions this far above those of the backup, so that no revision " +
			"that clients have seen is used again; 0 keeps revisions and history (default 1000000000, or one year if " +
			"revisions came from clocks).",
		"min-revision": "Start the new cluster's revisions here at least. Needed if a cluster that was restored " +
			"earlier has served clients since this backup was taken: choose a revision well above its last one.",
		"mark-compacted": "Accepted for compatibility with etcdutl. With --bump-revision the old revisions always " +
			"count as compacted, so that watchers start anew.",
		"without-users": "Restore a backup of a cluster with authentication. The new cluster has none: it accepts " +
			"every client.",
		"output": "text or json.",
	}
}

// Run restores one member, or one prefix.
func (r *RestoreCommand) Run(to *terminal.Output) (err error) {
	c, err := r.restoration()
	if err = cmp.Or(r.checkPrefixFlags(), err); err != nil {
		return err
	}
	ctx := context.Background()
	continuous := r.isContinuous(ctx, r.File)
	if continuous || r.Prefix != nil { // These clean up after a signal.
		var stop context.CancelFunc
		ctx, stop = terminal.Interrupted()
		defer stop()
		defer func() { err = unlessInterrupted(ctx, err) }()
	}
	if continuous {
		if c.Recovery, err = r.plan(ctx, r.File); err != nil {
			return err
		}
	}
	if r.Prefix != nil {
		return r.restorePrefix(ctx, to, c.Recovery)
	}
	progress := to.Progress()
	if c.Progress = progress.Report; continuous {
		showProgress(c.Recovery, progress)
	}
	done, err := c.RunContext(ctx)
	progress.End()
	switch {
	case errors.Is(err, member.ErrNotEmpty):
		return terminal.Wrong("data-dir", c.Dir, "%v", err)
	case err != nil:
		return badFile(err)
	}
	return r.report(to, c, done)
}

// report prints the result, and what to do next.
func (r *RestoreCommand) report(to *terminal.Output, c *member.Restoration, done *member.Restored) (err error) {
	if now := backup.ClockRevision(done.Was, time.Now().Add(24*time.Hour)); c.Bump == nil && done.Revision < now {
		done.Warnings = append(done.Warnings, fmt.Sprintf("the old cluster took its revisions from clocks, which are "+
			"ahead of the restored revision: restore all members again with --min-revision=%d", now))
	}
	for _, warning := range done.Warnings {
		fmt.Fprintf(to.Err, "Warning: %s.\n", warning)
	}
	if r.Output == "json" {
		return to.JSON(struct {
			DataDir      string   `json:"dataDir"`
			ClusterID    uint64   `json:"clusterID"`
			MemberID     uint64   `json:"memberID"`
			Revision     int64    `json:"revision"`
			FileRevision int64    `json:"fileRevision"`
			Leases       int      `json:"leases"`
			Founders     []string `json:"founders"`
			Omits        string   `json:"omits,omitempty"`
			*restoredPoint
		}{c.Dir, done.Cluster, done.Member, done.Revision, done.Was, done.Leases, done.Founders, done.Omits,
			restoredPointOf(c.Recovery, done)})
	}
	if c.Recovery != nil {
		_, err = fmt.Fprint(to.Out, afterRecovery(c, done))
		return err
	}
	what := r.File
	if done.Omits != "" {
		what = "only the users and the etcd keys of " + what
	}
	_, err = fmt.Fprintf(to.Out, "Restored %s to %s: member %s (%x) of a new cluster (%x).\n"+
		"Revisions of the new cluster begin at %d; the backup ended at %d.\n%s",
		what, c.Dir, done.Name, done.Member, done.Cluster, done.Revision, done.Was, afterRestore(c, done))
	return err
}

// afterRestore returns the instructions that follow a restore.
func afterRestore(c *member.Restoration, done *member.Restored) string {
	start := "Start the member with etcd's flags, and --data-dir=" + flagutil.ShellQuote(c.Dir) + ".\n"
	text, source := "", "this file or an earlier one"
	if done.Converted {
		source = "etcd's data"
	}
	if done.Store != nil {
		text = fmt.Sprintf("The first start loads the store's %d keys, and needs --protocol=%s.\n", done.Store.Keys,
			done.Protocol)
	}
	if c.MinRevision == 0 {
		text += "If a cluster was restored from " + source + " before, and served clients, its revisions " +
			"would be used again: then restore with --min-revision well above the last one that it reached.\n"
	} else if len(done.Founders) > 1 {
		text += fmt.Sprintf("Every member needs --min-revision=%d.\n", c.MinRevision)
	}
	switch {
	case done.Converted && len(done.Founders) > 1:
		return fmt.Sprintf("%sThe members are etcd's: %s. Convert each one's own directory before you start any. All "+
			"print the same cluster ID, except one that was behind: replace that one when the others run. If no "+
			"majority prints the same, restore all from one snapshot of etcd instead.\n%s",
			text, strings.Join(done.Founders, ", "), start)
	case done.Converted:
		return text + start
	case c.DefaultFounders:
		return text + "Start althing serve with this --data-dir. Its --name and --initial-cluster decide the members " +
			"and their IDs; restore any others that it lists from the same file.\n"
	case len(done.Founders) > 1:
		text += "Restore the other members from the same file with the same flags except --name. "
	}
	return text + "Then start althing serve with the same --name, --data-dir and --initial-cluster.\n"
}

// restoration validates the flags.
func (r *RestoreCommand) restoration() (*member.Restoration, error) {
	if r.MarkCompacted && r.BumpRevision != nil && *r.BumpRevision == 0 && r.MinRevision == 0 {
		return nil, terminal.Wrong("mark-compacted", true, "expected with --bump-revision above 0")
	}
	if r.MinRevision > kv.MaxRevision {
		return nil, terminal.Wrong("min-revision", r.MinRevision, "expected at most %d", int64(kv.MaxRevision))
	}
	s := instance.Bootstrap{Name: cmp.Or(r.Name, "default"), InitialCluster: r.InitialCluster}
	if err := s.CheckName(); err != nil {
		return nil, err
	}
	peers := r.InitialAdvertisePeerURLs
	if len(peers) == 0 {
		peers = []string{"http://localhost:2380"}
		if len(r.InitialCluster) > 0 {
			members, err := s.Members()
			if err != nil {
				return nil, err
			}
			peers = members[s.Name]
		}
	}
	urls, err := flagutil.ParseURLs("initial-advertise-peer-urls", peers)
	if err != nil {
		return nil, err
	}
	c := member.Config{PeerURLs: flagutil.URLStrings(urls)}
	if err := s.Configure(&c); err != nil {
		return nil, err
	}
	dir := r.DataDir
	if dir == "" {
		dir = s.Name + ".althing"
	}
	return &member.Restoration{File: r.File, SkipDigest: r.SkipHashCheck, Dir: dir, Name: s.Name,
		Token: r.InitialClusterToken, Founders: c.Founders, Bump: r.BumpRevision,
		MinRevision: int64(r.MinRevision), WithoutUsers: r.WithoutUsers, DefaultName: r.Name == "",
		DefaultFounders: len(r.InitialCluster)+len(r.InitialAdvertisePeerURLs) == 0}, nil
}

// badFile marks errors of the backup file as bad input.
func badFile(err error) error {
	if errors.Is(err, backup.ErrFile) || errors.Is(err, kv.ErrBackup) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, fs.ErrPermission) || errors.Is(err, member.ErrMembership) {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	return err
}
