package memory

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseProgram unmaps the pages of the executable from the process. They stay in the page cache, and those that are
// used again come back by minor faults.
//
// Starting up touches every package of the program once, and the kernel maps 64 KiB around each page that is touched.
// Without this, most of the executable would stay resident, and count as in use when memory is short.
func ReleaseProgram() {
	maps, _ := os.ReadFile("/proc/self/smaps") // Without it, nothing is released.
	path, _ := os.Executable()
	for _, m := range cleanMappings(string(maps), path) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED) // It is only advice.
	}
}

type mapping struct{ start, end uintptr }

// cleanMappings returns the read-only mappings of a file that have no modified page, such as a relocation or a
// debugger's breakpoint. smaps is in the format of proc_pid_smaps(5).
func cleanMappings(smaps, path string) (clean []mapping) {
	var m mapping
	modified := true
	for line := range strings.Lines(smaps) {
		switch fields := strings.Fields(line); {
		case len(fields) < 2:
		case !strings.HasSuffix(fields[0], ":"):
			_, err := fmt.Sscanf(fields[0], "%x-%x", &m.start, &m.end)
			modified = err != nil || strings.Contains(fields[1], "w") || path == "" ||
				!strings.HasSuffix(line, " "+path+"\n")
		case fields[0] == "Anonymous:":
			modified = modified || fields[1] != "0"
		case fields[0] == "Swap:" && fields[1] == "0" && !modified:
			clean = append(clean, m)
		}
	}
	return clean
}
