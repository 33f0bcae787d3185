package terminal

import "strings"

// Bar draws how much of some work is done.
func Bar(done, of int) string {
	const width = 30
	full := done * width / of
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}
