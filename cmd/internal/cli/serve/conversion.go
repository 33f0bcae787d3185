package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/server/member"
)

// conversion returns the command that converts etcd's data in the directory of a member. It names no other member:
// those are in etcd's database.
func (s *Command) conversion(p *instance.Config) string {
	program, err := os.Executable()
	if err != nil {
		program = "althing"
	}
	words := []string{program, "restore", p.Dir, "--data-dir=" + p.Dir, "--name=" + s.Name}
	if floor := member.RevisionFloor(p.Dir); floor > 0 {
		words = append(words, fmt.Sprintf("--min-revision=%d", floor))
	}
	for i, w := range words {
		words[i] = flagutil.ShellQuote(w)
	}
	if log := filepath.Join(p.Dir, "member", "wal"); s.WALDir != "" && !exists(log) {
		if at, err := filepath.Abs(s.WALDir); err == nil { // what etcd had only there must be noticed
			words = slices.Concat([]string{"ln -s", flagutil.ShellQuote(at), flagutil.ShellQuote(log), "&&"}, words)
		}
	}
	return strings.Join(words, " ")
}

func exists(name string) bool { _, err := os.Lstat(name); return err == nil }
