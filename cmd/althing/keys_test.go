package main

import (
	"path/filepath"
	"strings"
	"testing"

	"althing/cmd/internal/cli/serve"
)

// What is wrong with a key is said with the flag, the member and the way out.
func TestKeyFlags(t *testing.T) {
	dir := t.TempDir()
	var made [2]string
	for i, name := range []string{"a", "b"} {
		code, key, err := command("keys", "new", filepath.Join(dir, name))
		if code != exitOK {
			t.Fatal(err)
		}
		made[i] = strings.TrimSpace(key)
	}
	one, two := made[0], made[1]
	own := "--signing-key=" + filepath.Join(dir, "a")
	for _, c := range []struct{ args, want string }{
		{"--protocol=pbft " + own + " --member-keys=default=abc", `the key of default: "abc" is no public key`},
		{"--protocol=pbft " + own + " --member-keys=" + one, "expected NAME=KEY"},
		{"--protocol=pbft " + own + " --member-keys=x=" + one + ",y=" + one, "x and y have the same key"},
		{"--protocol=pbft " + own + " --member-keys=x=" + one + ",x=" + two, "x is named twice"},
		{"--protocol=pbft --signing-key=" + filepath.Join(dir, "c"), "althing keys new"},
		{"--member-keys=x=" + one, "--member-keys"},
		{own, "--signing-key"},
		{"--protocol=pbft " + own + " --data-dir=" + filepath.Join(dir, "joins") + " --join=http://127.0.0.1:1 " +
			"--listen-client-urls=http://127.0.0.1:0 --listen-peer-urls=http://127.0.0.1:0 " +
			"--listen-metrics-urls=http://127.0.0.1:0", "--member-keys"},
	} {
		if code, _, err := command(append([]string{"serve"}, strings.Fields(c.args)...)...); code == exitOK ||
			!strings.Contains(err, c.want) {
			t.Errorf("%s: exit %d, %s; want %q", c.args, code, err, c.want)
		}
	}
	if s, err := serve.Parse([]string{"--member-keys=x=" + one + ", y=" + two}); err != nil || len(s.MemberKeys) != 2 {
		t.Errorf("%v, %v", s, err)
	}
}
