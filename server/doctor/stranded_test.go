package doctor

import (
	"strings"
	"testing"
)

func TestStranded(t *testing.T) {
	for _, x := range []struct {
		name, protocol string
		first, others  changes
		text, fix      string
	}{
		{"an earlier era", "pnyx", changes{1, 4}, changes{4, 7}, "n1 is in era 1, and the consortium in era 4",
			"althing tx change replace n1"},
		{"missed admissions", "pbft", changes{0, 4}, changes{0, 7}, "admission of 3", "althing member replace n1"},
		{"all agree", "pnyx", changes{4, 7}, changes{4, 7}, "", ""},
		{"one claims a later era", "pnyx", changes{9, 9}, changes{4, 7}, "", ""},
		{"an earlier release", "pbft", changes{}, changes{0, 7}, "", ""},
		{"members that trust each other", "raft", changes{0, 4}, changes{0, 7}, "", ""},
	} {
		c := of(t, "", "", "", "")
		c.Survives = func(_ string, n int) int { return (n - 1) / 3 }
		for _, m := range c.Members {
			m.Protocol, m.changes = x.protocol, x.others
		}
		c.Members[0].changes = x.first
		var text, fix string
		for _, f := range Examine(c) {
			if f.Check == "stranded" && f.Severity == Warning {
				text, fix = text+f.Text, fix+f.Fix
			}
		}
		if (text == "") != (x.text == "") || !strings.Contains(text, x.text) || !strings.Contains(fix, x.fix) {
			t.Errorf("%s: found %q with the fix %q, want %q and %q", x.name, text, fix, x.text, x.fix)
		}
	}
}
