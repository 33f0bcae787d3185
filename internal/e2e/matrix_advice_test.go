package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/server/doctor"
)

var (
	backquoted  = regexp.MustCompile("`((?:althing|etcdctl) [^`]+)`")
	placeholder = regexp.MustCompile(`\b[A-Z][A-Z_]{2,}\b`)
	// subcommand matches the words of a command before its first argument.
	subcommand = regexp.MustCompile(`^(althing|etcdctl)( member| snapshot| alarm| keys| tx)? [a-z]+`)
	// connects matches the commands that take the connection flags.
	connects = regexp.MustCompile(`^(etcdctl|althing (member|why|ranges|ring|tx|proxy|doctor)) `)
)

// values are what the placeholders in advice stand for.
type values map[string]string

// recommended returns the commands in advice, and records that the walk has to run such commands.
func (s *site) recommended(advice string) (commands []string) {
	for _, match := range backquoted.FindAllStringSubmatch(advice, -1) {
		commands = append(commands, match[1])
		if kind := subcommand.FindString(match[1]); !s.advised[kind] {
			s.advised[kind] = false
		}
	}
	return commands
}

// requireFollowed fails the test if a kind of command was recommended, and never succeeded in this mode.
func (s *site) requireFollowed() {
	for kind, succeeded := range s.advised {
		if !succeeded {
			s.t.Errorf("%q was recommended, and the walk did not run it", kind)
		}
	}
}

// complete does what an operator does to a printed command: it fills in the placeholders and adds the login.
func (s *site) complete(command string, with values) string {
	s.t.Helper()
	if connects.MatchString(command) && !strings.Contains(command, "--cacert") {
		head, redirection, _ := strings.Cut(command, " > ")
		if command = head + s.login.Args(); redirection != "" {
			command += " > " + redirection
		}
	}
	all := values{"PASSWORD": rootPassword, "OPERATOR_KEY": filepath.Join(s.dir, "operator.key")}
	maps.Copy(all, with)
	return placeholder.ReplaceAllStringFunc(command, func(name string) string {
		value, ok := all[name]
		if !ok {
			s.t.Fatalf("the operator cannot know %s in %q", name, command)
		}
		return value
	})
}

// try runs a command line in a shell, and returns its standard output and its standard error.
func (s *site) try(command string, with values) (stdout, stderr string, err error) {
	s.t.Helper()
	path, err := binary()
	s.check(err)
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	line := s.complete(command, with)
	if strings.HasPrefix(line, "etcdctl") { // Its defaults are too short for a busy machine.
		line += " --dial-timeout=30s --command-timeout=60s"
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(path)+":"+os.Getenv("PATH"), "ETCDCTL_API=3")
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	if err = cmd.Run(); err == nil {
		s.advised[subcommand.FindString(command)] = true
	}
	return out.String(), errOut.String(), err
}

// must is try for a command that has to succeed.
func (s *site) must(command string, with values) string {
	s.t.Helper()
	stdout, stderr, err := s.try(command, with)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s%s", s.complete(command, with), err, stdout, stderr)
	}
	return stdout
}

// refused is try for a command that has to fail with advice, which it returns.
func (s *site) refused(command string) string {
	s.t.Helper()
	stdout, stderr, err := s.try(command, nil)
	if err == nil || len(s.recommended(stderr)) == 0 {
		s.t.Fatalf("%s: want a refusal that names a command, got %v\n%s%s", command, err, stdout, stderr)
	}
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	return lines[len(lines)-1] // etcdctl logs the error once more before it.
}

// follow runs the commands of advice about a member, and returns the output of the last one.
func (d *deployment) follow(advice string, h *host) (stdout string) {
	d.t.Helper()
	commands := d.recommended(advice)
	if len(commands) == 0 {
		d.t.Fatalf("no command is recommended: %s", advice)
	}
	with := values{"NAME": h.name, "DIR": h.dir, "KEY": h.key, "SCHEME": "https", "HOST": h.ip,
		"PORT": strings.TrimPrefix(h.address(peerPort), h.ip+":"), "PEER_URL": h.peerURL(),
		"URL": d.other(h).clientURL(), "PROXY": h.address(proxyPort), "OWN_MEMBER": d.list((*host).clientURL)}
	for _, command := range commands {
		if strings.HasPrefix(command, "althing proxy") {
			defer d.startProxy(command, with["PROXY"]).kill()
			continue
		}
		if stdout = d.must(command, with); strings.HasPrefix(command, "althing keys new") {
			h.key = strings.TrimSpace(stdout)
			with["KEY"] = h.key
		}
	}
	return stdout
}

// startProxy runs a recommended proxy command in the background.
func (d *deployment) startProxy(command, address string) *program {
	command = d.complete(command+" --listen="+address, values{"ALL_MEMBERS": d.list((*host).clientURL)})
	path, err := binary()
	d.check(err)
	p := run(d.t, "sh", "-c", `exec "$0" `+strings.TrimPrefix(command, "althing "), path)
	p.await("Serving the etcd API")
	d.advised["althing proxy"] = true
	return p
}

// followToNewCluster runs the commands of advice that creates a new cluster, and starts that. BACKUP is a file
// that exists, or that a command saves.
func (d *deployment) followToNewCluster(advice, backup string) *deployment {
	d.t.Helper()
	next := d.plan(matrixMembers)
	with := values{"BACKUP": backup, "EXPORT": backup + ".export", "URL": d.hostsNow()[0].clientURL(),
		"NEW_MEMBERS": next.initialCluster()}
	for _, command := range d.recommended(advice) {
		if !strings.HasPrefix(command, "althing restore") {
			d.must(command, with)
			continue
		}
		for _, h := range next.members {
			with["NAME"], with["DIR"] = h.name, h.dir
			d.must(command, with)
		}
	}
	if flag := regexp.MustCompile(`--initial-data=[\w.]*\w`).FindString(advice); flag != "" {
		next.flags = []string{d.complete(flag, with)}
	}
	next.found()
	next.requireAuth()
	return next
}

// diagnose returns the doctor's findings. It runs the recommended commands that change no members at once.
func (d *deployment) diagnose(at *host) []doctor.Finding {
	d.t.Helper()
	stdout, stderr, _ := d.try("althing doctor -o json --endpoints="+at.clientURL(), nil)
	var report struct{ Findings []doctor.Finding }
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		d.t.Fatalf("doctor: %v\n%s%s", err, stdout, stderr)
	}
	for _, f := range report.Findings {
		for _, command := range d.recommended(f.Fix) {
			if slices.Contains([]string{"althing why", "althing ranges", "etcdctl alarm disarm"},
				subcommand.FindString(command)) {
				_, _, _ = d.try(command, nil) // requireFollowed notices if it never succeeds.
			}
		}
	}
	return report.Findings
}

// awaitFinding waits until the doctor reports a check, and returns its advice.
func (d *deployment) awaitFinding(at *host, check string) (advice string) {
	d.t.Helper()
	eventually(d.t, func(context.Context) string {
		var checks []string
		for _, f := range d.diagnose(at) {
			if checks = append(checks, f.Check); f.Check == check {
				advice = f.Fix
				return ""
			}
		}
		return "the doctor does not report " + check + ", only " + strings.Join(checks, ", ")
	})
	return advice
}
