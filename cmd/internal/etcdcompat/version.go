package etcdcompat

import (
	"cmp"
	"fmt"
	"runtime"

	"althing/cmd/internal/buildinfo"
	"althing/internal/terminal"
	"althing/server/etcd"
)

// PrintVersion prints the version that clients are told, in etcd's form, and that of the program.
func PrintVersion(to *terminal.Output) error {
	version, revision := buildinfo.Read()
	_, err := fmt.Fprintf(to.Out, "etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\nAlthing "+
		"Version: %s\n",
		etcd.APIVersion, cmp.Or(revision, "unknown"), runtime.Version(), runtime.GOOS, runtime.GOARCH, version)
	return err
}
