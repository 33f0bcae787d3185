package main

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"althing/cmd/internal/instance"
	"althing/internal/freeport"
	"althing/internal/signing"
)

// A consortium that was founded with --initial-data is restored with the same flags, and keeps its later writes.
func TestRestoreFoundedConsortium(t *testing.T) {
	t.Parallel()
	files, client, peer := t.TempDir(), freeport.Addr(t), "http://"+freeport.Addr(t)
	founding, export, saved := filepath.Join(files, "first"), filepath.Join(files, "export"), filepath.Join(files, "db")
	var dir, key string
	newMember := func() {
		dir = t.TempDir()
		k, err := signing.Create(filepath.Join(dir, instance.SigningKeyFile))
		noError(t, err)
		key = k.String()
	}
	restore := func() {
		newMember()
		code, _, said := command("restore", saved, "--name=a", "--data-dir="+dir, "--initial-cluster=a="+peer)
		if code != 0 {
			t.Fatal(said)
		}
	}
	start := func(data string) *program {
		return launch(t, "serve", "--protocol=pnyx", "--name=a", "--data-dir="+dir, "--member-keys=a="+key,
			"--initial-cluster=a="+peer, "--listen-peer-urls="+peer, "--listen-client-urls=http://"+client,
			"--listen-metrics-urls=http://"+freeport.Addr(t), "--initial-data="+data)
	}
	tx := func(want string, args ...string) string {
		return txSays(t, want, append(args, "--url=http://"+client)...)
	}
	serving := func(data string) *program {
		p := start(data)
		eventually(t, "the member serves", func() bool {
			code, _, _ := command("tx", "export", "--url=http://"+client)
			return code == 0
		})
		return p
	}
	newMember()
	p := serving("")
	tx("is done", "submit", "set k first")
	noError(t, os.WriteFile(founding, []byte(tx("first", "export")), 0o600))
	p.stop(t, syscall.SIGTERM)

	newMember()
	p = serving(founding)
	tx("is done", "submit", "set k stale")
	stale := tx("stale", "export")
	tx("is done", "submit", "set k saved")
	snapshot, err := dial(t, client).Snapshot(t.Context())
	noError(t, err)
	content, err := io.ReadAll(snapshot)
	noError(t, err)
	noError(t, os.WriteFile(saved, content, 0o600))
	tx("is done", "submit", "set k late")
	late := tx("late", "export")
	p.stop(t, syscall.SIGTERM)

	restore()
	noError(t, os.WriteFile(export, []byte(stale), 0o600))
	start(export).await(t, "has writes that --initial-data lacks", 1)
	for range 2 { // The second start no longer has the backup.
		p = serving(founding)
		tx("saved\n", "get", "k")
		p.stop(t, syscall.SIGTERM)
	}

	restore()
	noError(t, os.WriteFile(export, []byte(late), 0o600))
	serving(export)
	tx("late\n", "get", "k")
}
