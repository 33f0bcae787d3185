package simdisk

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"althing/sim/diskfault"
)

// TestDamage: each kind of damage does what it does to a real file, and outlasts a power loss.
func TestDamage(t *testing.T) {
	const capacity = 1 << 20
	for _, f := range []diskfault.Fault{
		{Kind: diskfault.FlipBit, Offset: 700, Bit: 3},
		{Kind: diskfault.ZeroBlock, Offset: 2 * sector, Length: 8 * sector},
		{Kind: diskfault.Truncate, Offset: 700},
		{Kind: diskfault.Delete},
	} {
		f.Path = "f"
		original, dir := sectors("abc"), t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "f"), original, 0o600))
		must(t, f.Inject(dir))
		want, gone := os.ReadFile(filepath.Join(dir, "f"))
		if bytes.Equal(want, original) || (gone != nil) != (f.Kind == diskfault.Delete) {
			t.Errorf("%v leaves a real file of %d bytes: %v", f, len(want), gone)
		}

		d, m := newDisk(1, capacity)
		must(t, m.WriteFile("/f", original))
		if !d.Inject("/", f) || d.Free() != capacity-int64(len(want)) {
			t.Errorf("%v leaves %d bytes free", f, d.Free())
		}
		boot := m.Boot()
		if d.LosePower(); m.Boot() == boot {
			t.Errorf("the boot ID is still %q after a power loss", boot)
		}
		if got, err := fs.ReadFile(d.Snapshot(""), "f"); !bytes.Equal(got, want) || (err == nil) != (gone == nil) {
			t.Errorf("%v leaves a simulated file of %d bytes that differs from the real one: %v", f, len(got), err)
		}
	}
}
