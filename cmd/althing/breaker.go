package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"time"

	"althing/internal/fdlimit"
	"althing/internal/webui"
	"althing/process"
	"althing/server/dashboard"
)

// A patient is a member that the page can break and heal.
type patient interface {
	// condition returns what it suffers from, and what can be done to it.
	condition() dashboard.Broken
	do(ctx context.Context, action string) error
	heal(ctx context.Context) error
}

// A breaker is the control of the page that up serves. No other command has one.
type breaker struct {
	names    []string
	patients map[string]patient
	load     *traffic
}

// Condition says what is broken.
func (b *breaker) Condition() dashboard.Condition {
	c := dashboard.Condition{Members: make(map[string]dashboard.Broken), Load: b.load.condition()}
	for name, p := range b.patients {
		c.Members[name] = p.condition()
	}
	return c
}

// Do breaks or heals. The load begins with the first member that is broken, so that there is something to see.
func (b *breaker) Do(_ context.Context, name, action string) error {
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout) // whoever asked may close the page
	defer cancel()
	switch action {
	case "load":
		b.load.start()
		return nil
	case "unload":
		b.load.stop()
		return nil
	case "heal":
		errs := make([]error, len(b.names))
		for i, name := range b.names {
			errs[i] = b.patients[name].heal(ctx)
		}
		return errors.Join(errs...)
	}
	p := b.patients[name]
	if p == nil {
		return fmt.Errorf("there is no member %q", name)
	}
	b.load.start()
	return p.do(ctx, action)
}

// pageTimeout is when a member counts as gone for the page.
const pageTimeout = time.Second

// servePage serves the page of the cluster, with buttons that break it, until ctx ends. It returns the address.
func servePage(ctx context.Context, c *cluster, patients map[string]patient) (string, error) {
	facts, err := served(c.protocol())
	if err != nil {
		return "", err
	}
	b := &breaker{patients: patients}
	var places []dashboard.Place
	var clients []string
	for _, m := range c.Members {
		places = append(places, dashboard.Place{Name: m.Name, URL: "http://" + m.Client})
		b.names, clients = append(b.names, m.Name), append(clients, m.Client)
	}
	b.load = newTraffic(clients)
	l, err := listenForPage(c.Members[0].Client)
	if err != nil {
		return "", err
	}
	host, _, _ := net.SplitHostPort(c.Members[0].Client) // it was checked
	names := func() []string { return []string{host} }
	p := dashboard.New(dashboard.Options{Places: func() []dashboard.Place { return places },
		Client: &http.Client{Timeout: pageTimeout}, Names: names, Control: b,
		Stores:   process.Keeps(facts) && facts.Facts.Faults != process.Byzantine,
		Survives: func(_ string, n int) int { return dashboard.Survives(facts.Facts, n) }})
	mux := http.NewServeMux()
	mux.Handle(dashboard.Path, p.Handler(dashboard.About{Keys: "."}))
	mux.Handle("/v3/", webui.Guard(names, passOn(b, clients)))
	mux.Handle("GET /{$}", http.RedirectHandler(dashboard.Path, http.StatusFound))
	s := &http.Server{Handler: mux, ReadHeaderTimeout: pageTimeout}
	go func() { _ = s.Serve(fdlimit.Clients(l, slog.Default())) }() // it ends with the program
	context.AfterFunc(ctx, func() {
		b.load.stop()
		p.Close()
		_ = s.Close()
	})
	return "http://" + l.Addr().String() + dashboard.Path, nil
}

// listenForPage listens at the last port before those of the second member, or at any if that is in use.
func listenForPage(client string) (net.Listener, error) {
	host, text, err := net.SplitHostPort(client)
	if err != nil {
		return nil, err
	}
	port, _ := strconv.Atoi(text) // it is that of a listener
	if l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port+portStep-1))); err == nil {
		return l, nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen for the page: %w", err)
	}
	return l, nil
}

// passOn passes requests for keys and values on to a member that runs.
func passOn(b *breaker, clients []string) http.Handler {
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		at := clients[0]
		for i, name := range b.names {
			if b.patients[name].condition().State == "" {
				at = clients[i]
				break
			}
		}
		r.SetURL(&url.URL{Scheme: "http", Host: at})
	}}
}

// unknown returns an error for an action that a member does not have.
func unknown(name, action string) error {
	return fmt.Errorf("%s cannot do %q now", name, action)
}
