package doctor

import (
	"strings"
	"testing"
)

func TestDrained(t *testing.T) {
	all := Examine(of(t, "", "althing_objects_draining 1\n", ""))
	if len(all) != 1 || all[0].Severity != Warning || !strings.Contains(all[0].Fix, "`althing member remove n2 --end") {
		t.Errorf("%+v", all)
	}
}
