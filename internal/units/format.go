package units

import (
	"fmt"
	"slices"
	"strconv"
)

// Sprintf is fmt.Sprintf for text that people read: %g and %v never write a float64 with an exponent. With %.2g, 99.6
// is 100 and not 1e+02, and 12345.6 is 12346: digits before the point are all kept.
func Sprintf(format string, args ...any) string {
	args = slices.Clone(args)
	for i, a := range args {
		if x, ok := a.(float64); ok {
			args[i] = decimal(x)
		}
	}
	return fmt.Sprintf(format, args...)
}

type decimal float64

// Format implements fmt.Formatter.
func (d decimal) Format(f fmt.State, verb rune) {
	x := float64(d)
	text := fmt.Sprintf(fmt.FormatString(f, verb), x)
	if rounded, err := strconv.ParseFloat(text, 64); err == nil && (verb == 'g' || verb == 'v') {
		text = strconv.FormatFloat(rounded, 'f', -1, 64)
		if digits, limited := f.Precision(); limited && len(strconv.FormatFloat(x, 'f', 0, 64)) > digits {
			text = strconv.FormatFloat(x, 'f', 0, 64)
		}
	}
	fmt.Fprint(f, text)
}

// Count formats a number with thousands separators.
func Count[N int | int64](n N) string {
	s := strconv.FormatInt(int64(n), 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
