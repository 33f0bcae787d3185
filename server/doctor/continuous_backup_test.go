package doctor

import (
	"fmt"
	"testing"
)

func TestContinuousBackup(t *testing.T) {
	behind := func(seconds int) string {
		return fmt.Sprintf("%speriod_seconds 2\n%[1]slag_seconds %d\n", backupMetric, seconds) +
			"althing_backup_last_success_timestamp_seconds 0\n"
	}
	for want, members := range map[string][]string{
		"[]":                       {behind(1), behind(4), behind(34)},
		"[critical backup-lag]":    {behind(35), behind(900), behind(36)},
		"[warning backup-standby]": {behind(1), behind(900), behind(1)},
		"[advice backup-standby]":  {behind(1), "", ""},
		"[warning backups]":        {behind(1), behind(1), behind(1) + backupMetric + "base_failing 1\n"},
		"[advice backup-gap]":      {behind(1), behind(1), behind(1) + backupMetric + "gaps_total 1\n"},
	} {
		var got []string
		for _, f := range Examine(of(t, members...)) {
			got = append(got, string(f.Severity), f.Check)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
