package etcdcompat

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"althing/internal/nearest"
)

// serviceLinkVariable matches the variables that Kubernetes sets in each container for a service named althing.
var serviceLinkVariable = regexp.MustCompile(`^ALTHING_.*?(SERVICE_(HOST|PORT).*|PORT(_[0-9]+_(TCP|UDP).*)?)$`)

// checkAlthingVariables warns about ALTHING_ variables that belong to no flag, because the setting that the user
// intended does not apply.
func (l *CommandLine) checkAlthingVariables() {
	var known, unknown []string
	err := kong.Visit(l.model, func(node kong.Visitable, next kong.Next) error {
		if f, ok := node.(*kong.Flag); ok {
			known = append(known, f.Envs...)
		}
		return next(nil)
	})
	if err != nil {
		return // The visitor above returns no error.
	}
	known = slices.DeleteFunc(known, func(name string) bool { return !strings.HasPrefix(name, "ALTHING_") })
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "ALTHING_") && !slices.Contains(known, name) &&
			!serviceLinkVariable.MatchString(name) {
			unknown = append(unknown, name+nearest.Question(name, known))
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		l.warnings = append(l.warnings, "environment variables that belong to no flag: "+strings.Join(unknown, "; "))
	}
}

// variableNames returns the environment variables of a flag. The ETCD_ forms also work for flags that etcd lacks.
func variableNames(f *kong.Flag) []string {
	if f.Name == "help" || f.Name == "version" {
		return nil
	}
	name := strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
	return []string{"ALTHING_" + name, "ETCD_" + name, "ETCD_EXPERIMENTAL_" + name}
}

// Install gives each flag of serve its environment variables, hides the ignored flags, and applies etcd's defaults
// under ProgramName. It is a kong.PostBuild hook.
func (l *CommandLine) Install(k *kong.Kong) error {
	l.model = k.Model
	for _, n := range k.Model.Children {
		if n.Name != "serve" {
			continue
		}
		l.flags = n.Flags
		hideIgnored(n.Flags)
		for _, f := range n.Flags {
			f.Envs = append(f.Envs, variableNames(f)...)
			f.Tag.Envs = append(f.Tag.Envs, variableNames(f)...)
			if text, ok := etcdDefaults[f.Name]; ok && l.asEtcd {
				f.Default, f.HasDefault = text, text != ""
			}
		}
	}
	return nil
}

// FormatHelp formats the help of a flag with only its first environment variable, from which the others follow.
func FormatHelp(v *kong.Value) string {
	text := kong.DefaultHelpValueFormatter(v)
	if i := strings.Index(text, ", $ETCD_"); i >= 0 {
		return text[:i] + ")" + text[i+strings.Index(text[i:], ")")+1:]
	}
	return text
}

// checkEtcdVariables unsets empty ETCD_ variables, which etcd treats as unset, and warns about those that belong to no
// flag.
func (l *CommandLine) checkEtcdVariables() error {
	known := make(map[string]bool)
	for _, f := range l.flags {
		for _, name := range variableNames(f) {
			known[name] = true
		}
	}
	var unknown []string
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		switch {
		case !strings.HasPrefix(name, "ETCD_"):
		case value == "":
			if err := os.Unsetenv(name); err != nil {
				return fmt.Errorf("unset %s: %w", name, err)
			}
		case !known[name]:
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		l.warnings = append(l.warnings, "environment variables that belong to no flag: "+strings.Join(unknown, ", "))
	}
	return nil
}

func isSet(variable string) bool { _, ok := os.LookupEnv(variable); return ok }
