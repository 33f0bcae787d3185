package policy

import (
	"strings"
	"testing"

	"althing/process"
)

const example = `members: {north: 1, south: 2, east: 3, west: 4}
roles:
  bank: [north, south]
  auditor: [west]
policies:
  - keys: asset/*
    endorse: 2 of (north, south, east) and auditor
    owner: true
  - keys: account/*
    endorse: 60 of (north 40, south 30, east 20, west 20) or (bank and auditor)
    operations: [add]
    min: -1000
    max: 1000.5
    by: [bank]
  - keys: "*.log"
    operations: [append]
    max_bytes: 5
`

func parsed(t *testing.T, text string) *Policies {
	t.Helper()
	p, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func op(text string) Op {
	words := strings.Fields(text)
	return Op{Verb: words[0], Key: words[1], Value: []byte(words[2])}
}

func ops(texts ...string) (all []Op) {
	for _, text := range texts {
		all = append(all, op(text))
	}
	return all
}

func TestEnough(t *testing.T) {
	p := parsed(t, example)
	type ids = []process.ID
	for _, c := range []struct {
		op   string
		by   ids
		want bool
	}{
		{"set asset/7 x", ids{1, 2, 4}, true},
		{"set asset/7 x", ids{1, 2, 3}, false}, // no auditor
		{"set asset/7 x", ids{1, 4}, false},
		{"equal asset/7 x", nil, true}, // it changes nothing
		{"add account/1 5", ids{1, 3}, true},
		{"add account/1 5", ids{2, 3}, false},
		{"add account/1 5", ids{2, 4}, true}, // a bank and the auditor
		{"set elsewhere 5", nil, true},
	} {
		if got := p.Enough(ops(c.op), c.by); got != c.want {
			t.Errorf("%s by %v: %v", c.op, c.by, got)
		}
	}
	if p.Enough(ops("add account/1 5", "set asset/7 x"), ids{1, 3}) {
		t.Error("each key needs what its own policy says")
	}
}

func TestRefuses(t *testing.T) {
	p := parsed(t, example)
	for _, c := range []struct {
		by   process.ID
		ops  []Op
		want string
	}{
		{1, ops("equal asset/7 north", "set asset/7 south"), ""},
		{1, ops("at asset/8 0", "set asset/8 south"), ""},
		{2, ops("equal asset/7 north", "set asset/7 south"), "only the owner"},
		{1, ops("set asset/7 south"), "equal asset/7 north"},
		{1, ops("equal asset/8 north", "set asset/7 south"), "only the owner"},
		{9, ops("equal asset/7 north", "set asset/7 south"), "only the owner"},
		{1, ops("add account/1 1000.5"), ""},
		{1, ops("add account/1 -1000.01"), "bounds"},
		{1, ops("add account/1 1e9999999999"), "bounds"},
		{1, ops("set account/1 5"), "allows only add"},
		{3, ops("add account/1 5"), "does not let this member"},
		{3, ops("append a.log abcde"), ""},
		{3, ops("append a.log abcdef"), "at most 5 bytes"},
	} {
		if got := p.Refuses(c.by, c.ops); c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%d, %v: %q, want %q", c.by, c.ops, got, c.want)
		}
	}
}

func TestFits(t *testing.T) {
	for _, c := range []struct {
		pattern, key string
		want         bool
	}{{"a", "a", true}, {"a", "ab", false}, {"a*", "a", true}, {"*", "", true}, {"a*b*c", "a-b-b-c", true},
		{"a*b*c", "a-c", false}, {"ab*ba", "aba", false}, {"*x*", "axa", true}} {
		if got := fits(c.pattern, c.key); got != c.want {
			t.Errorf("%s, %s: %v", c.pattern, c.key, got)
		}
	}
}

// TestMistakes: each is named with its line and column.
func TestMistakes(t *testing.T) {
	const head = "members: {north: 1, south: 2}\npolicies:\n  - keys: a\n    "
	for _, c := range [][2]string{
		{head + "endorse: north or east", "line 4, column 23: expected a member, a role, a number or (, but"},
		{head + "endorse: 2 north", "line 4, column 16: expected of after 2, but found"},
		{head + "endorse: 3 of (north, south)", "line 4, column 14: 3 can never be reached: all together have 2"},
		{head + "endorse: (north and south", "line 4, column 30: expected ), but the text ends"},
		{head + "endorse: north south", "line 4, column 20: expected and, or, or the end, but found \"south\""},
		{head + "endorse: 0 of (north)", "line 4, column 14: expected a number from 1"},
		{head + "endorse: " + strings.Repeat("(", 20) + "north", "more than 16 brackets"},
		{head + "operations: [put]", "line 4, column 18: \"put\" is no operation: expected some of"},
		{head + "min: much", "line 4, column 10: \"much\" is no number"},
		{head + "by: [east]", "line 4, column 10: \"east\" is none of the members"},
		{head + "endorses: north", "line 4, column 5: unknown field"},
		{head + "endorse: [north]", "line 4, column 14: expected a text"},
		{"members: {and: 1}", "member \"and\""},
		{"members: {a: 1, b: 1}", "member \"b\""},
		{"members: {a: 1}\nroles: {a: [a]}", "role \"a\""},
		{"members: {a: 1}", "there is no policy"},
		{"policies:\n  - endorse: a", "the 1. policy has no keys"},
		{"policies: [\n", "line 1, column"},
		{"policies:\n  - {keys: a, owner: true}", "line 2, column 12: owner needs the names"},
		{"", "there is no policy"},
	} {
		if _, err := Parse([]byte(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%q\n%v\nwant %s", c[0], err, c[1])
		}
	}
}

// TestForms: JSON is YAML, and so are other line ends.
func TestForms(t *testing.T) {
	parsed(t, strings.ReplaceAll(example, "\n", "\r\n"))
	p := parsed(t, `{"members": {"a": 1, "b": 2}, "policies": [{"keys": "*", "endorse": "2 of (a, b)"}]}`)
	if p.Enough(ops("set k v"), []process.ID{1}) || !p.Enough(ops("set k v"), []process.ID{1, 2}) {
		t.Error("JSON is read differently")
	}
}

func FuzzParse(f *testing.F) {
	f.Add(example)
	f.Fuzz(func(_ *testing.T, text string) {
		if p, err := Parse([]byte(text)); err == nil {
			p.Enough(ops("set asset/7 x"), []process.ID{1})
			p.Refuses(1, ops("set asset/7 x"))
		}
	})
}

// TestPastedText has policies as browsers and Windows write them. None may leave a key without its policy.
func TestPastedText(t *testing.T) {
	const text = "members: {a: 1, b: 2}\npolicies:\n  - keys: asset/*\n    endorse: a and b\n"
	for _, variant := range []string{"\ufeff" + text, strings.ReplaceAll(text, " ", "\u00a0"),
		strings.Replace(text, "keys: ", "keys:\u00a0 ", 1), strings.Replace(text, "a and", "a\u00a0and", 1)} {
		p := parsed(t, variant)
		if p.Enough(ops("set asset/x v"), []process.ID{1}) || !p.Enough(ops("set asset/x v"), []process.ID{1, 2}) {
			t.Errorf("%q is misread", variant)
		}
	}
	for _, pattern := range []string{"\u00a0asset/*", "asset/*\u00a0", "asset/*\u00a0# of all"} {
		if err := parsed(t, strings.Replace(text, "asset/*", pattern, 1)).Suspect(); err == nil ||
			!strings.Contains(err.Error(), "line 3") || !strings.Contains(err.Error(), "no-break space") {
			t.Errorf("%q: %v", pattern, err)
		}
	}
	if err := parsed(t, strings.Replace(text, "asset/*", "'my\u00a0asset/*'", 1)).Suspect(); err != nil {
		t.Error(err)
	}
}
