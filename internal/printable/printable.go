// Package printable makes untrusted text safe to print on a terminal.
package printable

import (
	"strings"
	"unicode"
)

// String removes control characters, so that text from a Byzantine member cannot control a terminal.
func String(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, s)
}
