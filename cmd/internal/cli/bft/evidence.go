package bft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/protocol"
	"althing/server/evidence"
)

// EvidenceCommand is "althing evidence".
type EvidenceCommand struct {
	Paths      []string            `arg:"" name:"path" placeholder:"PATH"`
	MemberKeys flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
	Output     string              `short:"o" enum:"text,json" default:"text"`
}

// FlagHelp implements terminal.FlagHelper.
func (EvidenceCommand) FlagHelp() map[string]string {
	return map[string]string{
		"path":        "An evidence file, or the data directory of a member or of althing up.",
		"member-keys": "Trusted public keys of the members: NAME=KEY,NAME=KEY, as for serve.",
		"output":      "text or json.",
	}
}

// Help explains what evidence proves.
func (EvidenceCommand) Help() string {
	return `In a Byzantine cluster, a member that finds two contradictory statements signed by another member keeps
them in a file, as evidence of equivocation. This command verifies such files offline, trusting no member:

  althing evidence n1
  althing evidence --member-keys n1=KEY,n2=KEY,n3=KEY,n4=KEY replica-2.json

The file has the public keys, too. Without --member-keys you trust whoever gave you the file that they are those of the
members.

It exits with 0 if all proofs hold, or there are none, 1 if one does not hold, and 2 if a file cannot be understood.`
}

// A Verdict is the result for one file, as printed with --output=json.
type Verdict struct {
	File  string          `json:"file"`
	Holds bool            `json:"holds"`
	Liar  string          `json:"liar,omitempty"`
	Key   *signing.Public `json:"key,omitempty"` // of the Byzantine member
	Lie   string          `json:"lie,omitempty"`
	Error string          `json:"error,omitempty"` // why it does not hold, or cannot be understood

	Protocol string    `json:"protocol,omitempty"`
	Cluster  string    `json:"cluster,omitempty"`
	Group    uint32    `json:"group,omitempty"`
	FoundBy  string    `json:"foundBy,omitempty"`
	FoundAt  time.Time `json:"foundAt,omitzero"`
}

// Run verifies each file, and exits with the worst verdict.
func (c *EvidenceCommand) Run(to *terminal.Output) error {
	all, worst := []Verdict{}, error(nil)
	for _, path := range c.Paths {
		files, err := findEvidence(path)
		if err != nil {
			return terminal.Ending(err, terminal.ExitUsage)
		}
		if len(files) == 0 && c.Output == "text" {
			fmt.Fprintf(to.Out, "%s: no equivocation evidence\n", path)
		}
		for _, name := range files {
			v, err := c.check(name)
			switch isFalse := errors.Is(err, evidence.ErrFalse); {
			case err != nil && !isFalse:
				worst = terminal.Ending(errors.New("a file cannot be understood"), terminal.ExitUsage)
			case isFalse && worst == nil:
				worst = errors.New("a proof does not hold")
			}
			if all = append(all, v); c.Output == "text" {
				c.print(to, &v)
			}
		}
	}
	if c.Output == "json" {
		return errors.Join(to.JSON(all), worst)
	}
	return worst
}

// findEvidence returns the evidence files at a path: a file, a member's data directory, the evidence directory in it,
// or the data directory of althing up.
func findEvidence(path string) (files []string, err error) {
	info, err := os.Stat(path)
	if path == "-" || err == nil && !info.IsDir() {
		return []string{path}, nil
	}
	if err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if filepath.Base(dir) == evidence.Dir {
		return evidence.List(os.ReadDir, filepath.Dir(dir))
	}
	if isDataDir(path) {
		return evidence.List(os.ReadDir, path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	members := 0
	for _, e := range entries {
		if dir := filepath.Join(path, e.Name()); isDataDir(dir) {
			more, err := evidence.List(os.ReadDir, dir)
			if err != nil {
				return nil, err
			}
			files = append(files, more...)
			members++
		}
	}
	if members == 0 {
		return nil, fmt.Errorf("%s has no data of a member: name an evidence file, or a member's data directory",
			path)
	}
	return files, nil
}

// isDataDir reports whether a directory has the data of a member.
func isDataDir(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "member.json"))
	return err == nil
}

// check returns the verdict on a file. The error is that of the verdict.
func (c *EvidenceCommand) check(name string) (Verdict, error) {
	v := Verdict{File: name}
	f, err := evidence.Read(name)
	if err == nil {
		v.Protocol, v.Cluster, v.Group, v.FoundBy, v.FoundAt = f.Protocol, f.Cluster, f.Group, f.FoundBy, f.FoundAt
		err = c.verify(f, &v)
	}
	if err != nil {
		v.Error = err.Error()
	}
	v.Holds = err == nil
	return v, err
}

// verify checks what a file proves, and that the accused key is the one in --member-keys.
func (c *EvidenceCommand) verify(f *evidence.File, v *Verdict) error {
	p, ok := protocol.Find(f.Protocol)
	if !ok {
		return fmt.Errorf("this release has no protocol %q", f.Protocol)
	}
	lie, err := f.Check(p)
	if err != nil {
		return err
	}
	v.Liar, v.Key, v.Lie = lie.Liar.Name, &lie.Liar.Key, lie.Text
	if known, ok := c.MemberKeys[v.Liar]; len(c.MemberKeys) > 0 && (!ok || known != lie.Liar.Key) {
		return fmt.Errorf("%w: the key %s is not that of %s in --member-keys", evidence.ErrFalse, lie.Liar.Key, v.Liar)
	}
	return nil
}

// print prints the verdict on a file.
func (c *EvidenceCommand) print(to *terminal.Output, v *Verdict) {
	if !v.Holds {
		fmt.Fprintf(to.Out, "%s: %s\n", v.File, v.Error)
		return
	}
	whose := "; --member-keys compares it with the key that you know"
	if len(c.MemberKeys) > 0 {
		whose = ", as in --member-keys"
	}
	fmt.Fprintf(to.Out, "%s: the proof holds\n  %s, which no honest member does.\n  key      %s%s\n"+
		"  found    by %s at %s\n  cluster  %s, protocol %s, group %d\n", v.File, v.Lie, v.Key, whose, v.FoundBy,
		v.FoundAt.Format(time.RFC3339), v.Cluster, v.Protocol, v.Group)
}
