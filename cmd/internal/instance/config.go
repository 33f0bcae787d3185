// Package instance starts a member on this machine. It creates the data directory, opens the log files and the
// listeners, and generates self-signed certificates. Both althing serve and althing up use it.
package instance

import (
	"context"
	"log/slog"
	"net"
	"net/url"

	"althing/cmd/internal/listen"
	"althing/server/member"
	"althing/server/mode"
	"althing/server/telemetry"
)

// A Config describes a member and what it needs from its host. The flags have been validated, and nothing is open yet.
type Config struct {
	Member member.Config // without the directory, listeners and journal, which Start adds
	Mode   mode.Settings // of the deployment modes; Start sets Member.Mode from them
	Dir    string        // the data directory
	// Prepare, if not nil, completes copies of Member and Mode with what it learns at each start.
	Prepare func(context.Context, *member.Config, *mode.Settings, *slog.Logger) error

	ClientURLs, HTTPURLs  []*url.URL
	PeerURLs, MetricsURLs []*url.URL
	RedisURLs             []*url.URL // with http for redis://, and https for rediss://
	Socket                listen.Options
	// DefaultMetrics and DefaultRedis report that the user did not choose these URLs. If one of them is in use, the
	// member logs a warning and starts without it.
	DefaultMetrics, DefaultRedis bool
	// WrapPeerListener, if not nil, intercepts the connections from other members.
	WrapPeerListener func(net.Listener) net.Listener

	LogFiles  []LogFile
	LogLevel  slog.Level
	LogFormat telemetry.Format // of the log files
	Warnings  []string         // logged at the start

	CertYears uint // validity of self-signed certificates
}

// A LogFile is a destination of the log, with the flag that names it.
type LogFile struct{ Flag, Name string }

// SigningKeyFile holds a member's private key, in its data directory.
const SigningKeyFile = "signing.key"
