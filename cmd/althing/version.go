package main

import (
	"fmt"
	"runtime"

	"althing/cmd/internal/buildinfo"
	"althing/internal/terminal"
)

type versionCommand struct{}

// Run prints the version.
func (versionCommand) Run(to *terminal.Output) error {
	version, revision := buildinfo.Read()
	_, err := fmt.Fprintf(to.Out, "althing %s\n%s %s/%s\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	if revision != "" && err == nil {
		_, err = fmt.Fprintln(to.Out, "revision", revision)
	}
	return err
}
