package backup

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"althing/internal/terminal"
	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/mode"
)

// SnapshotCommands are the subcommands of "althing snapshot".
type SnapshotCommands struct {
	Status snapshotStatus `cmd:"" help:"Print the contents of a backup."`
}

type snapshotStatus struct {
	File          string `arg:""`
	SkipHashCheck bool   `help:"Accept a file without a hash: a copy of etcd's member/snap/db."`
	Output        string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// FlagHelp implements terminal.FlagHelper.
func (snapshotStatus) FlagHelp() map[string]string {
	return map[string]string{
		"file": "A backup written by etcdctl snapshot save, from Althing or etcd.",
	}
}

// A Summary describes a backup. The first five fields are those of "etcdutl snapshot status -w json".
type Summary struct {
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
	StoreKeys *int64   `json:"storeKeys,omitempty"` // of dynamo, multileader or pnyx
	Warning   string   `json:"warning,omitempty"`
}

// Run prints the summary.
func (s *snapshotStatus) Run(to *terminal.Output) error {
	progress := to.Progress()
	c, err := s.read(progress.Report)
	if progress.End(); err != nil {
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
	if c.StoreKeys != nil {
		text += fmt.Sprintf("store keys  %d\n", *c.StoreKeys)
	}
	if c.Warning != "" {
		text += fmt.Sprintf("warning     %s\n", c.Warning)
	}
	_, err = fmt.Fprint(to.Out, text)
	return err
}

func (s *snapshotStatus) read(progress backup.Progress) (c *Summary, err error) {
	scratch, err := os.MkdirTemp("", "althing-*")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	f, err := backup.Open(s.File, backup.Options{SkipDigest: s.SkipHashCheck, Scratch: scratch, Progress: progress})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	c = &Summary{Revision: f.Revision, TotalSize: f.Size, Version: f.Version, Compacted: f.Compacted,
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
	if f.Store != nil {
		keys, err := mode.CheckBackup(f)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.File, err)
		}
		c.StoreKeys, c.Warning = &keys, f.Store.Caveat
	}
	c.Hash, err = f.Hash()
	return c, err
}
