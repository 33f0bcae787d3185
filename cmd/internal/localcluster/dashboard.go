package localcluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"time"

	"althing/cmd/internal/faultinject"
	"althing/internal/fdlimit"
	"althing/internal/webui"
	"althing/process"
	"althing/server/dashboard"
)

// dashboardTimeout is how long the dashboard waits for a member before it shows it as down.
const dashboardTimeout = time.Second

// serveDashboard serves the dashboard, with its fault injection controls, until ctx ends. It returns the URL.
func (c *Cluster) serveDashboard(ctx context.Context, targets []faultinject.Target) (string, error) {
	var places []dashboard.Place
	var members []faultinject.Member
	for i := range c.Members {
		m := &c.Members[i]
		places = append(places, dashboard.Place{Name: m.Name, URL: "http://" + m.Client})
		members = append(members, faultinject.Member{Name: m.Name, Address: m.Client, Target: targets[i]})
	}
	injector := faultinject.New(members)
	l, err := listenForDashboard(c.Members[0].Client)
	if err != nil {
		return "", err
	}
	host, _, _ := net.SplitHostPort(c.Members[0].Client) // listenForDashboard has parsed it.
	names := func() []string { return []string{host} }
	p := dashboard.New(dashboard.Options{Places: func() []dashboard.Place { return places },
		Client: &http.Client{Timeout: dashboardTimeout}, Names: names, Control: injector,
		Stores:   process.Keeps(c.Protocol) && c.Protocol.Facts.Faults != process.Byzantine,
		Survives: func(_ string, n int) int { return dashboard.Survives(c.Protocol.Facts, n) }})
	mux := http.NewServeMux()
	mux.Handle(dashboard.Path, p.Handler(dashboard.About{Keys: "."}))
	mux.Handle("/v3/", webui.Guard(names, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: injector.HealthyAddress()})
	}}))
	mux.Handle("GET /{$}", http.RedirectHandler(dashboard.Path, http.StatusFound))
	s := &http.Server{Handler: mux, ReadHeaderTimeout: dashboardTimeout}
	go func() { _ = s.Serve(fdlimit.Clients(l, slog.Default())) }() // Serve returns when ctx ends.
	context.AfterFunc(ctx, func() {
		injector.Close()
		p.Close()
		_ = s.Close()
	})
	return "http://" + l.Addr().String() + dashboard.Path, nil
}

// listenForDashboard listens on the port just below the second member's, or on any free port if that one is in use.
func listenForDashboard(client string) (net.Listener, error) {
	host, text, err := net.SplitHostPort(client)
	if err != nil {
		return nil, err
	}
	port, _ := strconv.Atoi(text) // The layout has it from a listener.
	if l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port+PortStep-1))); err == nil {
		return l, nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen for the dashboard: %w", err)
	}
	return l, nil
}
