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

type EvidenceCommand struct {
	Paths      []string            `arg:"" name:"path" placeholder:"PATH"`
	MemberKeys flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
	Output     string              `short:"o" enum:"text,json" default:"text"`
}

// FlagHelp implements terminal.FlagHelper.
func (EvidenceCommand) FlagHelp() map[string]string {
	return map[string]string{
		"path": "A file with a proof, or the data directory of a member or of althing up.",
		"member-keys": "Public keys that you know to be those of the members: NAME=KEY, with commas between them, " +
			"as for serve.",
		"output": "text or json.",
	}
}

// Help says what a proof is worth.
func (EvidenceCommand) Help() string {
	return `In a cluster whose members may lie, a member that finds two signed statements of another that contradict
each other keeps them as a file. This command checks such files. It needs no running member, and believes none:

  althing evidence n1
  althing evidence --member-keys n1=KEY,n2=KEY,n3=KEY,n4=KEY replica-2.json

The file has the public keys, too. Without --member-keys you trust whoever gave you the file that they are those of the
members.

It exits with 0 if all proofs hold, or there are none, 1 if one does not hold, and 2 if a file cannot be understood.`
}

// A Verdict is what is said of one file.
type Verdict struct {
	File  string          `json:"file"`
	Holds bool            `json:"holds"`
	Liar  string          `json:"liar,omitempty"`
	Key   *signing.Public `json:"key,omitempty"` // of the liar
	Lie   string          `json:"lie,omitempty"`
	Error string          `json:"error,omitempty"` // why it does not hold, or cannot be understood

	Protocol string    `json:"protocol,omitempty"`
	Cluster  string    `json:"cluster,omitempty"`
	Group    uint32    `json:"group,omitempty"`
	FoundBy  string    `json:"foundBy,omitempty"`
	FoundAt  time.Time `json:"foundAt,omitzero"`
}

// Run checks each file, and ends with the worst verdict.
func (c *EvidenceCommand) Run(to *terminal.Output) error {
	all, worst := []Verdict{}, error(nil)
	for _, path := range c.Paths {
		files, err := findEvidence(path)
		if err != nil {
			return terminal.Ending(err, terminal.ExitUsage)
		}
		if len(files) == 0 && c.Output == "text" {
			fmt.Fprintf(to.Out, "%s: no proof that a member lied\n", path)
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
				c.tell(to, &v)
			}
		}
	}
	if c.Output == "json" {
		return errors.Join(to.JSON(all), worst)
	}
	return worst
}

// findEvidence returns the files with proofs at a path: a file, the data directory of a member, the evidence in it, or
// the data directory of althing up.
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
		return evidence.List(filepath.Dir(dir))
	}
	if isDataDir(path) {
		return evidence.List(path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	members := 0
	for _, e := range entries {
		if dir := filepath.Join(path, e.Name()); isDataDir(dir) {
			more, err := evidence.List(dir)
			if err != nil {
				return nil, err
			}
			files = append(files, more...)
			members++
		}
	}
	if members == 0 {
		return nil, fmt.Errorf("%s has no data of a member: name a file with a proof, or a member's data directory",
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
		err = c.judge(f, &v)
	}
	if err != nil {
		v.Error = err.Error()
	}
	v.Holds = err == nil
	return v, err
}

// judge checks what a file proves, and whether the liar's key is the one that the user knows.
func (c *EvidenceCommand) judge(f *evidence.File, v *Verdict) error {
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

// tell prints the verdict on a file.
func (c *EvidenceCommand) tell(to *terminal.Output, v *Verdict) {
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
