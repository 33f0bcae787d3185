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

// levels maps the log levels that only etcd has to ours.
var levels = map[string]string{"panic": "error", "dpanic": "error", "fatal": "error"}

// configureLogging sets the log level, format and files.
func (s *Command) configureLogging(cfg *instance.Config) (err error) {
	if cfg.LogFormat = s.jsonFormat(); s.origin.AsEtcd {
		cfg.Member.Version = etcd.APIVersion // programs look for it in the metrics
	}
	if cfg.LogLevel, err = telemetry.ParseLevel(cmp.Or(levels[s.LogLevel], s.LogLevel)); err != nil {
		return terminal.Wrong("log-level", s.LogLevel, "expected debug, info, warn or error")
	}
	if s.LogFile != "" {
		cfg.LogFiles = append(cfg.LogFiles, instance.LogFile{Flag: "log-file", Name: s.LogFile})
	}
	for _, name := range s.LogOutputs {
		if !streams[name] {
			cfg.LogFiles = append(cfg.LogFiles, instance.LogFile{Flag: "log-outputs", Name: name})
		}
	}
	return nil
}

// streams are the values of --log-outputs that are not files. A service manager reads standard error.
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
		outlet := telemetry.Outlet{To: w, Format: s.jsonFormat(), Level: level}
		if s.LogFormat == "text" || s.LogFormat == "console" || s.LogFormat == "auto" && terminal.Interactive(w) {
			outlet.Format = telemetry.Text
		}
		all = append(all, outlet)
	}
	return all
}

// jsonFormat returns the structured log format. Under the name etcd, it is etcd's.
func (s *Command) jsonFormat() telemetry.Format {
	if s.origin.AsEtcd {
		return telemetry.Etcd
	}
	return telemetry.JSON
}
