package doctor

import (
	"time"

	"althing/server/telemetry"
)

// repairs is the part of an explanation that is about corrupted data.
type repairs struct {
	Completed []struct {
		Time time.Time `json:"time"`
		Part string    `json:"part"`
	} `json:"repairs"`
	Unfinished []string `json:"unfinishedRepairs"`
}

// checkRepairs reports each unfinished and each recent repair, and a disk that needs them repeatedly.
func checkRepairs(m *Member) (all []Finding) {
	for _, text := range m.repairs.Unfinished {
		all = append(all, m.finds(Critical, "repair-unfinished",
			"If members are down, start them. If the repair does not finish, the log of "+m.Name+" says why.",
			"%s has not finished a repair: %s", m.Name, text))
	}
	for _, r := range m.repairs.Completed {
		all = append(all, m.finds(Advice, "repaired",
			"Its log has the details. Check the kernel log and the disk's SMART data.",
			"%s repaired corrupted data (%s) at %s", m.Name, r.Part, r.Time.UTC().Format(time.RFC3339)))
	}
	if n := len(m.repairs.Completed); n >= telemetry.RepeatedRepairs {
		all = append(all, m.finds(Warning, "repairs-repeated",
			"Replace the disk: stop the member, move its data directory to a new disk, delete repairs.json in it, and "+
				"start the member again.",
			"%s needed %d repairs within %.0f days", m.Name, n, telemetry.RepairWindow.Hours()/24))
	}
	return all
}
