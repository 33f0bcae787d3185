package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/crypto/bcrypt"

	"althing/internal/terminal"
	"althing/server/etcd"
	"althing/server/etcd/token"
	"althing/server/gateway"
)

// asEtcd is the name under which the program is "althing serve", with the defaults of etcd.
const asEtcd = "etcd"

// etcdFlags are flags of etcd that mean the same here, beside those in serveCommand.
type etcdFlags struct {
	Version bool

	WALDir               string   `name:"wal-dir" placeholder:"DIR"`
	ListenClientHTTPURLs []string `name:"listen-client-http-urls" placeholder:"URL"`
	SocketReusePort      bool
	SocketReuseAddress   bool

	MaxConcurrentStreams  uint32        `default:"4294967295"`
	GRPCKeepaliveMinTime  time.Duration `name:"grpc-keepalive-min-time" default:"5s"`
	GRPCKeepaliveInterval time.Duration `name:"grpc-keepalive-interval" default:"2h"`
	GRPCKeepaliveTimeout  time.Duration `name:"grpc-keepalive-timeout" default:"20s"`

	WatchProgressNotifyInterval time.Duration `default:"10m"`
	WarningUnaryRequestDuration time.Duration `default:"0s"`
	MaxLearners                 int           `default:"1"`
	StrictReconfigCheck         bool          `default:"false"`
	FeatureGates                []string      `placeholder:"NAME=true"`
	InitialCorruptCheck         bool
	CorruptCheckTime            time.Duration `default:"0s"`
	CompactHashCheckEnabled     bool
	CompactHashCheckTime        time.Duration `default:"1m"`

	EnableGRPCGateway bool     `name:"enable-grpc-gateway" default:"true"`
	CORS              []string `name:"cors" placeholder:"ORIGIN"`
	HostWhitelist     []string `placeholder:"HOST"`
	EnableV2          bool     `name:"enable-v2"`
	Proxy             string   `enum:"off,readonly,on" default:"off"`

	Logger     string   `enum:"zap" default:"zap"`
	LogOutputs []string `default:"default" placeholder:"FILE"`

	AuthToken    string `default:"simple"`
	AuthTokenTTL int    `name:"auth-token-ttl" default:"300" placeholder:"SECONDS"`
	BcryptCost   int    `default:"10"`
}

// etcdDefaults are the defaults of etcd that a member has under its name, so that a command line
// for etcd means the same. They may differ from one member of a cluster to the next.
var etcdDefaults = map[string]string{"cors": "*", "election-timeout": "1000", "listen-metrics-urls": "",
	"log-format": "json", "peer-skip-client-san-verification": "false", "strict-reconfig-check": "true",
	"warning-unary-request-duration": "300ms"}

// strictCalm is how long etcd wants a cluster to be healthy before its members change.
const strictCalm = 5 * time.Second

// An invocation is a command line of serve, with what the environment adds.
type invocation struct {
	etcd    bool // under the name of etcd
	flags   []*kong.Flag
	remarks []string // for the log
}

// variables returns the environment variables of a flag. Those of etcd are for its flags, and
// for ours, too.
func variables(f *kong.Flag) []string {
	if f.Name == "help" || f.Name == "version" {
		return nil
	}
	name := strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
	return []string{"ALTHING_" + name, "ETCD_" + name, "ETCD_EXPERIMENTAL_" + name}
}

// environment gives each flag of serve its variables.
func (v *invocation) environment(k *kong.Kong) error {
	for _, n := range k.Model.Children {
		if n.Name != "serve" {
			continue
		}
		v.flags = n.Flags
		describeTuning(n.Flags)
		for _, f := range n.Flags {
			f.Envs = append(f.Envs, variables(f)...)
			f.Tag.Envs = append(f.Tag.Envs, variables(f)...)
			if text, ok := etcdDefaults[f.Name]; ok && v.etcd {
				f.Default, f.HasDefault = text, text != ""
			}
		}
	}
	return nil
}

// formatHelp leaves out the second variable of each flag, whose name follows from the first.
func formatHelp(v *kong.Value) string {
	text := kong.DefaultHelpValueFormatter(v)
	if i := strings.Index(text, ", $ETCD_"); i >= 0 {
		return text[:i] + ")" + text[i+strings.Index(text[i:], ")")+1:]
	}
	return text
}

// arguments returns the command line as package kong reads it.
func (v *invocation) arguments(args []string) ([]string, error) {
	if v.etcd && len(args) > 0 && slices.Contains([]string{"gateway", "grpc-proxy"}, args[0]) {
		return nil, terminal.Usage(fmt.Errorf("etcd %s is not part of Althing: connect clients to the members, "+
			"or use a proxy for TCP or gRPC such as HAProxy or Envoy", args[0]))
	}
	args = v.spell(args)
	if v.etcd {
		args = v.onlyFile(lastOfEach(args))
	}
	return args, v.sweep()
}

// lastOfEach leaves out the flags that are given again later on, as etcd does. Here, lists would grow.
func lastOfEach(args []string) (kept []string) {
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

// spell writes flags as --name=value that are written in another way that package flag reads: with one
// dash, or with the value after a space, whatever it begins with.
func (v *invocation) spell(args []string) (spelled []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		name, value, has := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
		f := v.find(name)
		if arg == "--" || !strings.HasPrefix(arg, "-") || f == nil {
			spelled = append(spelled, arg) // an error, most often
			continue
		}
		switch {
		case !has && f.IsBool():
			value = "true"
		case !has && i+1 == len(args):
			return append(spelled, "--"+f.Name)
		case !has:
			i++
			value = args[i]
		}
		if b, err := strconv.ParseBool(value); err == nil && f.IsBool() {
			value = strconv.FormatBool(b)
		}
		spelled = append(spelled, "--"+f.Name+"="+value)
	}
	return spelled
}

// find returns a flag, also by the name that it had as an experimental one.
func (v *invocation) find(name string) *kong.Flag {
	for _, wanted := range []string{name, strings.TrimPrefix(name, "experimental-")} {
		i := slices.IndexFunc(v.flags, func(f *kong.Flag) bool { return f.Name == wanted && wanted != "help" })
		if i >= 0 {
			return v.flags[i]
		}
	}
	return nil
}

// onlyFile leaves out all but the configuration file, if there is one, as etcd does.
func (v *invocation) onlyFile(args []string) []string {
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
	for _, f := range v.flags {
		for _, name := range variables(f) {
			if os.Getenv(name) != "" && f.Name != "config-file" {
				others = append(others, name)
			}
			os.Unsetenv(name)
		}
	}
	if len(others) > 0 {
		v.remarks = append(v.remarks, "ignored, because there is a configuration file: "+strings.Join(others, ", "))
	}
	return []string{flag + file}
}

// sweep unsets the variables of etcd that are empty, which etcd takes for not set, and remarks on those
// that belong to no flag.
func (v *invocation) sweep() error {
	known := make(map[string]bool)
	for _, f := range v.flags {
		for _, name := range variables(f) {
			known[name] = true
		}
	}
	var strange []string
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		switch {
		case !strings.HasPrefix(name, "ETCD_"):
		case value == "":
			if err := os.Unsetenv(name); err != nil {
				return fmt.Errorf("unset %s: %w", name, err)
			}
		case !known[name]:
			strange = append(strange, name)
		}
	}
	if len(strange) > 0 {
		slices.Sort(strange)
		v.remarks = append(v.remarks, "environment variables that belong to no flag: "+strings.Join(strange, ", "))
	}
	return nil
}

func isSet(variable string) bool { _, ok := os.LookupEnv(variable); return ok }

// remark notes which flags were set, and which of them have no effect.
func (v *invocation) remark(s *serveCommand, c *kong.Context) {
	s.etcd, s.remarks, s.chosen = v.etcd, v.remarks, make(map[string]bool)
	for _, p := range c.Path {
		if p.Flag != nil {
			s.chosen[p.Flag.Name] = true
		}
	}
	for _, f := range v.flags {
		s.chosen[f.Name] = s.chosen[f.Name] || slices.ContainsFunc(f.Envs, isSet)
	}
	if names := tuned(v.flags); len(names) > 0 {
		s.remarks = append(s.remarks, "flags of etcd that have no effect here: --"+strings.Join(names, ", --"))
	}
}

// printEtcdVersion prints the version that clients are told, in etcd's form, and that of the program.
func printEtcdVersion(to *terminal.Output) error {
	version, revision := build()
	_, err := fmt.Fprintf(to.Out, "etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\nAlthing "+
		"Version: %s\n",
		etcd.APIVersion, cmp.Or(revision, "unknown"), runtime.Version(), runtime.GOOS, runtime.GOARCH, version)
	return err
}

// serving reads how clients are served.
func (s *serveCommand) serving(p *plan) error {
	if err := s.gates(p); err != nil {
		return err
	}
	if s.EnableV2 { // as samples of etcd 3.4 and 3.5 have it
		p.remarks = append(p.remarks, "version 2 of etcd's API is not served, although --enable-v2 is set: clients "+
			"need version 3")
	}
	switch {
	case s.Proxy != "off":
		return terminal.Wrong("proxy", s.Proxy, "the proxy for version 2 of etcd's API is gone: connect clients to "+
			"the members")
	case s.WatchProgressNotifyInterval <= 0:
		return terminal.Wrong("watch-progress-notify-interval", s.WatchProgressNotifyInterval, "expected more than "+
			"0, such as 5s")
	case s.MaxLearners < 1:
		return terminal.Wrong("max-learners", s.MaxLearners, "expected at least 1")
	case min(s.GRPCKeepaliveMinTime, s.GRPCKeepaliveInterval, s.GRPCKeepaliveTimeout) < 0:
		return terminal.Wrong("grpc-keepalive-min-time", s.GRPCKeepaliveMinTime, "expected no negative duration, and "+
			"none for --grpc-keepalive-interval and --grpc-keepalive-timeout")
	}
	c := &p.config
	c.LogDir, c.NoJSON = s.WALDir, !s.EnableGRPCGateway
	c.Access = gateway.Access{Origins: s.CORS, Hosts: s.HostWhitelist}
	if s.etcd && len(s.CORS) == 0 { // --cors= allows all there
		c.Access.Origins = []string{"*"}
	}
	if err := c.Access.Check(); err != nil {
		return terminal.Wrong("cors", strings.Join(s.CORS, ","), "%v", err)
	}
	c.Streams, c.ProgressInterval, c.Learners = s.MaxConcurrentStreams, s.WatchProgressNotifyInterval, s.MaxLearners
	c.SlowCall = max(s.WarningUnaryRequestDuration, 0)
	if s.StrictReconfigCheck {
		c.CalmBeforeChange = strictCalm
	}
	c.PingMin = max(s.GRPCKeepaliveMinTime, 1) // 0: as often as they like
	c.PingInterval, c.PingTimeout = orNever(s.GRPCKeepaliveInterval), orNever(s.GRPCKeepaliveTimeout)
	return nil
}

// orNever returns a duration in which nothing happens for 0, as these flags mean it.
func orNever(d time.Duration) time.Duration {
	if d == 0 {
		return 20 * 24 * time.Hour // what the kernel takes, too
	}
	return d
}

// users reads how users are known.
func (s *serveCommand) users(p *plan) (err error) {
	if s.AuthTokenTTL < 1 || s.AuthTokenTTL > 1<<30 {
		return terminal.Wrong("auth-token-ttl", s.AuthTokenTTL, "expected at least 1 second")
	}
	if s.BcryptCost < bcrypt.MinCost || s.BcryptCost > bcrypt.MaxCost {
		return terminal.Wrong("bcrypt-cost", s.BcryptCost, "expected from %d to %d", bcrypt.MinCost, bcrypt.MaxCost)
	}
	c := &p.config
	c.PasswordCost = s.BcryptCost
	if c.Tokens, err = token.Parse(s.AuthToken, time.Duration(s.AuthTokenTTL)*time.Second); err != nil {
		return terminal.Wrong("auth-token", s.AuthToken, "%v", err)
	}
	return nil
}
