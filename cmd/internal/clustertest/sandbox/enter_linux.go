package sandbox

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// self is this program, even if its file has been replaced.
const self = "/proc/self/exe"

// Enter runs this program again with the same arguments, as the runner, and returns its exit code. The runner gets
// the message from Attach. When ctx ends, so does the runner's context.
func Enter(ctx context.Context, message any, stdout, stderr io.Writer) (code int, err error) {
	reader, lifeline, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer lifeline.Close()
	var cmd *exec.Cmd
	for _, privileged := range []bool{true, false} {
		cmd = &exec.Cmd{Path: self, Args: os.Args, Env: append(os.Environ(), roleVariable+"=runner"), Stdout: stdout,
			Stderr: stderr, ExtraFiles: []*os.File{reader}, SysProcAttr: runnerAttributes(privileged)}
		if err = cmd.Start(); !errors.Is(err, syscall.EPERM) {
			break
		}
	}
	if reader.Close(); err != nil {
		return 0, denied("create namespaces", err)
	}
	go func() { // A write fails only if the runner has exited, which Wait reports.
		_ = json.NewEncoder(lifeline).Encode(message)
		<-ctx.Done()
		_, _ = lifeline.WriteString("\n")
	}()
	if err := cmd.Wait(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		return 0, fmt.Errorf("the process that runs the test ended: %w", err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

func runnerAttributes(privileged bool) *syscall.SysProcAttr {
	// In a session of its own, the runner gets Ctrl-C only through the supervisor.
	a := &syscall.SysProcAttr{Setsid: true,
		Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWIPC}
	if privileged {
		return a
	}
	// The user keeps their ID, because PostgreSQL refuses even the root of a user namespace. Only ambient
	// capabilities survive an exec then.
	a.Cloneflags |= unix.CLONE_NEWUSER
	a.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
	a.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}
	a.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN, unix.CAP_NET_RAW, unix.CAP_NET_BIND_SERVICE}
	return a
}

// denied explains a failure to set up the namespaces.
func denied(action string, err error) error {
	return fmt.Errorf("%s: %w: run the test with sudo, or allow user namespaces (sysctl user.max_user_namespaces; on "+
		"Ubuntu, kernel.apparmor_restrict_unprivileged_userns=0); a container needs --privileged", action, err)
}

// Attach prepares the runner, and decodes the supervisor's message. The context ends when the user interrupts the
// test. If the supervisor dies, Attach kills all other processes, calls cleanUp, and exits.
func Attach(message any, cleanUp func()) (context.Context, error) {
	const lifelineFD = 3
	unix.CloseOnExec(lifelineFD)
	lifeline := bufio.NewReader(os.NewFile(lifelineFD, "lifeline"))
	line, err := lifeline.ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, message)
	}
	if err != nil {
		return nil, fmt.Errorf("read the test from the parent process: %w", err)
	}
	// pkill signals this process, too.
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // The report is written even if nobody reads the output.
	go func() {
		for _, err := lifeline.ReadByte(); err == nil; _, err = lifeline.ReadByte() {
			cancel()
		}
		KillAll()
		cleanUp()
		os.Exit(1)
	}()
	for _, entry := range os.Environ() { // A proxy cannot be reached from here.
		if name, _, _ := strings.Cut(entry, "="); name == roleVariable ||
			map[string]bool{"http_proxy": true, "https_proxy": true, "all_proxy": true}[strings.ToLower(name)] {
			os.Unsetenv(name)
		}
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return nil, denied("make the mounts private", err)
	}
	return ctx, mountProc()
}

// KillAll kills all other processes of the runner's namespace. In any other process it does nothing.
func KillAll() {
	if os.Getpid() == 1 {
		_ = unix.Kill(-1, unix.SIGKILL) // It fails if there is none.
	}
}

func mountProc() error {
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return denied("mount /proc", err)
	}
	return nil
}

// CanSwitchUser reports whether commands can run as other users.
func CanSwitchUser() bool {
	groups, err := os.ReadFile("/proc/self/setgroups")
	return os.Geteuid() == 0 && (err != nil || strings.TrimSpace(string(groups)) == "allow")
}
