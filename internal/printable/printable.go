// Package printable makes untrusted text safe to print on a terminal.
package printable

import (
	"strings"
	"unicode"
)

// String returns what a member says without what could control a terminal: it may lie.
func String(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, s)
}
