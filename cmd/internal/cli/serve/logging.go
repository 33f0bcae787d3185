package serve

import (
	"cmp"
	"io"
	"log/slog"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/etcd"
	"althing/server/telemetry"
)

// levels are the levels of etcd's logs that ours have no name for.
var levels = map[string]string{"panic": "error", "dpanic": "error", "fatal": "error"}

// logging reads where the log goes.
func (s *Command) logging(p *instance.Config) (err error) {
	if p.LogFormat = s.json(); s.origin.AsEtcd {
		p.Member.Version = etcd.APIVersion // programs look for it in the metrics
	}
	if p.LogLevel, err = telemetry.ParseLevel(cmp.Or(levels[s.LogLevel], s.LogLevel)); err != nil {
		return terminal.Wrong("log-level", s.LogLevel, "expected debug, info, warn or error")
	}
	if s.LogFile != "" {
		p.LogFiles = append(p.LogFiles, instance.LogFile{Flag: "log-file", Name: s.LogFile})
	}
	for _, name := range s.LogOutputs {
		if !streams[name] {
			p.LogFiles = append(p.LogFiles, instance.LogFile{Flag: "log-outputs", Name: name})
		}
	}
	return nil
}

// streams are the values of --log-outputs that are no files. A service manager reads standard error.
var streams = map[string]bool{"default": true, "stderr": true, "systemd/journal": true, "stdout": true}

// outlets returns the streams that the log goes to.
func (s *Command) outlets(to *terminal.Output, level slog.Level) (all []telemetry.Outlet) {
	seen := make(map[io.Writer]bool)
	for _, name := range s.LogOutputs {
		w := to.Err
		if name == "stdout" {
			w = to.Out
		}
		if !streams[name] || seen[w] {
			continue
		}
		seen[w] = true
		outlet := telemetry.Outlet{To: w, Format: s.json(), Level: level}
		if s.LogFormat == "text" || s.LogFormat == "console" || s.LogFormat == "auto" && terminal.Interactive(w) {
			outlet.Format = telemetry.Text
		}
		all = append(all, outlet)
	}
	return all
}

// json returns the format of lines for programs: under the name of etcd it is that of etcd.
func (s *Command) json() telemetry.Format {
	if s.origin.AsEtcd {
		return telemetry.Etcd
	}
	return telemetry.JSON
}
