package oracle

import (
	"testing"

	"althing/oracle/evm"
)

func TestWithTarget(t *testing.T) {
	target := evm.Target{Name: "new", ChainID: 5}
	indented, flush := targetLines(target, "  "), targetLines(target, "")
	for text, want := range map[string]string{
		"period: 1s":                         "period: 1s\n\ntargets:\n" + indented,
		"targets:\n- name: a\nperiod: 1s\n":  "targets:\n" + flush + "- name: a\nperiod: 1s\n",
		"targets: # x\n  # y\n  - name: a\n": "targets: # x\n  # y\n" + indented + "  - name: a\n",
	} {
		if got := withTarget(text, target); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}
