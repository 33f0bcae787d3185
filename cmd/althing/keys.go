package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/process"
)

// signingFile is the private key of a member, in its directory.
const signingFile = "signing.key"

// signingFlags are for protocols that survive members that lie.
type signingFlags struct {
	SigningKey   string           `placeholder:"FILE"`
	MemberKeys   memberKeys       `placeholder:"NAME=KEY,..."`
	OperatorKeys []signing.Public `placeholder:"KEY,..."`
}

// memberKeys are public keys by the names of their members.
type memberKeys map[string]signing.Public

// UnmarshalText reads NAME=KEY,NAME=KEY. Each member has one key, and each key one member.
func (m *memberKeys) UnmarshalText(b []byte) error {
	all, owners := make(memberKeys), make(map[signing.Public]string)
	for word := range strings.SplitSeq(string(b), ",") {
		name, text, ok := strings.Cut(strings.TrimSpace(word), "=")
		if !ok || name == "" {
			return fmt.Errorf("expected NAME=KEY, with commas between them, and not %q", word)
		}
		var k signing.Public
		if err := k.UnmarshalText([]byte(text)); err != nil {
			return fmt.Errorf("the key of %s: %w", name, err)
		}
		if _, twice := all[name]; twice {
			return fmt.Errorf("%s is named twice", name)
		}
		if other, used := owners[k]; used {
			return fmt.Errorf("%s and %s have the same key: whoever has it would speak for both", other, name)
		}
		all[name], owners[k] = k, name
	}
	*m = all
	return nil
}

// signing reads the member's key, if the protocol needs one.
func (s *serveCommand) signing(p *plan) error {
	c := &p.config
	if c.Protocol.Facts.Faults != process.Byzantine {
		const why = "members of protocol %s do not sign: leave it out, or choose a protocol that survives members " +
			"that lie, such as pbft"
		switch {
		case s.SigningKey != "":
			return terminal.Wrong("signing-key", s.SigningKey, why, c.Protocol.Name)
		case len(s.MemberKeys) > 0:
			return terminal.Wrong("member-keys", "…", why, c.Protocol.Name)
		case len(s.OperatorKeys) > 0:
			return terminal.Wrong("operator-keys", "…", why, c.Protocol.Name)
		}
		return nil
	}
	name := s.SigningKey
	if name == "" {
		name = filepath.Join(p.dir, signingFile)
	}
	k, err := signing.Load(name)
	if errors.Is(err, fs.ErrNotExist) {
		return terminal.Wrong("signing-key", name, "the file does not exist; create the member's key with\n\n"+
			"    althing keys new %s", name)
	}
	c.Signing.Key, c.Signing.Members, c.Signing.Operators = k, s.MemberKeys, s.OperatorKeys
	return err
}

type keysCommands struct {
	New  newKeyCommand  `cmd:"" help:"Create a member's private key, and print its public key."`
	Show showKeyCommand `cmd:"" help:"Print the public key of a private key."`
}

type newKeyCommand struct {
	File string `arg:""`
}

// Run creates a key. A key that exists stays.
func (c *newKeyCommand) Run(to *terminal.Output) error {
	if err := os.MkdirAll(filepath.Dir(c.File), 0o700); err != nil {
		return err
	}
	k, err := signing.Create(c.File)
	if errors.Is(err, fs.ErrExist) {
		return terminal.Wrong("file", c.File, "it exists, and a member that loses its key is lost: choose another "+
			"file, or print the public key with\n\n    althing keys show %s", c.File)
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(to.Out, k)
	return nil
}

type showKeyCommand struct {
	File string `arg:""`
}

// Run prints a public key.
func (c *showKeyCommand) Run(to *terminal.Output) error {
	k, err := signing.Load(c.File)
	if err != nil {
		return err
	}
	fmt.Fprintln(to.Out, signing.Of(k))
	return nil
}
