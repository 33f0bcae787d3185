package oracle

import (
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"althing/oracle/aggregate"
)

// Limits of a network. Together they keep a proposal, which has each operator's value of each feed, below 32 MB.
const (
	MaxOperators = 31
	MaxFeeds     = 4000
	MaxName      = 64  // bytes in the name of a feed
	MaxUnit      = 16  // bytes
	MaxText      = 128 // bytes in a value: 512 bits in hexadecimal
)

// MaxDecimals is the most digits after the point with which 1 fits into a Value.
const MaxDecimals = 18

// A Value is what a source or an operator says of a feed: a text, or else the number Units·10^-Decimals.
type Value struct {
	Units    int64
	Decimals uint8
	Text     string
}

// String returns the text, or the number with all its decimals.
func (v Value) String() string {
	if v.Text != "" {
		return v.Text
	}
	digits, negative := strings.CutPrefix(strconv.FormatInt(v.Units, 10), "-")
	if n := int(v.Decimals); n > 0 {
		digits = strings.Repeat("0", max(0, n+1-len(digits))) + digits
		digits = digits[:len(digits)-n] + "." + digits[len(digits)-n:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}

// Valid reports whether v is within the limits, and not both a text and a number.
func (v Value) Valid() bool {
	return v.Decimals <= MaxDecimals && (v.Text == "" || v == Value{Text: v.Text} && Printable(v.Text, MaxText))
}

// Number reads a number as String writes it.
func Number(s string) (v Value, ok bool) {
	whole, fraction, _ := strings.Cut(s, ".")
	units, err := strconv.ParseInt(whole+fraction, 10, 64)
	v = Value{Units: units, Decimals: uint8(min(len(fraction), MaxDecimals))}
	return v, err == nil && v.String() == s
}

// Deviates reports whether v differs from a reported value by the share, or by more. A text deviates from any other.
func (v Value) Deviates(reported string, by aggregate.Share) bool {
	if v.Text != "" {
		return v.Text != reported
	}
	base, ok := Number(reported)
	return !ok || base.Decimals != v.Decimals || aggregate.Deviates(v.Units, base.Units, by)
}

// Printable reports whether s is UTF-8 of at most so many bytes, without control characters. Such a text passes through
// JSON unchanged, and cannot forge a line of a log.
func Printable(s string, maxBytes int) bool {
	return len(s) <= maxBytes && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// A Feed is a fact that an operator observes, with its rules for reports.
type Feed struct {
	Name string
	Unit string

	// A new report is due when the value has moved by Deviation since the last one, or Heartbeat has passed.
	Deviation aggregate.Share
	Heartbeat time.Duration
	// Tolerance is the distance from the agreed value from which on an operator is said to deviate.
	Tolerance aggregate.Share
}
