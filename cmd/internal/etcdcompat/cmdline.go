// Package etcdcompat lets althing serve be configured like etcd: with the syntax of Go's flag package, ETCD_
// environment variables, etcd's YAML configuration file, and tuning flags that have no effect here. Under the program
// name etcd it also applies etcd's defaults and precedence rules.
package etcdcompat

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"althing/internal/terminal"
)

// ProgramName is the name under which the program acts as "althing serve", with etcd's defaults.
const ProgramName = "etcd"

// etcdDefaults replace our defaults under ProgramName, so that a command line for etcd means the same. The members of a
// cluster need not agree on them.
var etcdDefaults = map[string]string{"cors": "*", "election-timeout": "1000", "listen-metrics-urls": "",
	"log-format": "json", "peer-skip-client-san-verification": "false", "strict-reconfig-check": "true",
	"warning-unary-request-duration": "300ms"}

// A CommandLine adapts the arguments and the environment of serve to etcd's conventions. Pass its Install method to
// kong.PostBuild, parse what Rewrite returns, and give the result of Origin to the command.
type CommandLine struct {
	asEtcd   bool
	model    *kong.Application
	flags    []*kong.Flag // of serve
	warnings []string
}

// NewCommandLine returns the command line of a program that was started under a name.
func NewCommandLine(program string) *CommandLine { return &CommandLine{asEtcd: program == ProgramName} }

// Rewrite returns the arguments of the program in the form that kong parses. Under the name etcd, serve is the
// default command. The arguments of other commands do not change.
func (l *CommandLine) Rewrite(args []string) ([]string, error) {
	named := len(args) > 0 && slices.ContainsFunc(l.model.Children, func(n *kong.Node) bool {
		return n.Name == args[0]
	})
	switch {
	case named && args[0] == "serve":
		args = args[1:]
	case named || !l.asEtcd:
		return args, nil
	}
	l.warnings = nil
	args, err := l.serveArguments(args)
	if err != nil {
		return nil, err
	}
	l.checkAlthingVariables()
	return append([]string{"serve"}, args...), nil
}

// serveArguments rewrites the arguments that follow "serve".
func (l *CommandLine) serveArguments(args []string) ([]string, error) {
	if l.asEtcd && len(args) > 0 && slices.Contains([]string{"gateway", "grpc-proxy"}, args[0]) {
		return nil, terminal.Usage(fmt.Errorf("etcd %s is not part of Althing: connect clients to the members, "+
			"or use a proxy for TCP or gRPC such as HAProxy or Envoy", args[0]))
	}
	args = l.normalize(args)
	if l.asEtcd {
		args = l.onlyConfigFile(keepLast(args))
	}
	return args, l.checkEtcdVariables()
}

// keepLast keeps only the last occurrence of each flag, as etcd does. Kong would append to a list instead.
func keepLast(args []string) (kept []string) {
	later := make(map[string]bool)
	for _, a := range slices.Backward(args) {
		name, _, ok := strings.Cut(a, "=")
		if !ok || !later[name] {
			kept = append(kept, a)
		}
		later[name] = true
	}
	slices.Reverse(kept)
	return kept
}

// normalize rewrites as --name=value the other forms that Go's flag package accepts: a single dash, and a value in the
// next argument, even if it starts with a dash.
func (l *CommandLine) normalize(args []string) (normalized []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		name, value, has := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
		f := l.find(name)
		if arg == "--" || !strings.HasPrefix(arg, "-") || f == nil {
			normalized = append(normalized, arg) // The parser reports it if it is wrong.
			continue
		}
		switch {
		case !has && f.IsBool():
			value = "true"
		case !has && i+1 == len(args):
			return append(normalized, "--"+f.Name)
		case !has:
			i++
			value = args[i]
		}
		if b, err := strconv.ParseBool(value); err == nil && f.IsBool() {
			value = strconv.FormatBool(b)
		}
		normalized = append(normalized, "--"+f.Name+"="+value)
	}
	return normalized
}

// find returns a flag by its name, with or without the prefix "experimental-".
func (l *CommandLine) find(name string) *kong.Flag {
	for _, wanted := range []string{name, strings.TrimPrefix(name, "experimental-")} {
		i := slices.IndexFunc(l.flags, func(f *kong.Flag) bool { return f.Name == wanted && wanted != "help" })
		if i >= 0 {
			return l.flags[i]
		}
	}
	return nil
}

// onlyConfigFile drops all other flags and environment variables if there is a configuration file, as etcd does.
func (l *CommandLine) onlyConfigFile(args []string) []string {
	const flag = "--config-file="
	file := cmp.Or(os.Getenv("ALTHING_CONFIG_FILE"), os.Getenv("ETCD_CONFIG_FILE"))
	var others []string
	for _, a := range args {
		switch name, _, _ := strings.Cut(a, "="); {
		case strings.HasPrefix(a, flag):
			file = a[len(flag):]
		case name == "--version" || !strings.HasPrefix(a, "--"):
			return args
		default:
			others = append(others, name)
		}
	}
	if file == "" {
		return args
	}
	for _, f := range l.flags {
		for _, name := range variableNames(f) {
			if os.Getenv(name) != "" && f.Name != "config-file" {
				others = append(others, name)
			}
			os.Unsetenv(name)
		}
	}
	if len(others) > 0 {
		l.warnings = append(l.warnings, "ignored, because there is a configuration file: "+strings.Join(others, ", "))
	}
	return []string{flag + file}
}

// An Origin is what serve needs to know about its invocation, beyond the values of its flags.
type Origin struct {
	AsEtcd   bool            // the program runs under the name etcd
	Set      map[string]bool // flags that the command line, the environment or the configuration file set
	Warnings []string        // about settings that are ignored
}

// Origin returns the origin of a command line that has been parsed.
func (l *CommandLine) Origin(c *kong.Context) Origin {
	o := Origin{AsEtcd: l.asEtcd, Set: make(map[string]bool), Warnings: l.warnings}
	for _, p := range c.Path {
		if p.Flag != nil {
			o.Set[p.Flag.Name] = true
		}
	}
	for _, f := range l.flags {
		o.Set[f.Name] = o.Set[f.Name] || slices.ContainsFunc(f.Envs, isSet)
	}
	if names := ignoredInUse(l.flags); len(names) > 0 {
		o.Warnings = append(o.Warnings, "flags of etcd that have no effect here: --"+strings.Join(names, ", --"))
	}
	return o
}
