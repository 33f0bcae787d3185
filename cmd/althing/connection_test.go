package main

import (
	"slices"
	"testing"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/flagutil"
)

// TestConnectionFlags checks that every command that names a cluster's URL takes the same login and TLS flags.
func TestConnectionFlags(t *testing.T) {
	parser, err := kong.New(new(commands), flagutil.Quantities())
	noError(t, err)
	var checked []string
	for _, command := range parser.Model.Leaves(false) {
		var names []string
		for _, group := range command.AllFlags(false) {
			for _, f := range group {
				names = append(names, f.Name)
			}
		}
		for _, p := range command.Positional {
			names = append(names, p.Name)
		}
		prefixes := []string{""}
		if command.Path() == "migrate" {
			prefixes = []string{"from-", "to-"}
		} else if !slices.Contains(names, "endpoints") && !slices.Contains(names, "url") {
			continue
		}
		checked = append(checked, command.Path())
		for _, prefix := range prefixes {
			for _, flag := range []string{"user", "password", "cacert", "cert", "key"} {
				if !slices.Contains(names, prefix+flag) {
					t.Errorf("althing %s lacks --%s%s", command.Path(), prefix, flag)
				}
			}
		}
	}
	for _, want := range []string{"member replace", "doctor", "why", "ring", "proxy", "bench", "migrate"} {
		if !slices.Contains(checked, want) {
			t.Errorf("%s was not checked, only %q", want, checked)
		}
	}
}
