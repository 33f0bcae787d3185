package core

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"syscall"
)

// The identity is kept in two files with the same content: JSON whose first field is a checksum of the lines after it.
// IdentityFile decides whenever it is intact, so a crash between the two writes is harmless. It is also intact without
// a checksum, which is how earlier releases write it, and how an operator marks an edit.
const (
	// IdentityFile is the name of the identity in the data directory.
	IdentityFile = "member.json"
	// IdentityCopy is the name of its redundant copy.
	IdentityCopy = IdentityFile + ".copy"
	// IdentityDamaged keeps the content of an IdentityFile that was replaced by the copy.
	IdentityDamaged = IdentityFile + ".damaged"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// withChecksum returns the content of a file, given the lines that follow the checksum.
func withChecksum(fields []byte) []byte {
	return fmt.Appendf(nil, "{\n  \"checksum\": \"%08x\",\n%s", crc32.Checksum(fields, castagnoli), fields)
}

func (id *Identity) encode() ([]byte, error) {
	b, err := json.MarshalIndent(id, "", "  ")
	return withChecksum(append(bytes.TrimPrefix(b, []byte("{\n")), '\n')), err
}

// Save writes the identity atomically and durably.
func (id *Identity) Save(dir Dir) error {
	b, err := id.encode()
	if err == nil {
		err = dir.FS.WriteFile(dir.Join(IdentityCopy), b)
	}
	if err != nil {
		return err
	}
	return dir.FS.WriteFile(dir.Join(IdentityFile), b)
}

// An identityFile is the result of reading one of the two files.
type identityFile struct {
	content []byte
	id      *Identity // nil if err is set
	checked bool      // it has a checksum
	err     error
}

func (f *identityFile) missing() bool { return errors.Is(f.err, fs.ErrNotExist) }
func (f *identityFile) lost() bool    { return f.missing() || errors.Is(f.err, ErrUnreadable) }

func readIdentity(dir Dir, name string) *identityFile {
	f, path := new(identityFile), dir.Join(name)
	f.content, f.err = dir.FS.ReadFile(path)
	if errors.Is(f.err, syscall.EIO) {
		f.err = fmt.Errorf("%w: %w", ErrUnreadable, f.err)
	} else if f.err == nil {
		if err := f.decode(name == IdentityCopy); err != nil {
			f.err = fmt.Errorf("read %s: %w", path, err)
		}
	}
	return f
}

func (f *identityFile) decode(needsChecksum bool) error {
	var stored struct {
		Checksum *string `json:"checksum"`
		Identity
	}
	if err := json.Unmarshal(f.content, &stored); err != nil {
		return fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	fields := f.content[min(len(withChecksum(nil)), len(f.content)):]
	f.checked = bytes.Equal(f.content, withChecksum(fields))
	switch id := &stored.Identity; {
	case !f.checked && (needsChecksum || stored.Checksum != nil):
		return fmt.Errorf("%w: its checksum does not match (after an edit, delete the line with the checksum)",
			ErrUnreadable)
	case id.Format != identityFormat && id.Format != AmendableFormat:
		return fmt.Errorf("the file has format %d, but this release reads only formats up to %d", id.Format,
			AmendableFormat)
	case id.Cluster == 0 || id.Replica == 0 || ReplicaOf(id.Member) != id.Replica:
		return fmt.Errorf("%w: the IDs in it are invalid", ErrUnreadable)
	}
	f.id = &stored.Identity
	return nil
}

// LoadIdentity reads the identity of a directory from IdentityFile. It returns nil if there is none.
func LoadIdentity(dir Dir) (*Identity, error) {
	f := readIdentity(dir, IdentityFile)
	if f.missing() {
		return nil, nil
	}
	return f.id, f.err
}

// PeekIdentity is LoadIdentity for a directory that is not locked or repaired yet: it falls back on IdentityCopy. It
// returns nil if neither file is readable.
func PeekIdentity(dir Dir) *Identity {
	return cmp.Or(readIdentity(dir, IdentityFile).id, readIdentity(dir, IdentityCopy).id)
}

// RepairIdentity makes the two files of the identity agree, if one of them is intact. It describes the damage that it
// has repaired, or returns "". The caller has locked the directory.
func RepairIdentity(dir Dir, log *slog.Logger) (repair string, err error) {
	main, spare := readIdentity(dir, IdentityFile), readIdentity(dir, IdentityCopy)
	switch {
	case main.lost() && spare.id != nil:
		return restoreIdentity(dir, main, spare)
	case main.id == nil, bytes.Equal(main.content, spare.content): // LoadIdentity reports an error.
		return "", nil
	case main.checked:
		err = dir.FS.WriteFile(dir.Join(IdentityCopy), main.content)
		if spare.lost() {
			repair = fmt.Sprintf("%s was restored from %s; the cause: %v", IdentityCopy, IdentityFile, spare.err)
		}
	default:
		if !spare.missing() {
			log.Warn("the identity has no checksum, because it was edited or an earlier release wrote it: "+
				"it is accepted, and replaces its copy", "file", dir.Join(IdentityFile))
		}
		err = main.id.Save(dir)
	}
	if err != nil {
		return "", fmt.Errorf("copy %s: %w", dir.Join(IdentityFile), err)
	}
	return repair, nil
}

// restoreIdentity replaces IdentityFile by the copy. It keeps the old content, which may have been an operator's edit.
func restoreIdentity(dir Dir, main, spare *identityFile) (repair string, err error) {
	repair = fmt.Sprintf("%s was restored from %s; the cause: %v", IdentityFile, IdentityCopy, main.err)
	if len(main.content) > 0 {
		repair += "; its former content is in " + IdentityDamaged
		err = dir.FS.WriteFile(dir.Join(IdentityDamaged), main.content)
	}
	if err == nil {
		err = dir.FS.WriteFile(dir.Join(IdentityFile), spare.content)
	}
	if err != nil {
		return "", fmt.Errorf("restore %s from its copy: %w", dir.Join(IdentityFile), err)
	}
	return repair, nil
}

// Scrub rewrites the files of a running member's identity if one is damaged or missing, and then describes the repair.
func (s *Self) Scrub() (repair string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range []string{IdentityFile, IdentityCopy} {
		if f := readIdentity(s.dir, name); f.lost() {
			if err := s.id.Save(s.dir); err != nil {
				return "", fmt.Errorf("rewrite %s: %w", s.dir.Join(name), err)
			}
			return fmt.Sprintf("%s was rewritten from memory; the cause: %v", name, f.err), nil
		}
	}
	return "", nil
}
