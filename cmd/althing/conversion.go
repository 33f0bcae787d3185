package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/server/member"
)

// foundersOrData reads the founding members like founders. But etcd ignores these flags once it has data, so they may
// have gone stale by then, and must not keep the member from starting.
func (s *serveCommand) foundersOrData(p *plan) error {
	err := s.founders(p)
	if err == nil || !member.HasData(p.dir) {
		return err
	}
	p.config.Founders = nil
	p.remarks = append(p.remarks, "ignored because the data directory lists the members: "+err.Error())
	return nil
}

// conversion returns the command that converts etcd's data in the directory of a member. It names no other member:
// those are in etcd's database.
func (s *serveCommand) conversion(p *plan) string {
	program, err := os.Executable()
	if err != nil {
		program = "althing"
	}
	words := []string{program, "restore", p.dir, "--data-dir=" + p.dir, "--name=" + s.Name}
	if floor := member.RevisionFloor(p.dir); floor > 0 {
		words = append(words, fmt.Sprintf("--min-revision=%d", floor))
	}
	for i, w := range words {
		words[i] = quoted(w)
	}
	if log := filepath.Join(p.dir, "member", "wal"); s.WALDir != "" && !exists(log) {
		if at, err := filepath.Abs(s.WALDir); err == nil { // what etcd had only there must be noticed
			words = slices.Concat([]string{"ln -s", quoted(at), quoted(log), "&&"}, words)
		}
	}
	return strings.Join(words, " ")
}

func exists(name string) bool { _, err := os.Lstat(name); return err == nil }

// quoted returns a word as a shell reads it back.
func quoted(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=,@+%"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
