package redis

import (
	"slices"
	"strconv"
	"strings"
)

// An output is the answer to one request, in the version of the protocol that its connection speaks.
type output struct {
	b  []byte
	v3 bool
}

func (o *output) line(mark byte, text string) {
	o.b = append(append(append(o.b, mark), text...), '\r', '\n')
}

func (o *output) head(mark byte, n int) {
	o.b = append(strconv.AppendInt(append(o.b, mark), int64(n), 10), '\r', '\n')
}

// ok is the answer of commands that return nothing.
func (o *output) ok() { o.line('+', "OK") }

// status is a word such as PONG. It has no line ends.
func (o *output) status(word string) { o.line('+', word) }

// fail is an error. Its first word is a code that client libraries know.
func (o *output) fail(text string) {
	o.line('-', strings.Map(func(r rune) rune {
		if r == '\r' || r == '\n' {
			return ' '
		}
		return r
	}, text))
}

func (o *output) number(n int64) {
	o.b = append(strconv.AppendInt(append(o.b, ':'), n, 10), '\r', '\n')
}

func (o *output) flag(yes bool) {
	if yes {
		o.number(1)
	} else {
		o.number(0)
	}
}

// bulk is a value with any bytes.
func (o *output) bulk(b []byte) {
	o.head('$', len(b))
	o.b = append(append(o.b, b...), '\r', '\n')
}

func (o *output) text(s string) {
	o.head('$', len(s))
	o.b = append(append(o.b, s...), '\r', '\n')
}

// verbatim is a text for people, such as the reply to INFO.
func (o *output) verbatim(s string) {
	if !o.v3 {
		o.text(s)
		return
	}
	o.head('=', len("txt:")+len(s))
	o.b = append(append(append(o.b, "txt:"...), s...), '\r', '\n')
}

// value is a bulk string if ok, and otherwise null.
func (o *output) value(b []byte, ok bool) {
	if ok {
		o.bulk(b)
	} else {
		o.null()
	}
}

// values is an array of n values, or an error if they are too large together.
func (o *output) values(n int, value func(i int) ([]byte, bool)) {
	start := len(o.b)
	o.array(n)
	for i := range n {
		if o.value(value(i)); len(o.b)-start > maxOutput {
			o.b = slices.Clone(o.b[:start])
			o.fail(explain(errReplySize))
			return
		}
	}
}

// null says that there is no value.
func (o *output) null() {
	if o.v3 {
		o.b = append(o.b, "_\r\n"...)
	} else {
		o.b = append(o.b, "$-1\r\n"...)
	}
}

// array, pairs and set begin a list: its n elements follow.
func (o *output) array(n int) { o.head('*', n) }

// pairs is for n keys and their values by turns.
func (o *output) pairs(n int) {
	if o.v3 {
		o.head('%', n)
	} else {
		o.head('*', 2*n)
	}
}

func (o *output) set(n int) {
	if o.v3 {
		o.head('~', n)
	} else {
		o.head('*', n)
	}
}
