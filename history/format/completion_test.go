package format_test

import (
	"fmt"
	"strings"
	"testing"

	"althing/history"
	"althing/history/format"
	"althing/history/judge"
)

// A step is an event of process 0. Its value is written as in EDN; "" is none.
type step struct{ kind, f, key, value string }

// write returns the steps in a format, or "" if the format cannot express them.
func write(f format.Format, steps ...step) string {
	var events []string
	for _, s := range steps {
		value := s.value
		if value == "" {
			value = "nil"
		}
		switch f {
		case format.Log:
			if s.key != "" {
				return ""
			}
			events = append(events, fmt.Sprintf("0 :%s :%s %s", s.kind, s.f, value))
		case format.EDN:
			events = append(events, fmt.Sprintf("{:process 0 :type :%s :f :%s :key %q :value %s}", s.kind, s.f, s.key,
				value))
		default:
			events = append(events, fmt.Sprintf(`{"process":0,"type":%q,"f":%q,"key":%q,"value":%s}`, s.kind, s.f,
				s.key, strings.NewReplacer(" ", ",", "nil", "null").Replace(value)))
		}
	}
	if f == format.ITF {
		return `{"states":[{"history":[` + strings.Join(events, ",\n") + "]}]}"
	}
	return strings.Join(events, "\n")
}

// TestCompletions pairs an invocation with a completion, in each format that has both. A pair that disagrees must be
// an error, because any verdict about it would rest on a guess.
func TestCompletions(t *testing.T) {
	const all, ok, failures = "ok fail info", "ok", "fail info"
	for _, c := range []struct {
		models, f       string
		key, value      string // of the invocation
		kinds, key2, v2 string // of the completion
		agree           bool
	}{
		{"register cas kv", "write", "", `"Oslo"`, all, "city", `"Oslo"`, false},
		{"register cas kv", "write", "x", "1", all, "y", "1", false},
		{"register cas kv", "write", "", "1", all, "", "2", false},
		{"register cas kv", "write", "", "", ok, "", "2", false},
		{"register cas kv", "write", "", "1", ok, "", "false", false},
		{"register cas kv", "write", "", `["x" 1]`, all, "", `["y" 1]`, false},
		{"register cas kv", "write", "", `["x" 1]`, all, "", `["x" 2]`, false},
		{"register cas kv", "write", "", "1", ok, "", `["x" 1]`, false},
		{"register cas kv", "read", "x", "", all, "y", "", false},
		{"register cas kv", "read", "", `[1 nil]`, all, "", `[2 nil]`, false},
		{"kv", "append", "x", `"a"`, ok, "x", `"b"`, false},
		{"kv", "append", "", `"a"`, all, "x", `"a"`, false},
		{"cas kv", "cas", "", "[1 2]", all, "", "[3 4]", false},
		{"cas kv", "cas", "", "[1 2]", ok, "", "0", false},
		{"cas kv", "cas", "", "[7 [1 2]]", all, "", "[8 [1 2]]", false},
		{"queue", "enqueue", "", "1", all, "", "2", false},
		{"queue", "enqueue", "", "1", all, "q", "1", false},
		{"queue", "dequeue", "q", "", all, "r", "", false},
		{"set", "add", "", "1", all, "", "2", false},
		{"set", "add", "", "", all, "", "2", false},
		{"set", "remove", "s", "1", all, "t", "1", false},
		{"set", "contains", "", "5", ok, "", "5", false},
		{"set", "contains", "", "5", ok, "", "", false},
		{"set", "read", "", "", all, "s", "[]", false},
		{"lock", "acquire", "", "", all, "l", "", false},
		{"lock", "release", "l", "", all, "m", "", false},
		{"list-append", "txn", "", `[["append" 1 1]]`, all, "", `[["append" 2 1]]`, false},
		{"rw-register", "txn", "", `[["w" 1 1]]`, all, "", `[["w" 1 2]]`, false},
		{"rw-register", "txn", "", `[["w" 1 1]]`, all, "k", `[["w" 1 1]]`, false},
		{"rw-register list-append", "write", "", "1", all, "", "1", false},

		{"register cas kv", "write", "x", "1", all, "", "", true},
		{"register cas kv", "write", "x", "1", ok, "", `"OK"`, true},
		{"register cas kv", "write", "x", "1", ok, "", `["x" 1]`, true},
		{"register cas kv", "write", "x", "[1 2]", all, "", "[1 2]", true},
		{"register cas kv", "write", "", `["x" 1]`, all, "", `["x" 1]`, true},
		{"register cas kv", "write", "", "1", failures, "", `"timed-out"`, true},
		{"register cas kv", "write", "", "[1 2]", failures, "", `["timeout" "n1"]`, true},
		{"register cas kv", "read", "", "[1 nil]", all, "", "[1 3]", true},
		{"kv", "append", "x", `"b"`, ok, "x", `"ab"`, true},
		{"cas kv", "cas", "", "[1 2]", all, "", "[1 2]", true},
		{"cas kv", "cas", "", "[7 [1 2]]", all, "", "[7 [1 2]]", true},
		{"cas kv", "cas", "", "[7 [1 2]]", ok, "", "[7 false]", true},
		{"set", "remove", "", "1", ok, "", "false", true},
		{"set", "contains", "", "5", ok, "", `"True"`, true},
		{"lock", "acquire", "l", "", ok, "", "17", true},
		{"rw-register", "txn", "", `[["w" 1 1]]`, failures, "", `"timed-out"`, true},
		{"rw-register", "txn", "", `[["r" 1 nil]]`, all, "", `[["r" 1 5]]`, true},
	} {
		for _, f := range []format.Format{format.JSON, format.EDN, format.Log, format.ITF} {
			for kind := range strings.FieldsSeq(c.kinds) {
				text := write(f, step{"invoke", c.f, c.key, c.value}, step{kind, c.f, c.key2, c.v2})
				for model := range strings.FieldsSeq(c.models) {
					err := format.Read(strings.NewReader(text), f, judge.New(model).Add)
					if text != "" && (err == nil) != c.agree {
						t.Errorf("%s in %s: %v, for\n%s", model, f, err, text)
					}
				}
			}
		}
	}
}

// TestBooleans checks that the False of Python is a refusal, and not a success.
func TestBooleans(t *testing.T) {
	c := history.Collector{Model: history.CASReg}
	text := write(format.JSON, step{"invoke", "cas", "", "[1 2]"}, step{"ok", "cas", "", "False"})
	if err := format.Read(strings.NewReader(text), format.JSON, c.Add); err != nil || c.Ops()[0].Result != "0" {
		t.Errorf("%v, %v", c.Ops(), err)
	}
}

// TestSetViolation checks that the explanation names the element in question, however large the set is.
func TestSetViolation(t *testing.T) {
	var steps []step
	var elements []string
	for n := range 300 {
		e := fmt.Sprint(n)
		steps, elements = append(steps, step{"invoke", "add", "", e}, step{"ok", "add", "", e}), append(elements, e)
	}
	whole := "[" + strings.Join(elements, " ") + "]"
	for want, read := range map[string]string{`lacks {"277"}`: strings.Replace(whole, " 277", "", 1),
		`includes {"999"}`: strings.Replace(whole, "]", " 999]", 1)} {
		j := judge.New("set")
		text := write(format.EDN, append(steps, step{"invoke", "read", "", ""}, step{"ok", "read", "", read})...)
		if err := format.Read(strings.NewReader(text), format.EDN, j.Add); err != nil {
			t.Fatal(err)
		}
		v := j.Judge(judge.Linearizable, 0)
		said := strings.Join(v.Reasons, "\n")
		if v.Verdict != history.Illegal || !strings.Contains(said, want) || strings.Contains(said, `\x00`) ||
			len(said) > 500 {
			t.Errorf("%v, without %s:\n%s", v.Verdict, want, said)
		}
	}
}
