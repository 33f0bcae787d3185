package doctor

import (
	"strings"
	"testing"
)

func TestTimestamps(t *testing.T) {
	for metric, want := range map[string]string{
		"althing_clock_correction_seconds -3600":       "clock-offset: the clock of n2 is 1h0m0s ahead of",
		"althing_clock_correction_seconds 60":          "clock-offset: the clock of n2 is 1m0s behind",
		"althing_objects_timestamp_ahead_seconds 7200": "future-timestamps: n2 has recently seen",
	} {
		all := Examine(of(t, "", metric+"\n", ""))
		if len(all) != 1 || !strings.HasPrefix(all[0].Check+": "+all[0].Text, want) {
			t.Errorf("%s: %+v", metric, all)
		}
	}
}
