package bft

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"althing/internal/signing"
	"althing/internal/terminal"
)

// KeysCommands are the subcommands of "althing keys".
type KeysCommands struct {
	New  newKeyCommand  `cmd:"" help:"Create a member's private key, and print its public key."`
	Show showKeyCommand `cmd:"" help:"Print the public key of a private key."`
}

type newKeyCommand struct {
	File string `arg:"" help:"File to write the private key to; it must not exist."`
}

// Run creates a key. It never overwrites one.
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
	File string `arg:"" help:"File with a private key."`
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
