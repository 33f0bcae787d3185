package test

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/cmd/internal/clustertest"
	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
	"althing/internal/terminal"
	"althing/internal/textfile"
)

// A handover is what the runner gets from the supervisor.
type handover struct {
	Test    *testfile.Test
	Paths   testfile.Paths
	Results string
}

// runFile validates the file, and has the runner execute it in a sandbox.
func (c *Command) runFile(to *terminal.Output) error {
	if c.Prefix+c.Reads+c.Isolation != "" {
		return terminal.Usage(errors.New("--prefix, --reads and --isolation need --endpoints; a file has these " +
			"settings under client"))
	}
	text, err := textfile.ReadFile(c.File, testfile.MaxBytes)
	if err != nil {
		return invalid(err)
	}
	var h handover
	if h.Test, err = testfile.Parse(text, c.overrides()); err != nil {
		return invalid(fmt.Errorf("%s: %w", c.File, err))
	}
	h.Test.Name = cmp.Or(h.Test.Name, strings.TrimSuffix(filepath.Base(c.File), filepath.Ext(c.File)))
	var finish func()
	if h.Results, finish, err = c.prepare(h.Test); err != nil {
		return err
	}
	defer finish()
	if h.Paths.Here, err = filepath.Abs(filepath.Dir(c.File)); err != nil {
		return invalid(err)
	}
	if h.Paths.Althing, err = os.Executable(); err != nil {
		return invalid(err)
	}
	ctx, stop := terminal.InterruptedWith(terminal.ExitUnknown)
	defer stop()
	if h.Paths.Data, err = os.MkdirTemp("", "althing-test-"); err == nil {
		h.Paths.Data, err = filepath.Abs(h.Paths.Data)
	}
	if err != nil {
		return invalid(fmt.Errorf("create the nodes' directories: %w: set TMPDIR", err))
	}
	code, err := sandbox.Enter(ctx, &h, to.Out, to.Err)
	if c.cleanUp(&h); c.KeepData {
		fmt.Fprintln(to.Err, "The nodes' directories are in", h.Paths.Data)
	}
	if err != nil {
		return invalid(err)
	}
	return terminal.Exit(code)
}

// cleanUp deletes the nodes' directories. Both processes call it, because either may be killed.
func (c *Command) cleanUp(h *handover) {
	if c.KeepData || os.RemoveAll(h.Paths.Data) == nil {
		return
	}
	_ = filepath.WalkDir(h.Paths.Data, func(path string, d fs.DirEntry, _ error) error {
		if d != nil && d.IsDir() {
			_ = os.Chmod(path, 0o700) // A node may have made a directory read-only.
		}
		return nil
	})
	_ = os.RemoveAll(h.Paths.Data) // What remains is in the temporary directory.
}

// runInside is the runner.
func (c *Command) runInside(to *terminal.Output) error {
	var h handover
	ctx, err := sandbox.Attach(&h, func() { c.cleanUp(&h) })
	if err != nil {
		return invalid(err)
	}
	if !sandbox.CanSwitchUser() && slices.ContainsFunc(h.Test.Groups,
		func(g testfile.Group) bool { return g.User != "" }) {
		fmt.Fprintln(to.Err, "       the nodes run as the current user, because only root can switch users")
	}
	run, err := clustertest.Local(ctx, h.Test, h.Paths, h.Results, to.Err)
	if err != nil {
		return invalid(cmp.Or(ctx.Err(), err))
	}
	return c.conclude(to, run)
}
