// Package manual describes the command line to people and to shells: help, the manual page and
// completion. All three read the model of the parser, so they cannot differ from what it accepts.
package manual

import (
	"embed"
	"fmt"

	"github.com/alecthomas/kong"

	"althing/internal/terminal"
	"althing/internal/version"
)

// Commands are "althing help" and its like.
type Commands struct {
	Help       HelpCommand       `cmd:"" help:"Print the help of a command."`
	Man        ManCommand        `cmd:"" help:"Print the manual page."`
	Completion CompletionCommand `cmd:"" help:"Print a script that completes commands and flags in a shell."`
	Complete   CompleteCommand   `cmd:"" hidden:""`
}

// Help has the text of each argument.
var Help = terminal.Help{
	"help":       {"command": "The command, such as sim run."},
	"completion": {"shell": "bash, zsh or fish."},
	"complete":   {"words": "The command line up to the cursor, without the program."},
}

// HelpCommand is "althing help".
type HelpCommand struct {
	Command []string `arg:"" optional:""`
}

// Run prints what --help prints.
func (h *HelpCommand) Run(context *kong.Context) error {
	_, err := context.Kong.Parse(append(h.Command, "--help"))
	return terminal.Usage(err)
}

// ManCommand is "althing man".
type ManCommand struct{}

// Run prints the page, with the help of flags in the form that --help has.
func (ManCommand) Run(context *kong.Context, to *terminal.Output, form kong.HelpValueFormatter) error {
	_, err := to.Out.Write(page(context.Model, version.Current, form))
	return err
}

// CompletionCommand is "althing completion".
type CompletionCommand struct {
	Shell string `arg:"" enum:"bash,zsh,fish"`
}

//go:embed shell
var scripts embed.FS

// Help has examples.
func (CompletionCommand) Help() string {
	return `In bash, for this session:

  source <(althing completion bash)

For every session of a user:

  bash  althing completion bash > ~/.local/share/bash-completion/completions/althing
  zsh   althing completion zsh > DIR/_althing, where DIR is in $fpath
  fish  althing completion fish > ~/.config/fish/completions/althing.fish

The Debian package and "make install" do it for all users.`
}

// Run prints the script of the shell.
func (c *CompletionCommand) Run(to *terminal.Output) error {
	script, err := scripts.ReadFile("shell/" + c.Shell)
	if err != nil {
		return err
	}
	_, err = to.Out.Write(script)
	return err
}

// CompleteCommand is what the scripts of CompletionCommand run.
type CompleteCommand struct {
	Words []string `arg:"" optional:"" passthrough:""`
}

// Run prints what the last word may become: a line for each, with its help after a tab.
func (c *CompleteCommand) Run(context *kong.Context, to *terminal.Output) error {
	words := c.Words
	if len(words) > 0 && words[0] == "--" { // the parser leaves it
		words = words[1:]
	}
	for _, s := range complete(context.Model.Node, words) {
		if _, err := fmt.Fprintf(to.Out, "%s\t%s\n", s.text, s.help); err != nil {
			return err
		}
	}
	return nil
}
