package deploy

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"althing/server/telemetry"
)

const (
	// RepairHistoryFile lists the completed repairs, so that they are counted across restarts.
	RepairHistoryFile = "repairs.json"
	// maxRecentRepairs bounds the file, and the findings of the doctor.
	maxRecentRepairs = 20
	// incidentTime is how long further repairs of a part count as the same incident, if the member has not restarted.
	// One fault can damage many ranges.
	incidentTime = time.Minute
)

// A Repair is one completed repair. It has no details, because these may quote keys, and anyone may ask for it.
type Repair struct {
	Time time.Time `json:"time"`
	Part string    `json:"part"`
}

// A repairHistory is the content of RepairHistoryFile. It only informs the operator, so losing it stops nothing.
type repairHistory struct {
	Total  map[string]uint64 `json:"total"` // by part
	Recent []Repair          `json:"recent"`
}

// history guards a repairHistory. Its methods are those of Repairs.
type history struct {
	host *Host

	saving    sync.Mutex           // orders the writes; readers do not wait for the disk
	incidents map[string]time.Time // when the latest of each part began in this run; guarded by saving

	mu   sync.Mutex
	past repairHistory
}

// LoadHistory reads the repairs of earlier runs. The member has locked its directory.
func (r *history) LoadHistory() {
	h := r.host
	var past repairHistory
	b, err := h.FS.ReadFile(h.Dir.Join(RepairHistoryFile))
	if err == nil {
		err = json.Unmarshal(b, &past)
	}
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.past = past
	} else if !errors.Is(err, fs.ErrNotExist) {
		h.Log.Warn("could not read the history of repairs, so their count starts again",
			"file", h.Dir.Join(RepairHistoryFile), "error", err)
	}
}

// Report is Host.Repaired.
func (r *history) Report(part, detail string) {
	h := r.host
	r.saving.Lock()
	defer r.saving.Unlock()
	past := r.add(Repair{h.Clock.Date().UTC(), part})
	args := []any{"part", part, "detail", detail}
	if n := len(past.Recent); n >= telemetry.RepeatedRepairs {
		args = append(args, "recent repairs", n, "advice", "this disk corrupts data repeatedly: replace it")
	}
	h.Log.Warn("repaired corrupted data", args...)
	b, err := json.MarshalIndent(past, "", "  ")
	if err == nil {
		err = h.FS.WriteFile(h.Dir.Join(RepairHistoryFile), append(b, '\n'))
	}
	if err != nil {
		h.Log.Warn("could not save the history of repairs", "error", err)
	}
}

// add returns the history with another repair. The maps and slices of a history are never modified.
func (r *history) add(x Repair) repairHistory {
	recent := r.Recent()
	if x.Time.Sub(r.incidents[x.Part]) >= incidentTime {
		recent, r.incidents[x.Part] = append(recent, x), x.Time
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	total := make(map[string]uint64)
	maps.Copy(total, r.past.Total)
	total[x.Part]++
	r.past = repairHistory{total, recent[max(0, len(recent)-maxRecentRepairs):]}
	return r.past
}

// Recent returns the first repair of each of the latest incidents within telemetry.RepairWindow, oldest first.
func (r *history) Recent() []Repair {
	since := r.host.Clock.Date().Add(-telemetry.RepairWindow)
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.past.Recent), func(x Repair) bool { return x.Time.Before(since) })
}

// Sample returns the metrics of the member's repairs.
func (r *Repairs) Sample() telemetry.RepairSample {
	s := telemetry.RepairSample{Recent: len(r.Recent()), Unfinished: len(r.Unfinished())}
	r.history.mu.Lock()
	defer r.history.mu.Unlock()
	s.Total = r.past.Total
	return s
}
