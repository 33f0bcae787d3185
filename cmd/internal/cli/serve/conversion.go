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

// conversionCommand returns the command that converts etcd's data in the member's directory. It names no other member,
// because etcd's database lists them.
func (s *Command) conversionCommand(cfg *instance.Config) string {
	program, err := os.Executable()
	if err != nil {
		program = "althing"
	}
	words := []string{program, "restore", cfg.Dir, "--data-dir=" + cfg.Dir, "--name=" + s.Name}
	if floor := member.RevisionFloor(cfg.Dir); floor > 0 {
		words = append(words, fmt.Sprintf("--min-revision=%d", floor))
	}
	for i, w := range words {
		words[i] = flagutil.ShellQuote(w)
	}
	if log := filepath.Join(cfg.Dir, "member", "wal"); s.WALDir != "" && !exists(log) {
		if at, err := filepath.Abs(s.WALDir); err == nil { // what etcd had only there must be noticed
			words = slices.Concat([]string{"ln -s", flagutil.ShellQuote(at), flagutil.ShellQuote(log), "&&"}, words)
		}
	}
	return strings.Join(words, " ")
}

func exists(name string) bool { _, err := os.Lstat(name); return err == nil }
