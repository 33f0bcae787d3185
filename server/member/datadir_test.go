package member

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/process"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// load is loadIdentity for a mode without directories of its own.
func load(dir string) (*core.Identity, error) { return loadIdentity(osDir(dir), deploy.Base{}) }

// A directory says who it is, or is refused: never is it taken for a new one.
func TestLoadIdentity(t *testing.T) {
	fresh := t.TempDir()
	if id, err := load(fresh); id != nil || err != nil {
		t.Errorf("an empty directory: %+v, %v", id, err)
	}
	good := &core.Identity{Format: 1, Cluster: 9, Member: 0xaa0002, Replica: 2, Name: "b",
		AddressTable: core.AddressTable{Peers: map[process.ID]string{1: "a:1"}}}
	if err := good.Save(osDir(fresh)); err != nil {
		t.Fatal(err)
	}
	id, err := load(fresh)
	if err != nil || id.Member != good.Member || id.Peers[1] != "a:1" || id.Started {
		t.Errorf("%+v: %v", id, err)
	}
	for _, text := range []string{
		"", "{", "[]", `{"format":2}`, `{"format":1}`, `{"format":1,"cluster":9,"member":1,"replica":2}`,
		`{"format":1,"cluster":0,"member":2,"replica":2}`, `{"format":1,"cluster":9,"member":0,"replica":0}`,
		`{"format":1,"cluster":9,"member":2,"replica":70000}`, strings.Repeat("{", 10_000),
	} {
		if err := os.WriteFile(filepath.Join(fresh, core.IdentityFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if id, err := load(fresh); err == nil {
			t.Errorf("%.60s: %+v", text, id)
		}
	}
	for _, left := range []string{logDir, storeDir} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, left), 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := load(dir); !errors.Is(err, core.ErrLost) {
			t.Errorf("%s without %s: %v", left, core.IdentityFile, err)
		}
	}
}
