package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/member"
)

// The policies and the initial data of a cluster of althing up, in its directory.
const policiesFile, initialDataFile = "policies.yaml", "initial-data.jsonl"

// rulesOf makes the rules of a member. Tests have a member that keeps to none.
var rulesOf = pnyx.Policed

// policed returns the protocol with the policies in a file; founders are the names of the members. A cluster
// that has data passes warn, and is told what would keep a new one from starting.
func policed(p process.Protocol, file string, founders []string, warn func(string)) (process.Protocol, error) {
	if file == "" {
		return p, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, terminal.Wrong("policies", file, "works only with --protocol=%s", pnyx.Protocol.Name)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return p, terminal.Wrong("policies", file, "the file cannot be read: %v", err)
	}
	rules, err := policy.Parse(text)
	if err == nil && rules.Suspect() != nil {
		if warn == nil {
			err = rules.Suspect()
		} else {
			warn(fmt.Sprintf("--policies=%s may leave keys unprotected, and only a new cluster can correct that: %v",
				file, rules.Suspect()))
		}
	}
	if err != nil {
		return p, terminal.Wrong("policies", file, "%v", err)
	}
	for i, name := range founders { // members are numbered in the order of their names
		if known := rules.Name(process.ID(i + 1)); known != name && slices.Contains(founders, known) {
			return p, terminal.Wrong("policies", file, "member %s has the number %d, and the file calls that one %s",
				name, i+1, known)
		}
	}
	p = pnyx.Under(rulesOf(rules))
	sum := sha256.Sum256(text)
	p.Variant = fmt.Sprintf("policies %x", sum[:4]) // members with other policies are not talked to
	return p, nil
}

// founded returns the protocol for a cluster that begins with the data of an export.
func founded(p process.Protocol, file string) (process.Protocol, error) {
	if file == "" {
		return p, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, terminal.Wrong("initial-data", file, "works only with --protocol=%s; other clusters begin with "+
			"althing restore", pnyx.Protocol.Name)
	}
	text, err := textfile.ReadFile(file, api.MaxExportBytes)
	if err != nil {
		return p, terminal.Wrong("initial-data", file, "the file cannot be read: %v", err)
	}
	items, err := api.ParseExport(text)
	if err == nil {
		p, err = pnyx.Founded(p, items)
	}
	if err != nil {
		return p, terminal.Wrong("initial-data", file, "%v", err)
	}
	return p, nil
}

// policies gives the protocol the policies and the initial data that the command line names.
func (s *serveCommand) policies(p *plan) (err error) {
	var warn func(string)
	if member.HasData(p.dir) {
		warn = func(remark string) { p.remarks = append(p.remarks, remark) }
	}
	p.config.Protocol, err = policed(p.config.Protocol, s.Policies, slices.Sorted(maps.Keys(p.config.Founders)), warn)
	if err == nil {
		p.config.Protocol, err = founded(p.config.Protocol, s.InitialData)
	}
	return err
}

// keepPolicies copies the policies and the initial data of a new cluster into its directory, and refuses others for one
// that exists.
func (u *upCommand) keepPolicies(isNew bool) error {
	if err := u.keepFile("policies", u.Policies, policiesFile, isNew); err != nil {
		return err
	}
	return u.keepFile("initial-data", u.InitialData, initialDataFile, isNew)
}

func (u *upCommand) keepFile(flag, file, as string, isNew bool) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return terminal.Wrong(flag, file, "the file cannot be read: %v", err)
	}
	kept := filepath.Join(u.Data, as)
	if isNew {
		return member.WriteFile(kept, text)
	}
	if old, err := os.ReadFile(kept); errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Equal(old, text) {
		return terminal.Wrong(flag, file, "%s holds a cluster with other %s, and they cannot "+
			"change: leave out this flag, or use another --data", u.Data, strings.ReplaceAll(flag, "-", " "))
	}
	return nil
}

// isThere reports whether a file exists.
func isThere(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
