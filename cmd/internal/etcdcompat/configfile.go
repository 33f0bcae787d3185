package etcdcompat

import (
	"errors"
	"fmt"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"althing/internal/nearest"
	"althing/internal/textfile"
)

// MaxConfigBytes bounds a configuration file. It is many times what all flags together need.
const MaxConfigBytes = 1 << 20

// A ConfigFile is a flag that names a YAML file with values for the other flags of its command. The command line and
// the environment take precedence over the file.
type ConfigFile string

// BeforeResolve reads the file. Kong calls it after it has parsed the command line.
func (ConfigFile) BeforeResolve(context *kong.Context, trace *kong.Path) error {
	name, ok := context.FlagValue(trace.Flag).(ConfigFile)
	// The variable may be set while another command runs, as in a container.
	if !ok || name == "" || !slices.Contains(context.Selected().Flags, trace.Flag) {
		return nil
	}
	values, err := ReadConfig(string(name), context.Selected().Flags)
	if err != nil {
		return err
	}
	context.AddResolver(kong.ResolverFunc(
		func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
			for _, e := range flag.Envs {
				if _, ok := os.LookupEnv(e); ok {
					return nil, nil
				}
			}
			if v, ok := values[flag.Name]; ok {
				return v, nil
			}
			return nil, nil
		}))
	return nil
}

// ReadConfig reads a configuration file, and returns its values by the name of the flag.
func ReadConfig(name string, flags []*kong.Flag) (map[string]string, error) {
	b, err := textfile.ReadFile(name, MaxConfigBytes)
	if err != nil {
		return nil, fmt.Errorf("--config-file=%s: %w", name, err)
	}
	values, err := ParseConfig(textfile.YAML(b), flags)
	if err != nil {
		return nil, fmt.Errorf("--config-file=%s: %w", name, err)
	}
	return values, nil
}

// A setting is a line of a configuration file.
type setting struct {
	flag string // the name of the flag
	key  ast.Node
	text ast.Node
}

// sections maps the keys of the nested mappings in etcd's configuration file to the names of flags.
var sections = map[string]map[string]string{
	"client-transport-security": {
		"cert-file": "cert-file", "key-file": "key-file", "trusted-ca-file": "trusted-ca-file",
		"client-cert-file": "client-cert-file", "client-key-file": "client-key-file",
		"client-cert-auth": "client-cert-auth", "auto-tls": "auto-tls", "allowed-cn": "client-cert-allowed-cn",
		"allowed-hostname": "client-cert-allowed-hostname",
	},
	"peer-transport-security": {
		"cert-file": "peer-cert-file", "key-file": "peer-key-file", "trusted-ca-file": "peer-trusted-ca-file",
		"client-cert-file": "peer-client-cert-file", "client-key-file": "peer-client-key-file",
		"client-cert-auth": "peer-client-cert-auth", "auto-tls": "peer-auto-tls", "allowed-cn": "peer-cert-allowed-cn",
		"allowed-hostname":             "peer-cert-allowed-hostname",
		"skip-client-san-verification": "peer-skip-client-san-verification",
	},
	"socket-options":   {"reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address"},
	"discovery-config": {"token": "discovery-token"},
	"discovery-config/client": {
		"endpoints": "discovery-endpoints", "dial-timeout": "discovery-dial-timeout",
		"request-timeout": "discovery-request-timeout", "keepalive-time": "discovery-keepalive-time",
		"keepalive-timeout": "discovery-keepalive-timeout",
	},
	"discovery-config/client/secure": {
		"cert": "discovery-cert", "key": "discovery-key", "cacert": "discovery-cacert",
		"insecure-transport":       "discovery-insecure-transport",
		"insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
	},
	"discovery-config/client/auth": {"username": "discovery-user", "password": "discovery-password"},
}

// ParseConfig parses a YAML mapping from flag names to values, or to lists of values, as they would be written on the
// command line. A key without a value is not set. The sections of etcd's file are nested mappings.
func ParseConfig(b []byte, flags []*kong.Flag) (map[string]string, error) {
	file, err := parser.ParseBytes(b, 0)
	if err != nil {
		return nil, err
	}
	if len(file.Docs) > 1 {
		return nil, errors.New("the file has more than one YAML document: expected one")
	}
	values := make(map[string]string)
	if len(file.Docs) == 0 || file.Docs[0].Body == nil {
		return values, nil
	}
	settings, err := settingsOf(file.Docs[0].Body, "")
	if err != nil {
		return nil, err
	}
	var unknown []string
	for _, s := range settings {
		flag := ConfigFlag(flags, s.flag)
		if flag == nil {
			unknown = append(unknown, errorAt(s.key, "there is no flag %q%s", s.key.GetToken().Value,
				nearest.Question(s.key.GetToken().Value, namesOf(flags))).Error())
			continue
		}
		if s.text.Type() == ast.NullType {
			continue
		}
		text, err := textOf(s.text)
		if err != nil {
			return nil, err
		}
		if _, number := s.text.(*ast.IntegerNode); number && isDuration(flag) {
			text += "ns" // as in etcd's files
		}
		if err := checkValue(flag, text); err != nil {
			return nil, errorAt(s.text, "%s: %v", s.key.GetToken().Value, err)
		}
		values[flag.Name] = text
	}
	if len(unknown) > 0 {
		return nil, errors.New(strings.Join(unknown, "; "))
	}
	return values, nil
}

func namesOf(flags []*kong.Flag) (all []string) {
	for _, f := range flags {
		all = append(all, f.Name)
	}
	return all
}

// settingsOf returns the settings of a mapping, and of the sections in it. The file itself is the section "".
func settingsOf(body ast.Node, section string) (all []setting, err error) {
	entries, ok := entriesOf(body)
	switch {
	case !ok && section != "":
		return nil, errorAt(body, "%s: expected lines of the form flag: value", path.Base(section))
	case !ok:
		return nil, errorAt(body, "expected lines of the form flag: value")
	}
	for _, e := range entries {
		key := e.Key.GetToken().Value
		if _, ok := sections[path.Join(section, key)]; ok {
			within, err := settingsOf(e.Value, path.Join(section, key))
			if err != nil {
				return nil, err
			}
			all = append(all, within...)
			continue
		}
		flag := key
		if section != "" {
			flag = sections[section][key]
		}
		all = append(all, setting{flag, e.Key, e.Value})
	}
	return all, nil
}

// entriesOf returns the entries of a mapping, which may be empty.
func entriesOf(n ast.Node) (entries []*ast.MappingValueNode, ok bool) {
	switch n := n.(type) {
	case *ast.MappingNode:
		return n.Values, true
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{n}, true
	case *ast.CommentGroupNode, *ast.NullNode:
		return nil, true
	}
	return nil, false
}

// isDuration reports whether a flag is a time.Duration.
func isDuration(f *kong.Flag) bool {
	t := f.Target.Type()
	if isIgnored(f) {
		t = t.Elem()
	}
	return t == reflect.TypeFor[time.Duration]()
}

// errorAt returns an error with the line and column of a node.
func errorAt(n ast.Node, format string, args ...any) error {
	p := n.GetToken().Position
	return fmt.Errorf("%d:%d: %s", p.Line, p.Column, fmt.Sprintf(format, args...))
}

// ConfigFlag returns the flag that a key of a configuration file sets, or nil. The key may have the prefix
// "experimental-".
func ConfigFlag(flags []*kong.Flag, name string) *kong.Flag {
	name = strings.TrimPrefix(name, "experimental-")
	for _, f := range flags {
		if f.Name == name && !slices.Contains([]string{"config-file", "help", "version"}, name) {
			return f
		}
	}
	return nil
}

// textOf returns a value as text; the flag then parses it, as on the command
// line.
func textOf(n ast.Node) (string, error) {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value, nil
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		text := n.GetToken().Value
		if len(text) > 1 && text[0] == '0' && text[1] != '.' {
			return "", errorAt(n, "expected a number without a leading zero: %s could mean an octal number", text)
		}
		return text, nil
	case *ast.SequenceNode:
		var all []string
		for _, v := range n.Values {
			if _, nested := v.(*ast.SequenceNode); nested {
				return "", errorAt(v, "expected a value, not a list in a list")
			}
			s, err := textOf(v)
			if err != nil {
				return "", err
			}
			all = append(all, s)
		}
		return strings.Join(all, ","), nil
	}
	return "", errorAt(n, "expected a value or a list of values")
}

// checkValue returns an error if the flag does not accept the text.
func checkValue(flag *kong.Flag, text string) error {
	target := reflect.New(flag.Target.Type()).Elem()
	scan := kong.ScanFromTokens(kong.Token{Type: kong.FlagValueToken, Value: text})
	return flag.Mapper.Decode(&kong.DecodeContext{Value: flag.Value, Scan: scan}, target)
}
