package member

import (
	"encoding/json"
	"expvar"
	"net/http"
	"net/http/pprof"

	"althing/server/dashboard"
	"althing/server/member/deploy"
	"althing/server/telemetry"
)

// diagnostics serves the HTTP routes that need no authentication: health, metrics, WhyPath and the dashboard.
type diagnostics struct {
	config *Config
	host   *deploy.Host
	mode   deploy.Mode
	sample func() telemetry.Sample
}

// routes returns all routes but the dashboard's own.
func (d *diagnostics) routes() *http.ServeMux {
	h := d.host
	mux := http.NewServeMux()
	mux.Handle("/", h.Server.Health())
	mux.Handle("GET /metrics", h.Metrics.Handler(h.Log))
	mux.HandleFunc("GET "+WhyPath, d.serveWhy)
	mux.HandleFunc("GET "+dashboard.ReportPath, d.serveReport)
	mux.HandleFunc("GET /debug/vars", serveVariables)
	if d.config.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

// serveVariables serves the variables of package expvar, except for the command line, which may contain a
// password.
func serveVariables(w http.ResponseWriter, _ *http.Request) {
	all := make(map[string]json.RawMessage)
	expvar.Do(func(v expvar.KeyValue) {
		if v.Key != "cmdline" {
			all[v.Key] = json.RawMessage(v.Value.String())
		}
	})
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(all) // A write fails only if the client is gone.
}
