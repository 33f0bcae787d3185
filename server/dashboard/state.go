package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/server/doctor"
	"althing/server/telemetry"
	"althing/server/zones"
)

// maxAnswer bounds the answer of a member, in bytes: an hour is some 100 KB.
const maxAnswer = 4 << 20

// A Report is the status that a member serves.
type Report struct {
	Name     string `json:"name"`
	ID       string `json:"id"`
	Version  string `json:"version"`
	Protocol string `json:"protocol"`
	Leader   string `json:"leader"`
	Learner  bool   `json:"learner"`
	Term     uint64 `json:"term"`
	Applied  uint64 `json:"applied"`
	Waits    string `json:"waits"` // what it waits for, in words; "": nothing
	// Unreached is the number of other members to which it has no connection.
	Unreached int `json:"unreached"`

	DiskFree    int64 `json:"diskFree"` // bytes, like the others
	DiskReserve int64 `json:"diskReserve"`
	Stored      int64 `json:"stored"`
	Quota       int64 `json:"quota"`

	Revision int64    `json:"revision"`
	Leases   int      `json:"leases"`
	Watches  int      `json:"watches"`
	Alarms   []string `json:"alarms"` // of this member

	Zones *zones.Report `json:"zones,omitempty"` // nil if no member has a zone

	Behind map[string]telemetry.Lag `json:"behind"` // of its followers, if it leads
	Notes  []telemetry.Note         `json:"notes"`
	Points []telemetry.Point        `json:"points,omitempty"`
}

// An Answer is that of one member, or why there is none.
type Answer struct {
	Name  string `json:"name"`
	URL   string `json:"url"`
	Error string `json:"error,omitempty"`
	// Partitioned says that the member answers the page, but reaches no majority of the members.
	Partitioned bool `json:"partitioned,omitempty"`
	*Report
}

// A State is what the page shows.
type State struct {
	Time     time.Time        `json:"time"`
	Level    string           `json:"level"` // good, warn or bad
	Summary  string           `json:"summary"`
	Leader   string           `json:"leader"` // whom the most voters follow; "": nobody
	Members  []Answer         `json:"members"`
	Findings []doctor.Finding `json:"findings"` // null: not yet known
	Notes    []telemetry.Note `json:"notes"`    // of all members, the newest first
	Control  *Condition       `json:"control"`
	Zones    *Zones           `json:"zones"` // null: no member has a zone
}

// Zones says which zone losses the placement survives.
type Zones struct {
	Summary string    `json:"summary"`
	Rows    []ZoneRow `json:"rows"`
}

// A ZoneRow is the loss of one zone.
type ZoneRow struct {
	zones.Loss
	Text string `json:"text,omitempty"` // the consequence, unless it is survived
}

// zonesOf returns the view of the member that is furthest ahead.
func zonesOf(all []Answer) *Zones {
	newest := new(Report)
	for _, m := range all {
		if m.Report != nil && m.Applied >= newest.Applied {
			newest = m.Report
		}
	}
	if newest.Zones == nil {
		return nil
	}
	z := &Zones{Summary: newest.Zones.Summary()}
	for _, loss := range newest.Zones.Zones {
		row := ZoneRow{Loss: loss}
		if !loss.Survived {
			row.Text = loss.Consequence()
		}
		z.Rows = append(z.Rows, row)
	}
	return z
}

// ask asks all members at the same time.
func (p *Page) ask(ctx context.Context, past bool) []Answer {
	places := p.o.Places()
	all := make([]Answer, len(places))
	var calls sync.WaitGroup
	for i, at := range places {
		all[i] = Answer{Name: at.Name, URL: at.URL}
		calls.Go(func() {
			r, err := p.askOne(ctx, at.URL, past)
			if err == nil && r.Name != at.Name && r.ID != at.Name { // An unnamed member is listed by its ID.
				err = fmt.Errorf("%s answers there", r.Name)
			}
			if all[i].Report = r; err != nil {
				all[i].Report, all[i].Error = nil, err.Error()
			}
		})
	}
	calls.Wait()
	slices.SortFunc(all, func(a, b Answer) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func (p *Page) askOne(ctx context.Context, at string, past bool) (*Report, error) {
	if at == "" {
		return nil, errors.New("it has never started")
	}
	if at += ReportPath; past {
		at += "?past"
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return nil, err
	}
	answer, err := p.o.Client.Do(q)
	var failed *url.Error
	if errors.As(err, &failed) {
		if failed.Timeout() {
			return nil, fmt.Errorf("no response within %v", p.o.Client.Timeout)
		}
		return nil, failed.Err // without the URL
	}
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	r := new(Report)
	if answer.StatusCode != http.StatusOK || json.Unmarshal(b, r) != nil {
		return nil, fmt.Errorf("%s: that is not an Althing member, or it runs an earlier release", answer.Status)
	}
	return r, nil
}

func (p *Page) state(all []Answer) *State {
	s := &State{Time: time.Now(), Members: all, Notes: notesOf(p.noted(all)), Zones: zonesOf(all)}
	s.Level, s.Summary = p.summary(all)
	s.Leader, _ = leaderOf(all)
	for i := range all {
		all[i].Partitioned = partitioned(all, &all[i])
	}
	if p.o.Control != nil {
		c := p.o.Control.Condition()
		s.Control = &c
	}
	return s
}

// noted returns the reports that have notes. For an unreachable member, that is its last report with history.
func (p *Page) noted(all []Answer) (reports []*Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range all {
		if r := all[i].Report; r != nil {
			reports = append(reports, r)
		} else if r := p.said[all[i].Name]; r != nil {
			reports = append(reports, r)
		}
	}
	return reports
}

const (
	// maxNotes are sent to browsers.
	maxNotes = 100
	// sameNote is the window within which equal notes of several members count as one event.
	sameNote = 10 * time.Second
)

// notesOf returns the notes of all members, the newest first. Duplicates are merged.
func notesOf(all []*Report) []telemetry.Note {
	notes := []telemetry.Note{}
	for _, r := range all {
		notes = append(notes, r.Notes...)
	}
	slices.SortStableFunc(notes, func(a, b telemetry.Note) int { return a.Time.Compare(b.Time) })
	first := make(map[string]time.Time)
	notes = slices.DeleteFunc(notes, func(n telemetry.Note) bool {
		at, known := first[n.Text]
		if known && n.Time.Sub(at) < sameNote {
			return true
		}
		first[n.Text] = n.Time
		return false
	})
	slices.Reverse(notes)
	return notes[:min(len(notes), maxNotes)]
}

// past returns the points of each member, from its last report with history.
func (p *Page) past(all []Answer) map[string][]telemetry.Point {
	p.mu.Lock()
	defer p.mu.Unlock()
	points := make(map[string][]telemetry.Point)
	for i := range all {
		if all[i].Report != nil {
			p.said[all[i].Name] = all[i].Report
		}
		if r := p.said[all[i].Name]; r != nil {
			points[all[i].Name] = r.Points
		}
	}
	return points
}
