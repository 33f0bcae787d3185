// Package evidence reads, writes and verifies files of equivocation evidence against a Byzantine member. A file is
// self-contained: it has the conflicting statements with their signatures, and the members' public keys.
package evidence

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"althing/internal/signing"
	"althing/internal/textfile"
	"althing/process"
)

const (
	// Dir is where a member keeps its files, below its data directory.
	Dir = "evidence"
	// format is that of the files.
	format = 1
	// maxBytes bounds a file that is read: a proof has a few kilobytes.
	maxBytes = 16 << 20
)

// ErrFalse is wrapped by the error for a proof that proves nothing.
var ErrFalse = errors.New("the proof does not hold")

// A File is the equivocation evidence against one member.
type File struct {
	Format   int       `json:"format"`
	Protocol string    `json:"protocol"`
	Cluster  string    `json:"cluster"` // its ID, as etcdctl prints it
	Group    uint32    `json:"group"`
	Members  []Member  `json:"members"`
	FoundBy  string    `json:"foundBy"` // name of a member
	FoundAt  time.Time `json:"foundAt"`
	Lie      string    `json:"lie"`   // what Proof proves, for people who open the file
	Proof    []byte    `json:"proof"` // the message, as the protocol encodes it
}

// A Member is one of those that sign.
type Member struct {
	Name    string         `json:"name"`
	Replica process.ID     `json:"replica"`
	Key     signing.Public `json:"key"`
}

// New returns the file for a proof. The caller fills in the cluster, its members, and who found it.
func New(protocol string, group uint32, p *process.Proof) (*File, error) {
	b, err := p.Msg.AppendBinary(nil)
	return &File{Format: format, Protocol: protocol, Group: group, Lie: p.Text, Proof: b}, err
}

// Name returns the path of the evidence against a replica, relative to the data directory. There is one file per
// replica, so their number is bounded.
func Name(accused process.ID) string {
	return filepath.Join(Dir, fmt.Sprintf("replica-%d.json", accused))
}

// List returns the files in a member's data directory.
func List(readDir func(string) ([]fs.DirEntry, error), dir string) (files []string, err error) {
	entries, err := readDir(filepath.Join(dir, Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if ok, _ := path.Match("replica-*.json", e.Name()); ok { // the pattern is right
			files = append(files, filepath.Join(dir, Dir, e.Name()))
		}
	}
	return files, err
}

// Read reads a file.
func Read(name string) (*File, error) {
	text, err := textfile.ReadFile(name, maxBytes)
	if err != nil {
		return nil, err
	}
	f := new(File)
	if len(strings.TrimSpace(string(text))) == 0 {
		return nil, errors.New("the file is empty")
	}
	if err := json.Unmarshal(text, f); err != nil {
		return nil, fmt.Errorf("the file is damaged, or no evidence that a member has written: %w", err)
	}
	switch {
	case f.Format == 0 || f.Protocol == "" || len(f.Proof) == 0:
		return nil, errors.New("the file is no evidence that a member has written: it has no format, protocol or proof")
	case f.Format != format:
		return nil, fmt.Errorf("the file has format %d, and this release reads only format %d", f.Format, format)
	}
	for _, m := range f.Members {
		if m.Name == "" || strings.ContainsFunc(m.Name, unicode.IsControl) {
			return nil, fmt.Errorf("the file is damaged: %q is not a valid member name", m.Name)
		}
	}
	return f, nil
}

// An Equivocation is what a file proves.
type Equivocation struct {
	Liar Member
	Text string // a sentence that names the Byzantine member
}

// Check returns the equivocation that the file proves. It trusts only the signatures, and that the keys are those of
// the members. The error wraps ErrFalse if they prove nothing; any other says that the file cannot be understood.
func (f *File) Check(p process.Protocol) (*Equivocation, error) {
	cluster, err := strconv.ParseUint(f.Cluster, 16, 64)
	if err != nil {
		return nil, fmt.Errorf("the file is damaged: %q is not a valid cluster ID", f.Cluster)
	}
	m, err := p.Decode(f.Proof)
	if err != nil {
		return nil, fmt.Errorf("the file is damaged: its proof cannot be read: %w", err)
	}
	a, ok := m.(process.Accusation)
	if !ok {
		return nil, fmt.Errorf("%w: it has a %s, which accuses nobody", ErrFalse, m.Kind())
	}
	said := a.Accuses()
	public, names := make(map[process.ID]signing.Public), make(map[process.ID]string)
	for _, m := range f.Members {
		public[m.Replica], names[m.Replica] = m.Key, m.Name
	}
	accused := Member{names[said.Liar], said.Liar, public[said.Liar]}
	if accused.Name == "" {
		return nil, fmt.Errorf("the file is damaged: it lacks the key of replica %d", accused.Replica)
	}
	ring, err := signing.NewKeyring(nil, public, cluster, f.Protocol, f.Group)
	if err != nil {
		return nil, fmt.Errorf("the file is damaged: %w", err)
	}
	v := verifier{Verifier: ring}
	switch holds := process.Authentic(a, said.Liar, &v); {
	case v.forged:
		return nil, fmt.Errorf("%w: %s did not sign what it is accused of, or has another key", ErrFalse,
			accused.Name)
	case !holds:
		return nil, fmt.Errorf("%w: the statements do not contradict each other", ErrFalse)
	}
	return &Equivocation{accused, Named(said.Text, names)}, nil
}

// A verifier notes whether a signature was wrong.
type verifier struct {
	process.Verifier
	forged bool
}

// Verify implements process.Verifier.
func (v *verifier) Verify(by process.ID, digest, signature []byte) bool {
	holds := v.Verifier.Verify(by, digest, signature)
	v.forged = v.forged || !holds
	return holds
}

var replica = regexp.MustCompile(`\breplica (\d+)\b`)

// Named puts the names of members into what a protocol says of replicas.
func Named(text string, names map[process.ID]string) string {
	return replica.ReplaceAllStringFunc(text, func(s string) string {
		id, err := strconv.ParseUint(s[len("replica "):], 10, 16)
		if name := names[process.ID(id)]; err == nil && name != "" {
			return name
		}
		return s
	})
}
