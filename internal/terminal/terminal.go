// Package terminal holds what all commands share: output, errors about flags, exit
// codes, and the help texts of flags. A command in a package of its own behaves like
// the others.
package terminal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/alecthomas/kong"
)

// How a command may end.
const (
	ExitOK      = 0 // success
	ExitBad     = 1 // a bad result, or a failure
	ExitUsage   = 2 // a wrong command line, or wrong input
	ExitUnknown = 3 // a check without a verdict
)

// Output is where a command writes.
type Output struct {
	Out io.Writer // results
	Err io.Writer // errors, progress, logs
}

// JSON prints a value as indented JSON.
func (o *Output) JSON(v any) error {
	e := json.NewEncoder(o.Out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// Fail prints an error and returns the code to end with: ExitOK for none, that
// of an Ending, ExitUsage with a hint for what Wrong and Usage made, and ExitBad
// for any other.
func (o *Output) Fail(err error) (code int) {
	if err == nil {
		return ExitOK
	}
	fmt.Fprintln(o.Err, "althing:", err)
	var usage usageError
	if errors.As(err, &usage) {
		fmt.Fprintln(o.Err, "Run althing --help for the commands, or add --help to a command for its flags.")
		return ExitUsage
	}
	var end ending
	if errors.As(err, &end) {
		return end.code
	}
	return ExitBad
}

// A usageError is an error in the command line or the input.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

// Usage marks err as an error in the command line or the input. Usage(nil) is nil.
func Usage(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}

// Wrong returns a usage error for a flag: its name, its value, and what to change.
func Wrong(flag string, value any, expected string, args ...any) error {
	return usageError{fmt.Errorf("--%s=%v: %s", flag, value, fmt.Sprintf(expected, args...))}
}

// An ending is an error that ends the command with a code of its own.
type ending struct {
	error
	code int
}

func (e ending) Unwrap() error { return e.error }

// Ending marks err so that the command ends with code.
func Ending(err error, code int) error { return ending{err, code} }

// Interactive reports whether w is a terminal.
func Interactive(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Help has the help text of each flag and argument: by the full name of the command,
// such as "sim run", and by the name of the flag.
type Help map[string]map[string]string

// Explain is an option for the parser that sets the help texts. Each package with
// commands has its own.
func Explain(texts ...Help) kong.Option {
	return kong.PostBuild(func(k *kong.Kong) error {
		for _, n := range k.Model.Children {
			explain(n, n.Name, texts)
		}
		return nil
	})
}

func explain(n *kong.Node, name string, texts []Help) {
	for _, h := range texts {
		for _, f := range n.Flags {
			if text, ok := h[name][f.Name]; ok {
				f.Help = text
			}
		}
		for _, p := range n.Positional {
			if text, ok := h[name][p.Name]; ok {
				p.Help = text
			}
		}
	}
	for _, c := range n.Children {
		explain(c, name+" "+c.Name, texts)
	}
}

// WriteFile has write fill the file that a flag names. Without a name it does nothing.
func WriteFile(flag, name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	if err := os.WriteFile(name, b.Bytes(), 0o644); err != nil {
		return Wrong(flag, name, "%v", err)
	}
	return nil
}
