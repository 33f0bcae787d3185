// Package testsuite has what keeps the test suite quick: one binary for all tests, and smaller campaigns with -short.
package testsuite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Size returns the size of a campaign: short in "make test", and full in "make test-long" and without -short.
func Size[T any](short, full T) T {
	if testing.Short() {
		return short
	}
	return full
}

// Long skips a test that only "make test-long" runs.
func Long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("too long for -short: make test-long runs it")
	}
}

// binaryVariable names a binary that is up to date. The Makefile sets it, so that the command is linked once.
const binaryVariable = "TEST_BINARY"

var built string // the directory that Binary has created, if any

// Binary returns the path of the althing command. Unless TEST_BINARY names one, it builds it, and TestMain must
// call Cleanup.
var Binary = sync.OnceValues(func() (path string, err error) {
	if path = os.Getenv(binaryVariable); path != "" {
		_, err = os.Stat(path) // This also makes the cache of test results depend on the file.
		return path, err
	}
	if built, err = os.MkdirTemp("", "althing-test"); err != nil {
		return "", err
	}
	path = filepath.Join(built, "althing")
	if out, err := exec.Command("go", "build", "-o", path, "althing/cmd/althing").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the command: %w\n%s", err, out)
	}
	return path, nil
})

// Cleanup removes the binary if Binary has built it.
func Cleanup() {
	if built != "" {
		_ = os.RemoveAll(built) // It is in the temporary directory.
	}
}
