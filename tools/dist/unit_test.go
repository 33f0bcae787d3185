package main

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A Go program that crashes in the unit's environment must end in a way after which systemd restarts it.
func TestUnitRestartsAfterCrash(t *testing.T) {
	const child = "ALTHING_TEST_CRASH"
	if os.Getenv(child) != "" {
		go panic("crash")
		select {}
	}
	text, err := debFiles.ReadFile("deb/service")
	if err != nil {
		t.Fatal(err)
	}
	unit := make(map[string][]string)
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, "=")
		unit[key] = append(unit[key], strings.Fields(value)...)
	}
	crash := exec.Command("/bin/sh", "-c", `ulimit -c 0; exec "$0" -test.run="$1"`, os.Args[0], t.Name())
	crash.Env = append(unit["Environment"], child+"=1")
	out, err := crash.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "panic: crash") {
		t.Fatalf("no crash: %v: %s", err, out)
	}
	never := unit["RestartPreventExitStatus"]
	if slices.Contains(never, strconv.Itoa(crash.ProcessState.ExitCode())) ||
		!slices.Equal(unit["Restart"], []string{"on-failure"}) {
		t.Errorf("a crash ends with %v, and the unit has Restart=%v except after %v", err, unit["Restart"], never)
	}
	if !slices.Contains(never, "2") {
		t.Error("wrong settings are retried")
	}
}
