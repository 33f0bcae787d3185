package memory

import (
	"os"
	"slices"
	"testing"
)

func TestOnlyCleanMappingsOfTheProgramAreReleased(t *testing.T) {
	entry := func(head, anonymous, swap string) string {
		return head + "\nRss: 64 kB\nAnonymous: " + anonymous + " kB\nSwap: " + swap + " kB\nVmFlags: rd mr\n"
	}
	smaps := entry("1000-2000 r-xp 00000000 fe:00 7   /opt/my programs/althing", "0", "0") +
		entry("2000-3000 r--p 00001000 fe:00 7   /opt/my programs/althing", "4", "0") +
		entry("3000-4000 r--p 00002000 fe:00 7   /opt/my programs/althing", "0", "4") +
		entry("4000-5000 rw-p 00003000 fe:00 7   /opt/my programs/althing", "0", "0") +
		entry("5000-6000 r--p 00000000 fe:00 8   /lib/libc.so", "0", "0") +
		entry("6000-7000 r--p 00000000 00:00 0 ", "0", "0")
	if got := cleanMappings(smaps, "/opt/my programs/althing"); !slices.Equal(got, []mapping{{0x1000, 0x2000}}) {
		t.Errorf("got %x", got)
	}
	if got := cleanMappings(smaps, ""); got != nil {
		t.Errorf("without a path: got %x", got)
	}
}

func TestTheRunningProgramIsFound(t *testing.T) {
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Skip(err)
	}
	if path, _ := os.Executable(); len(cleanMappings(string(smaps), path)) == 0 {
		t.Errorf("no mapping of %s", path)
	}
	ReleaseProgram()
}
