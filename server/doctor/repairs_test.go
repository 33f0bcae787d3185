package doctor

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestRepairFindings(t *testing.T) {
	const one = `{"time":"2027-01-15T08:00:00Z","part":"wal"}`
	for said, want := range map[string]string{
		`{}`:                                    "",
		`{"repairs":[` + one + `]}`:             "advice repaired",
		`{"unfinishedRepairs":["it waits"]}`:    "critical repair-unfinished",
		`{"repairs":[` + one + "," + one + `]}`: "advice repaired,advice repaired",
		`{"repairs":[` + one + "," + one + "," + one + `]}`: "warning repairs-repeated," +
			"advice repaired,advice repaired,advice repaired",
	} {
		var e explanation
		if err := json.Unmarshal([]byte(said), &e); err != nil {
			t.Fatal(err)
		}
		c := of(t, "", "", "")
		c.Members[1].repairs = e.repairs
		var got []string
		for _, f := range Examine(c) {
			if got = append(got, string(f.Severity)+" "+f.Check); f.Member != "n2" {
				t.Errorf("%s: the finding is about %q", said, f.Member)
			}
		}
		if strings.Join(got, ",") != want {
			t.Errorf("%s: got %q, want %q", said, got, want)
		}
	}
}
