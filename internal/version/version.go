// Package version identifies a build of Althing.
package version

import (
	"runtime/debug"
	"strings"
)

// Current is the version of this source tree. It ends in -dev between releases.
const Current = "0.3.0-dev"

// Revision returns the commit that the program was built from, or "" if the build did not record it.
func Revision() (revision string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value + revision
		case s.Key == "vcs.modified" && s.Value == "true":
			revision += " with changes"
		}
	}
	return revision
}

// Build returns Current, followed between releases by the time and ID of the commit, which tell two builds apart.
func Build() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasSuffix(Current, "-dev") {
		if commit, ok := strings.CutPrefix(info.Main.Version, "v0.0.0-"); ok {
			return Current + "." + commit
		}
	}
	return Current
}
