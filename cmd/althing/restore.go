package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/member"
)

// restoreCommand makes the directory of a founder from a backup. Its flags are those of
// `etcdutl snapshot restore`.
type restoreCommand struct {
	File string `arg:""`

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
}

// Run restores one member.
func (r *restoreCommand) Run(to *terminal.Output) error {
	c, err := r.plan()
	if err != nil {
		return err
	}
	done, err := c.Run()
	switch {
	case errors.Is(err, member.ErrNotEmpty):
		return terminal.Wrong("data-dir", c.Dir, "%v", err)
	case err != nil:
		return badFile(err)
	}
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
		}{c.Dir, done.Cluster, done.Member, done.Revision, done.Was, done.Leases, done.Founders, done.Omits})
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
	start := "Start the member with etcd's flags, and --data-dir=" + quoted(c.Dir) + ".\n"
	text, source := "", "this file or an earlier one"
	if done.Converted {
		source = "etcd's data"
	}
	if c.MinRevision == 0 {
		text = "If a cluster was restored from " + source + " before, and served clients, its revisions " +
			"would be used again: then restore with --min-revision well above the last one that it reached.\n"
	} else if len(done.Founders) > 1 {
		text = fmt.Sprintf("Every member needs --min-revision=%d.\n", c.MinRevision)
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

// plan checks the flags.
func (r *restoreCommand) plan() (*member.Restoration, error) {
	if r.MarkCompacted && r.BumpRevision != nil && *r.BumpRevision == 0 && r.MinRevision == 0 {
		return nil, terminal.Wrong("mark-compacted", true, "expected with --bump-revision above 0")
	}
	if r.MinRevision > kv.MaxRevision {
		return nil, terminal.Wrong("min-revision", r.MinRevision, "expected at most %d", int64(kv.MaxRevision))
	}
	s := serveCommand{Name: cmp.Or(r.Name, "default"), InitialCluster: r.InitialCluster, InitialClusterState: "new"}
	if err := s.named(); err != nil {
		return nil, err
	}
	peers := r.InitialAdvertisePeerURLs
	if len(peers) == 0 {
		peers = []string{"http://localhost:2380"}
		if len(r.InitialCluster) > 0 {
			members, err := s.initialCluster()
			if err != nil {
				return nil, err
			}
			peers = members[s.Name]
		}
	}
	urls, err := parseURLs("initial-advertise-peer-urls", peers)
	if err != nil {
		return nil, err
	}
	p := new(plan)
	p.config.PeerURLs = texts(urls)
	if err := s.founders(p); err != nil {
		return nil, err
	}
	dir := r.DataDir
	if dir == "" {
		dir = s.Name + ".althing"
	}
	return &member.Restoration{File: r.File, SkipDigest: r.SkipHashCheck, Dir: dir, Name: s.Name,
		Token: r.InitialClusterToken, Founders: p.config.Founders, Bump: r.BumpRevision,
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

type snapshotCommands struct {
	Status snapshotStatus `cmd:"" help:"Print the contents of a backup."`
}

type snapshotStatus struct {
	File          string `arg:""`
	SkipHashCheck bool
	Output        string `short:"o" enum:"text,json" default:"text"`
}

// A contents is the summary of a backup. The first five fields are those of
// `etcdutl snapshot status -w json`.
type contents struct {
	Hash      uint32   `json:"hash"`
	Revision  int64    `json:"revision"`
	TotalKey  int      `json:"totalKey"`
	TotalSize int64    `json:"totalSize"`
	Version   string   `json:"version"`
	Compacted int64    `json:"compactRevision"`
	Leases    int      `json:"leases"`
	Members   []string `json:"members"`
	Alarms    []string `json:"alarms"`
	Users     bool     `json:"authEnabled"`
	Protocol  string   `json:"protocol,omitempty"`
	Warning   string   `json:"warning,omitempty"`
}

// Run prints it.
func (s *snapshotStatus) Run(to *terminal.Output) error {
	c, err := s.read()
	if err != nil {
		return badFile(err)
	}
	if s.Output == "json" {
		return to.JSON(c)
	}
	hash := "none: etcd cannot read this file, but althing restore can"
	if c.Hash != 0 {
		hash = fmt.Sprintf("%x", c.Hash)
	}
	text := fmt.Sprintf("revision    %d, compacted at %d\nkeys        %d\nleases      %d\n", c.Revision, c.Compacted,
		c.TotalKey, c.Leases)
	text += fmt.Sprintf("size        %d bytes\nhash        %s\nmembers     %s\n", c.TotalSize, hash,
		strings.Join(c.Members, ", "))
	if len(c.Alarms) > 0 {
		text += fmt.Sprintf("alarms      %s\n", strings.Join(c.Alarms, ", "))
	}
	if c.Users {
		text += "users       authentication was enabled\n"
	}
	if c.Protocol != "" {
		text += fmt.Sprintf("protocol    %s\n", c.Protocol)
	}
	if c.Warning != "" {
		text += fmt.Sprintf("warning     %s\n", c.Warning)
	}
	_, err = fmt.Fprint(to.Out, text)
	return err
}

func (s *snapshotStatus) read() (c *contents, err error) {
	scratch, err := os.MkdirTemp("", "althing-*")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	f, err := backup.Open(s.File, backup.Options{SkipDigest: s.SkipHashCheck, Scratch: scratch})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	c = &contents{Revision: f.Revision, TotalSize: f.Size, Version: f.Version, Compacted: f.Compacted,
		Leases: len(f.Leases), Users: f.Access.On, Members: []string{}, Alarms: []string{}, Protocol: f.Protocol}
	for _, m := range f.Members {
		c.Members = append(c.Members, fmt.Sprintf("%s (%x)", m.Name, m.ID))
	}
	for _, a := range f.Alarms {
		kind := map[kv.AlarmKind]string{kv.NoSpace: "NOSPACE", kv.Corrupt: "CORRUPT"}[a.Kind]
		c.Alarms = append(c.Alarms, fmt.Sprintf("%s of member %x", kind, a.Member))
	}
	if c.TotalKey, err = f.Keys(); err != nil {
		return nil, fmt.Errorf("%s: %w", s.File, err)
	}
	what, _, err := f.Omits()
	if err != nil {
		return nil, err
	}
	if what != "" {
		c.Warning = "the backup contains " + what
	}
	c.Hash, err = f.Hash()
	return c, err
}
