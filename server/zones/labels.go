package zones

import (
	"fmt"
	"regexp"
)

// MaxName is the length limit of a zone's name, in bytes. It is that of a Kubernetes label value.
const MaxName = 63

var namePattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)

// CheckName returns an error unless a name is empty, which means no zone, or a valid Kubernetes label value. The log
// applies the same rule, so it must never change.
func CheckName(name string) error {
	if name == "" || len(name) <= MaxName && namePattern.MatchString(name) {
		return nil
	}
	return fmt.Errorf("expected at most %d letters, digits, '-', '_' and '.', with a letter or digit at each end, "+
		"such as eu-west-1a", MaxName)
}

// A Priority says how much a member is preferred as a leader; higher is better. It is the value of --leader-priority
// minus one, so that the zero value is the default.
type Priority int8

const (
	// LastResort leads only while no other member can.
	LastResort Priority = -1
	// MaxPriority is the highest priority.
	MaxPriority Priority = 99
)

// ParsePriority converts a value of --leader-priority.
func ParsePriority(level int) (Priority, error) {
	if level < LastResort.Level() || level > MaxPriority.Level() {
		return 0, fmt.Errorf("expected from %d to %d", LastResort.Level(), MaxPriority.Level())
	}
	return Priority(level - 1), nil
}

// Level returns the value of --leader-priority.
func (p Priority) Level() int { return int(p) + 1 }
