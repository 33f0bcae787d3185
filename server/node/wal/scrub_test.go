package wal

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func flipFile(at int64) func(path string) error {
	return func(path string) error {
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		b[at] ^= 1
		return os.WriteFile(path, b, 0o600)
	}
}

func TestScrubCondemnsSegments(t *testing.T) {
	for what, damage := range map[string]func(path string) error{
		"flipped": flipFile(100), "deleted": os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 700) },
	} {
		for _, name := range []string{firstSegment, fileName(3, logExt)} {
			t.Run(what+" "+name, func(t *testing.T) {
				path := t.TempDir()
				l, _ := salvage(t, Dir(path), "1")
				saveEach(t, l, 1500, 1500, 1500)
				if must(t, l.Scrub(t.Context(), 0)); l.Condemned().Segments > 0 {
					t.Fatalf("an intact log: %+v", l.Condemned())
				}
				must(t, damage(filepath.Join(path, name)))
				must(t, l.Scrub(t.Context(), 0))
				if d := l.Condemned(); d.Segments == 0 || !slices.Equal(d.Groups, []uint32{1}) {
					t.Fatalf("%+v", d)
				}
				l.AppendAll(1, []Record{{text("all"), true}}, Summary{Body: text("s")})
				l.Flush()
				for l.Condemned().Segments > 0 {
					yield()
				}
				must(t, l.Close())
				if _, err := os.Stat(filepath.Join(path, name)); err == nil {
					t.Fatal("the damaged segment is still there")
				}
				_, got, err := open(Dir(path), small)
				if err != nil || !same(got, map[uint32][][]byte{1: {[]byte("all")}}) {
					t.Fatalf("replayed %v, %v", got, err)
				}
			})
		}
	}
}

func TestScrubRewritesIdentifiers(t *testing.T) {
	path := t.TempDir()
	l, r := salvage(t, Dir(path), "1")
	saveEach(t, l, 20)
	for i, c := range []struct {
		name   string
		damage func(path string) error
	}{
		{syncedFile, flipFile(30)}, {syncedFile, os.Remove},
		{firstSegment, flipFile(slotOffset(MinSegmentBytes, 0))},
		{firstSegment, flipFile(slotOffset(MinSegmentBytes, 1))},
	} {
		must(t, c.damage(filepath.Join(path, c.name)))
		for range 2 {
			if must(t, l.Scrub(t.Context(), 0)); len(r.repaired) != i+1 || l.Condemned().Segments > 0 {
				t.Fatalf("case %d: %q, %+v", i, r.repaired, l.Condemned())
			}
		}
	}
}

// A spare file that is gone or truncated does not become a segment.
func TestDamagedSpare(t *testing.T) {
	for _, damage := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 10) }} {
		path := t.TempDir()
		l, _ := salvage(t, Dir(path), "1")
		l.pool.wait()
		must(t, damage(filepath.Join(path, l.pool.free[0])))
		saveEach(t, l, 3000, 3000, 3000)
		must(t, l.Close())
		if _, r := salvage(t, Dir(path), "2"); len(r.got[1]) != 3 || len(r.repaired) > 0 {
			t.Fatalf("%+v", r)
		}
	}
}
