package etcdcompat

import (
	"cmp"
	"fmt"
	"runtime"

	"althing/internal/terminal"
	"althing/internal/version"
	"althing/server/etcd"
)

// PrintVersion prints the etcd API version that clients see, in etcd's format, and the version of Althing.
func PrintVersion(to *terminal.Output) error {
	_, err := fmt.Fprintf(to.Out, "etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\nAlthing "+
		"Version: %s\n",
		etcd.APIVersion, cmp.Or(version.Revision(), "unknown"), runtime.Version(), runtime.GOOS, runtime.GOARCH,
		version.Current)
	return err
}
