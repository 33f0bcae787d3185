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
	"maps"
	"os"
	"reflect"
	"slices"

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
	if code, silent := errors.AsType[exit](err); silent {
		return int(code)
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

type exit int

func (e exit) Error() string { return fmt.Sprint("exit status ", int(e)) }

// Exit returns an error that ends the command with a code and no message, because a child process has printed one.
func Exit(code int) error {
	if code == ExitOK {
		return nil
	}
	return exit(code)
}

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

// A FlagHelper is a command, or a struct of flags that commands embed, whose help texts do not all fit into struct
// tags. FlagHelp returns the others, by the name of the flag or argument. It is called on the zero value.
type FlagHelper interface {
	FlagHelp() map[string]string
}

// Explain is an option for the parser that sets the help texts of each FlagHelper, and then the given ones. A text
// for a flag that a FlagHelper's command does not have is an error.
func Explain(texts ...Help) kong.Option {
	return kong.PostBuild(func(k *kong.Kong) error {
		var errs []error
		for _, n := range k.Model.Children {
			errs = append(errs, explain(n, n.Name, texts))
		}
		return errors.Join(errs...)
	})
}

func explain(n *kong.Node, name string, texts []Help) (err error) {
	values := slices.Clone(n.Positional)
	for _, f := range n.Flags {
		values = append(values, f.Value)
	}
	set := func(flag, text string) bool {
		i := slices.IndexFunc(values, func(v *kong.Value) bool { return v.Name == flag })
		if i >= 0 {
			values[i].Help = text
		}
		return i >= 0
	}
	for flag, text := range flagHelp(n.Target.Type()) {
		if !set(flag, text) {
			err = errors.Join(err, fmt.Errorf("%s has help for %q, but no such flag or argument", name, flag))
		}
	}
	for _, h := range texts {
		for flag, text := range h[name] {
			set(flag, text)
		}
	}
	for _, c := range n.Children {
		err = errors.Join(err, explain(c, name+" "+c.Name, texts))
	}
	return err
}

// flagHelp collects the texts of a struct and of those that it embeds. The outer struct has the last word.
func flagHelp(t reflect.Type) map[string]string {
	all := make(map[string]string)
	if t.Kind() != reflect.Struct {
		return all
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous {
			maps.Copy(all, flagHelp(f.Type))
		}
	}
	if h, ok := reflect.New(t).Interface().(FlagHelper); ok {
		maps.Copy(all, h.FlagHelp())
	}
	return all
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
