package e2e

import (
	"flag"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

var programs = flag.Bool("programs", false, "run programs that use etcd or Redis; make programs installs them")

// needs skips a test of programs unless they were asked for. Then they must be there.
func needs(t *testing.T, commands ...string) {
	t.Helper()
	if !*programs {
		t.Skip("make programs installs what this test needs, and runs it")
	}
	for _, c := range commands {
		if _, err := exec.LookPath(c); err != nil {
			t.Fatalf("this test needs %s: %v", c, err)
		}
	}
}

// nobody is an ordinary user.
const nobody = 65534

// workstation returns a directory for programs that refuse to run as root, and the attributes of their processes.
func workstation(t *testing.T) (dir string, user *syscall.SysProcAttr) {
	t.Helper()
	dir, err := os.MkdirTemp("", "althing-programs-") // others cannot enter where t.TempDir is
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	user = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Getuid() == 0 {
		if err := os.Chown(dir, nobody, nobody); err != nil {
			t.Fatal(err)
		}
		user.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return dir, user
}
