// Package logonly is the deployment mode in which one replicated log holds all data, and members fail only by crashing.
package logonly

import (
	"althing/process"
	"althing/server/member/deploy"
)

// Mode adds nothing to the defaults of a member.
type Mode struct{ deploy.Base }

// Runs returns true: this mode takes every protocol that no other mode claims.
func Runs(process.Protocol) bool { return true }

// New returns the mode for a member.
func New(h *deploy.Host) *Mode { return &Mode{deploy.Base{Host: h}} }
