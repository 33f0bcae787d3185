package redis

import (
	"bytes"
	"encoding/hex"
	"strings"
)

var errQuotes = protocolError("unbalanced quotes in request")

// whiteSpace may precede an argument of an inline command, and follow a closing quote. Only separators end an argument
// without quotes.
const whiteSpace, separators = " \t\r\n\v\f", " \t\r\n"

// splitInline returns the arguments of an inline command, in memory of their own, by the rules of Redis. A quote may
// start anywhere in an argument, and the closing quote must end it.
func splitInline(line []byte) (args [][]byte, err error) {
	for {
		if line = bytes.TrimLeft(line, whiteSpace); len(line) == 0 {
			return args, nil
		}
		end := bytes.IndexAny(line, separators+`"'`)
		if end < 0 {
			end = len(line)
		}
		arg := append([]byte{}, line[:end]...)
		if line = line[end:]; len(line) > 0 && (line[0] == '"' || line[0] == '\'') {
			if arg, line, err = appendQuoted(arg, line[1:], line[0]); err != nil {
				return nil, err
			}
		}
		args = append(args, arg)
	}
}

// appendQuoted appends the text up to the closing quote, and returns what follows that.
func appendQuoted(arg, text []byte, quote byte) (_, rest []byte, err error) {
	for len(text) > 0 && text[0] != quote {
		b, n := unescape(text, quote)
		arg, text = append(arg, b), text[n:]
	}
	if len(text) == 0 || len(text) > 1 && strings.IndexByte(whiteSpace, text[1]) < 0 {
		return nil, nil, errQuotes
	}
	return arg, text[1:], nil
}

// unescape returns the first byte of a quoted text, and the length of its notation. Between single quotes, the only
// escape sequence is \'.
func unescape(text []byte, quote byte) (b byte, n int) {
	if text[0] != '\\' || len(text) < 2 || quote == '\'' && text[1] != quote {
		return text[0], 1
	}
	if len(text) >= 4 && text[1] == 'x' {
		if decoded, err := hex.AppendDecode(nil, text[2:4]); err == nil {
			return decoded[0], 4
		}
	}
	if i := strings.IndexByte("nrtba", text[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return text[1], 2
}
