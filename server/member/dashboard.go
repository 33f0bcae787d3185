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
	"althing/server/member/core"
	"althing/server/telemetry"
)

// dashboardTimeout is how long the dashboard waits for another member's report.
const dashboardTimeout = 2 * time.Second

// dashboardOptions configures the dashboard for a log protocol with these facts.
func (d *diagnostics) dashboardOptions(facts process.Facts) (dashboard.Options, error) {
	config, err := d.config.ClientTLS.Client()
	transport := &http.Transport{TLSClientConfig: config, DialContext: d.host.Dial}
	return dashboard.Options{
		Places: d.places, Names: d.hostNames,
		Client:   &http.Client{Timeout: dashboardTimeout, Transport: transport},
		Survives: func(_ string, members int) int { return dashboard.Survives(facts, members) },
	}, err
}

// withDashboard returns the handlers for the metrics URLs and the client URLs. Only at the latter does the dashboard
// show keys and values.
func (d *diagnostics) withDashboard(mux *http.ServeMux, page *dashboard.Page) (metrics, clients http.Handler) {
	c := d.config
	about := dashboard.About{Server: c.Name}
	if !c.NoJSON && len(c.Web) == 0 {
		about.Keys = c.ClientURLs[0] + dashboard.Path
	}
	metrics = mount(mux, page.Handler(about), true)
	if about.Keys = "."; c.NoJSON {
		about.Keys = ""
	}
	return metrics, mount(mux, page.Handler(about), false)
}

// mount returns a handler for the dashboard and all routes of mux. With asIndex, "/" redirects to the dashboard.
func mount(mux *http.ServeMux, p http.Handler, asIndex bool) http.Handler {
	all := http.NewServeMux()
	all.Handle("/", mux)
	all.Handle(dashboard.Path, p)
	all.Handle("GET "+dashboard.ReportPath, mux)
	if asIndex {
		all.Handle("GET /{$}", http.RedirectHandler(dashboard.Path, http.StatusFound))
	}
	return all
}

// places returns where the members of the cluster answer.
func (d *diagnostics) places() (all []dashboard.Place) {
	h := d.host
	for _, r := range h.Store.Members() {
		at := dashboard.Place{Name: h.NameOf(&r)}
		for _, u := range r.ClientURLs {
			if at.URL == "" && len(u) > 4 && u[:4] == "http" { // Skip Unix sockets.
				at.URL = u
			}
		}
		all = append(all, at)
	}
	if h.Self.Unregistered() {
		all = append(all, dashboard.Place{Name: h.Name, URL: h.ClientURLs[0]})
	}
	return all
}

// hostNames returns the names that this member is known by.
func (d *diagnostics) hostNames() (names []string) {
	for _, u := range d.host.ClientURLs {
		if u, err := url.Parse(u); err == nil {
			names = append(names, u.Hostname())
		}
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	return append(names, d.config.Access.Hosts...)
}

// serveReport serves the report that the dashboards of other members fetch. It reveals nothing that
// /metrics and /why do not.
func (d *diagnostics) serveReport(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), whyTimeout)
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	_, past := r.URL.Query()["past"]
	_ = json.NewEncoder(w).Encode(d.report(ctx, past)) // A write fails only if the client is gone.
}

func (d *diagnostics) report(ctx context.Context, past bool) *dashboard.Report {
	h := d.host
	why, st, s := d.waiting(ctx), d.sample(), dashboard.Report{}
	s.Name, s.ID, s.Version, s.Protocol = h.Name, core.Hex(h.Self.Member()), d.config.Version, h.Protocol.Name
	s.Leader, s.Learner, s.Term, s.Applied = why.Leader, st.Learner, st.Term, st.Applied
	s.Zones = why.Zones
	if why.Waits {
		s.Waits = why.Text
	}
	s.DiskFree, s.DiskReserve, s.Stored, s.Quota = st.DiskFree, st.DiskReserve, st.InUseBytes, st.QuotaBytes
	s.Revision, s.Leases, s.Watches = st.Revision, st.Leases, h.Metrics.Clients.Watches()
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
	if points, s.Notes, s.Behind = h.Metrics.Past.Recall(); past {
		s.Points = points
	}
	return &s
}
