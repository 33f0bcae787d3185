package member

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"time"

	"althing/process"
	"althing/server/dashboard"
	"althing/server/telemetry"
)

// pageTimeout is when another member counts as gone for the page.
const pageTimeout = 2 * time.Second

// openPage makes the page, and serves it at the addresses of metrics and, with keys and values, of clients.
func (m *Member) openPage(mux *http.ServeMux) (metrics, clients http.Handler, err error) {
	config, err := m.c.ClientTLS.Client()
	if err != nil {
		return nil, nil, err
	}
	facts := m.c.agreement().Facts
	m.page = dashboard.New(dashboard.Options{
		Places: m.places, Names: m.hostNames, Stores: m.data != nil,
		Client:   &http.Client{Timeout: pageTimeout, Transport: &http.Transport{TLSClientConfig: config}},
		Survives: func(_ string, members int) int { return dashboard.Survives(facts, members) },
	})
	mux.HandleFunc("GET "+dashboard.ReportPath, m.serveReport)
	about := dashboard.About{Server: m.c.Name}
	if !m.c.NoJSON && len(m.c.Web) == 0 {
		about.Keys = m.c.ClientURLs[0] + dashboard.Path
	}
	metrics = under(mux, m.page.Handler(about), true)
	if about.Keys = "."; m.c.NoJSON {
		about.Keys = ""
	}
	return metrics, under(mux, m.page.Handler(about), false), nil
}

// under returns a handler for the page and all that mux has. At the address of metrics, the page is what a browser gets
// that asks for nothing else.
func under(mux *http.ServeMux, p http.Handler, first bool) http.Handler {
	all := http.NewServeMux()
	all.Handle("/", mux)
	all.Handle(dashboard.Path, p)
	all.Handle("GET "+dashboard.ReportPath, mux)
	if first {
		all.Handle("GET /{$}", http.RedirectHandler(dashboard.Path, http.StatusFound))
	}
	return all
}

// places returns where the members of the cluster answer.
func (m *Member) places() (all []dashboard.Place) {
	for _, r := range m.store.Members() {
		at := dashboard.Place{Name: m.nameOf(&r)}
		for _, u := range r.ClientURLs {
			if at.URL == "" && len(u) > 4 && u[:4] == "http" { // not a socket in a file
				at.URL = u
			}
		}
		all = append(all, at)
	}
	return all
}

// hostNames returns the names that this member is known by.
func (m *Member) hostNames() (names []string) {
	for _, u := range m.c.ClientURLs {
		if u, err := url.Parse(u); err == nil {
			names = append(names, u.Hostname())
		}
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	return append(names, m.c.Access.Hosts...)
}

// serveReport tells another member how this one is. It has nothing that /metrics and /why do not have.
func (m *Member) serveReport(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), whyTimeout)
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	_, past := r.URL.Query()["past"]
	_ = json.NewEncoder(w).Encode(m.report(ctx, past)) // whoever asked is gone: nobody to tell
}

func (m *Member) report(ctx context.Context, past bool) *dashboard.Report {
	why, st, s := m.waiting(ctx), m.sample(), dashboard.Report{}
	s.Name, s.ID, s.Version, s.Protocol = m.c.Name, hex(m.id.Member), m.c.Version, m.c.Protocol.Name
	s.Leader, s.Learner, s.Term, s.Applied = why.Leader, st.Learner, st.Term, st.Applied
	if why.Waits {
		s.Waits = why.Text
	}
	s.DiskFree, s.DiskReserve, s.Stored, s.Quota = st.DiskFree, st.DiskReserve, st.InUseBytes, st.QuotaBytes
	s.Revision, s.Leases, s.Watches = st.Revision, st.Leases, m.metrics.Clients.Watches()
	for _, p := range st.Peers {
		if !p.Connected {
			s.Unreached++
		}
	}
	for _, a := range st.Alarms {
		if a.Member == s.ID {
			s.Alarms = append(s.Alarms, a.Kind)
		}
	}
	var points []telemetry.Point
	if points, s.Notes, s.Behind = m.metrics.Past.Recall(); past {
		s.Points = points
	}
	return &s
}

// keepPast adds the points of the member's past.
func (m *Member) keepPast(ctx context.Context) {
	tick := time.NewTicker(telemetry.PointEvery)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			m.metrics.Past.Add(now)
		case <-ctx.Done():
			return
		}
	}
}

// noteMembers notes who has joined and left. At the start, all are new.
func (m *Member) noteMembers(left map[process.ID]string, joined []string) {
	if m.looked {
		for _, name := range joined {
			m.metrics.Past.Note("joined", "%s is a member now", name)
		}
		for _, name := range left {
			m.metrics.Past.Note("left", "%s is no longer a member", name)
		}
	}
	m.looked = true
}
