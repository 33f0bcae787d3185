package core

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
)

const mainPath, copyPath = "/a/" + IdentityFile, "/a/" + IdentityCopy

// restart repairs and loads the identity, as a start does. Afterwards both files must be intact.
func (s *simulated) restart(t *testing.T) (id *Identity, repair, logged string) {
	t.Helper()
	var log strings.Builder
	repair, err := RepairIdentity(s.self.dir, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	if f := readIdentity(s.self.dir, IdentityCopy); f.err != nil || !bytes.Equal(f.content, s.disk.files[mainPath]) {
		t.Fatalf("the copy differs: %v", f.err)
	}
	return s.saved(t), repair, log.String()
}

func TestIdentitySurvivesEveryFaultOfOneFile(t *testing.T) {
	s := simulate(t)
	want, intact := s.saved(t), s.disk.files[mainPath]
	faults := [][]byte{nil, make([]byte, len(intact))}
	for at := range intact {
		flipped := bytes.Clone(intact)
		flipped[at] ^= 1 << (at % 8)
		faults = append(faults, flipped, intact[:at])
	}
	for _, path := range []string{mainPath, copyPath} {
		for _, content := range faults {
			if s.disk.files[path] = content; content == nil {
				delete(s.disk.files, path)
			}
			if got, repair, logged := s.restart(t); !reflect.DeepEqual(got, want) || repair+logged == "" {
				t.Fatalf("%s was %q: got %+v, reported as %q", path, content, got, repair+logged)
			}
		}
	}
}

func TestIdentityWithBothFilesDamaged(t *testing.T) {
	s := simulate(t)
	for _, path := range []string{mainPath, copyPath} {
		s.disk.files[path] = bytes.Replace(s.disk.files[path], []byte(`"a"`), []byte(`"c"`), 1)
	}
	repair, err := RepairIdentity(s.self.dir, slog.New(slog.DiscardHandler))
	if _, failed := LoadIdentity(s.self.dir); repair != "" || err != nil || !errors.Is(failed, ErrUnreadable) {
		t.Errorf("repaired %q, %v; loaded with %v", repair, err, failed)
	}
}

func TestIdentityOfEarlierRelease(t *testing.T) {
	for _, downgraded := range []bool{false, true} {
		s := simulate(t)
		var old Identity // An earlier release ignores the checksum, and drops it.
		if err := json.Unmarshal(s.disk.files[mainPath], &old); err != nil {
			t.Fatal(err)
		}
		old.Incarnation = 77
		s.disk.files[mainPath], _ = json.MarshalIndent(old, "", "  ")
		if !downgraded {
			delete(s.disk.files, copyPath)
		}
		if id, repair, logged := s.restart(t); id.Incarnation != 77 || repair != "" || (logged != "") != downgraded {
			t.Errorf("downgraded %v: incarnation %d, repair %q, log %q", downgraded, id.Incarnation, repair, logged)
		}
	}
}

// An edit looks like a flipped bit. The report says how to make it count, and following that advice works.
func TestEditedIdentity(t *testing.T) {
	s := simulate(t)
	edited := bytes.Replace(s.disk.files[mainPath], []byte(`"a"`), []byte(`"c"`), 1)
	s.disk.files[mainPath] = edited
	id, repair, _ := s.restart(t)
	kept := s.disk.files["/a/"+IdentityDamaged]
	if id.Name != "a" || !strings.Contains(repair, "delete the line with the checksum") || !bytes.Equal(kept, edited) {
		t.Errorf("name %s, repair %q, kept %q", id.Name, repair, kept)
	}
	lines := bytes.SplitAfterN(kept, []byte("\n"), 3)
	s.disk.files[mainPath] = append(bytes.Clone(lines[0]), lines[2]...)
	if id, repair, _ := s.restart(t); id.Name != "c" || repair != "" {
		t.Errorf("name %s, repair %q", id.Name, repair)
	}
}

func TestCrashBetweenTheWritesOfTheIdentity(t *testing.T) {
	s := simulate(t)
	before, next := s.disk.files[mainPath], s.saved(t)
	next.Incarnation = 77
	if err := next.Save(s.self.dir); err != nil {
		t.Fatal(err)
	}
	s.disk.files[mainPath] = before
	if id, repair, logged := s.restart(t); id.Incarnation == 77 || repair+logged != "" {
		t.Errorf("incarnation %d, reported %q", id.Incarnation, repair+logged)
	}
}

func TestScrubIdentity(t *testing.T) {
	s := simulate(t)
	want := s.saved(t)
	for _, lost := range [][]string{nil, {mainPath}, {copyPath}, {mainPath, copyPath}} {
		for _, path := range lost {
			s.disk.files[path] = []byte("damage")
		}
		if repair, err := s.self.Scrub(); err != nil || (repair == "") != (lost == nil) {
			t.Errorf("without %s: %q, %v", lost, repair, err)
		}
		if id, repair, _ := s.restart(t); repair != "" || !reflect.DeepEqual(id, want) {
			t.Errorf("without %s: the next start repairs %q, and has %+v", lost, repair, id)
		}
	}
}
