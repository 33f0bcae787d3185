// Package buildinfo reports what the Go toolchain recorded about this build.
package buildinfo

import "runtime/debug"

// Read returns the version of the module, and the revision of the source if
// the build knew it.
func Read() (version, revision string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "(devel)", ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value + revision
		case s.Key == "vcs.modified" && s.Value == "true":
			revision += " with changes"
		}
	}
	return info.Main.Version, revision
}
