package testfile

import (
	"embed"
	"strings"
)

//go:embed examples/*.yaml
var examples embed.FS

// Examples returns the names of the example files.
func Examples() (names []string) {
	entries, _ := examples.ReadDir("examples") // The directory is embedded.
	for _, e := range entries {
		names = append(names, strings.TrimSuffix(e.Name(), ".yaml"))
	}
	return names
}

// Example returns an example file, or nil if there is none with that name.
func Example(name string) []byte {
	text, _ := examples.ReadFile("examples/" + name + ".yaml")
	return text
}
