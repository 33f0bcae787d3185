package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A BackupSample is the state of continuous backup; see archive.Status.
type BackupSample struct {
	Writer         bool
	Lag, Period    time.Duration
	Base           time.Time
	BaseFailing    bool
	Buffered       int64
	Gaps, Failures int64
}

// WatchContinuousBackup exports the result of sample at each scrape.
func (m *Metrics) WatchContinuousBackup(sample func() BackupSample) {
	const prefix = "althing_continuous_backup_"
	gauge := func(name, help string, value func(BackupSample) float64) {
		m.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + name, Help: help},
			func() float64 { return value(sample()) }))
	}
	counter := func(name, help string, value func(BackupSample) int64) {
		m.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: prefix + name, Help: help},
			func() float64 { return float64(value(sample())) }))
	}
	gauge("lag_seconds", "With --backup-url: age of the latest restorable point, or the time since startup if none "+
		"is known.", func(s BackupSample) float64 { return s.Lag.Seconds() })
	gauge("period_seconds", "Time between two uploads: of changes, or of full backups in a mode that has only those.",
		func(s BackupSample) float64 { return s.Period.Seconds() })
	gauge("buffered_bytes", "Compressed changes that this member has not uploaded yet.",
		func(s BackupSample) float64 { return float64(s.Buffered) })
	gauge("base_timestamp_seconds", "Time of the last base backup; 0 if none is known.",
		func(s BackupSample) float64 { return float64(max(0, s.Base.Unix())) })
	number := map[bool]float64{true: 1}
	gauge("writer", "1 on the member that uploads, and 0 on those that stand by.",
		func(s BackupSample) float64 { return number[s.Writer] })
	gauge("base_failing", "1 if this member is the writer, and its last attempt at a base backup has failed.",
		func(s BackupSample) float64 { return number[s.BaseFailing] })
	counter("gaps_total", "Generations that this member has started because the previous one could not continue.",
		func(s BackupSample) int64 { return s.Gaps })
	counter("failures_total", "Failed attempts of this member to access the target or to read the cluster's data.",
		func(s BackupSample) int64 { return s.Failures })
}
