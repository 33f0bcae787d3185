package doctor

import (
	"strings"
	"time"
)

// backupLagMargin is how far the lag may exceed two periods. It covers a takeover, and a base backup of usual size.
const backupLagMargin = 30 * time.Second

const backupMetric = "althing_continuous_backup_"

func (m *Member) backsUpContinuously() bool { return m.value(backupMetric+"period_seconds") > 0 }

func (m *Member) backupSeconds(name string) time.Duration {
	return time.Duration(m.value(backupMetric+name) * float64(time.Second))
}

// checkContinuousBackup reports a backup that lags or had gaps, and members that cannot take it over.
func checkContinuousBackup(c *Cluster) (all []Finding) {
	var best *Member
	var late, without []string
	gaps := 0.0
	for _, m := range c.answering() {
		if !m.backsUpContinuously() {
			without = append(without, m.Name)
			continue
		}
		if m.value(backupMetric+"base_failing") > 0 {
			all = append(all, m.finds(Warning, "backups", "Its log says why.", "%s cannot write a base backup", m.Name))
		}
		gaps += m.value(backupMetric + "gaps_total")
		lag := m.backupSeconds("lag_seconds")
		if best == nil || lag < best.backupSeconds("lag_seconds") {
			best = m
		}
		if lag > 2*m.backupSeconds("period_seconds")+backupLagMargin {
			late = append(late, m.Name)
		}
	}
	const fix = "The members' logs say why. Check that they reach --backup-url, and may write there."
	switch {
	case best == nil:
		return nil
	case len(late)+len(without) == len(c.answering()):
		all = append(all, finds(Critical, "backup-lag", fix, "the continuous backup is %v behind: a restore would "+
			"lose the writes since then", best.backupSeconds("lag_seconds").Round(time.Second)))
	case len(late) > 0:
		all = append(all, finds(Warning, "backup-standby", fix, "the continuous backup is current, but %s cannot "+
			"read it, and so could not take it over", strings.Join(late, ", ")))
	}
	if len(without) > 0 {
		all = append(all, finds(Advice, "backup-standby", "Give all members the same --backup-url.",
			"%s cannot take over the continuous backup", strings.Join(without, ", ")))
	}
	if gaps > 0 {
		all = append(all, finds(Advice, "backup-gap", "`althing backup list URL` shows when and why.",
			"the continuous backup has had gaps since the members started: %.0f", gaps))
	}
	return all
}
