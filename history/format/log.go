package format

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"regexp"

	"althing/history"
)

// maxLine bounds a line of a log.
const maxLine = 1 << 20

// loggers are the names under which Jepsen logs operations: the second one since version 0.3.12.
var loggers = [][]byte{[]byte("jepsen.util"), []byte("jepsen.print")}

// unnamed matches the operation in a line without such a name, as in history.txt.
var unnamed = regexp.MustCompile(`^\s*((?:[0-9]|:[a-z]|")\S*\s+:(?:invoke|ok|fail|info)\s+\S.*)$`)

// isLog reports whether a file that begins so is a log of Jepsen, or its history.txt.
func isLog(head []byte) bool {
	head = bytes.TrimSpace(head)
	if len(head) == 0 || bytes.IndexByte([]byte("{(#;"), head[0]) >= 0 {
		return false // data, though Jepsen may be named in it
	}
	if head[0] == '[' {
		if rest := bytes.TrimSpace(head[1:]); len(rest) == 0 || bytes.IndexByte([]byte("{(#;]"), rest[0]) >= 0 {
			return false
		}
	}
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return bytes.Contains(head, []byte("jepsen.")) || bytes.Contains(head, []byte("[jepsen ")) || unnamed.Match(line)
}

// operation returns the part of a line that tells an operation; nil if there is none.
func operation(line []byte) []byte {
	for _, l := range loggers {
		_, rest, found := bytes.Cut(line, l)
		if !found {
			continue
		}
		rest = bytes.TrimSpace(bytes.TrimPrefix(rest, []byte(":")))
		rest = bytes.TrimPrefix(rest, []byte("- "))
		if words := bytes.Fields(rest); len(words) > 1 && words[1][0] == ':' {
			return rest
		}
		return nil // another message
	}
	if bytes.IndexByte(line, ':') < 0 {
		return nil
	}
	if m := unnamed.FindSubmatch(line); m != nil {
		return m[1]
	}
	return nil
}

// readLog reads the events among the lines of a log. It goes on after an event that it does not understand, to
// tell how many there are.
func readLog(in *bufio.Reader, take func(*history.Event) error) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxLine)
	r := newReader(bytes.NewReader(nil), false)
	r.compared = map[int]string{}
	var first error
	missed := 0
	for n := 1; lines.Scan(); n++ {
		text := operation(lines.Bytes())
		if text == nil {
			continue
		}
		e, err := r.logged(text)
		if err != nil {
			if missed++; first == nil {
				first = fmt.Errorf("line %d: %w", n, err)
			}
			continue
		}
		e.Line = n
		if first != nil {
			continue
		}
		if err := take(e); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	if missed > 1 {
		return fmt.Errorf("%w; %d events are not understood, and this is the first", first, missed)
	}
	return first
}

// logged reads an operation in a log: its process, type, f and value. An error may follow.
func (r *reader) logged(text []byte) (*history.Event, error) {
	r.buf, r.at, r.end = text, 0, len(text)
	var words [4]history.Value
	count := 0
	for ; count < len(words); count++ {
		b, err := r.token()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		if words[count], err = r.value(b, 0); err != nil {
			return nil, inside(err)
		}
	}
	failed := r.at < r.end && len(bytes.TrimSpace(text[r.at:])) > 0 // an error follows
	r.now = history.Event{Process: -1, Type: typeOf(words[1].Text), F: words[2].Text, Value: words[3]}
	e := &r.now
	r.client = name{}
	n, err := whole([]byte(words[0].Text))
	if err := r.process(n, err == nil); err != nil {
		return nil, err
	}
	outside, err := r.who(e, r.client)
	switch {
	case err != nil:
		return nil, err
	case outside:
		e.Outside = true
		return e, nil
	case count < len(words):
		return nil, fmt.Errorf("%d words, expected a process, a type, an f and a value", count)
	case e.Type == 0:
		return nil, fmt.Errorf("type %q: expected invoke, ok, fail or info", words[1].Text)
	}
	// A compare-and-set that fails without an error was compared, and the value was another one. Anything else
	// that fails did not take place.
	// One with other arguments than its invocation keeps them, so that the collector reports the difference.
	if e.F != "cas" {
		return e, nil
	}
	arguments := e.Value.String()
	if e.Type == history.Invoke {
		r.compared[e.Process] = arguments
		return e, nil
	}
	called, pending := r.compared[e.Process]
	delete(r.compared, e.Process)
	if e.Type == history.Fail && !failed && len(e.Value.List) == 2 && (!pending || called == arguments) {
		e.Type, e.Value = history.Done, history.Value{Text: "false", Some: true}
	}
	return e, nil
}
