package main

import (
	"fmt"
	"runtime"

	"althing/internal/terminal"
	"althing/internal/version"
)

type versionCommand struct{}

// Run prints the version, and the commit if the build has recorded it.
func (versionCommand) Run(to *terminal.Output) error {
	_, err := fmt.Fprintf(to.Out, "althing %s\n%s %s/%s\n", version.Current, runtime.Version(), runtime.GOOS,
		runtime.GOARCH)
	if revision := version.Revision(); revision != "" && err == nil {
		_, err = fmt.Fprintln(to.Out, "revision", revision)
	}
	return err
}
