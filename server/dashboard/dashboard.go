// Package dashboard serves the web dashboard of a running cluster. The server polls the members over HTTP, so the
// dashboard works as long as one of them responds, and shows which ones do not. It polls only while a browser is
// connected.
package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"althing/internal/webui"
	"althing/process"
	"althing/server/doctor"
	"althing/server/telemetry"
)

const (
	// Path is where the page is.
	Path = "/page/"
	// ReportPath is where a member serves its status, as a Report in JSON. With ?past it includes the last hour.
	ReportPath = Path + "member"

	askEvery = time.Second
	// pastEvery and examineEvery are the intervals of the more expensive queries.
	pastEvery    = telemetry.PointEvery
	examineEvery = 5 * time.Second
	// maxStreams bounds the browsers connected at one time.
	maxStreams = 256
	// maxOrder bounds the body of a fault injection request.
	maxOrder = 1 << 10
)

// A Place is a member's name and client URL.
type Place struct{ Name, URL string }

// Options configure the dashboard.
type Options struct {
	Places func() []Place // of all members
	Client *http.Client   // to ask them with; its timeout is when a member counts as gone
	// Names are those that this server is known by; see webui.Guard.
	Names func() []string
	// Survives is that of doctor.Cluster.
	Survives func(protocol string, members int) int
	// Stores is set for a leaderless store, in which every member accepts writes.
	Stores bool
	// Control injects and heals faults on request. If it is nil, the page offers no such controls.
	Control Control
}

// A Control injects faults into a local test cluster.
type Control interface {
	Condition() Condition
	// Do carries out an action for a member; "" is all.
	Do(ctx context.Context, member, action string) error
}

// A Condition describes the active faults and their effect on the load.
type Condition struct {
	Members map[string]Broken `json:"members"`
	Load    Load              `json:"load"`
}

// Broken describes a member's active fault and the actions available for it.
type Broken struct {
	State   string   `json:"state"` // such as "stopped"; "": nothing
	Actions []string `json:"actions"`
}

// A Load has the results of a client that writes continuously.
type Load struct {
	On      bool   `json:"on"`
	Seconds []Tick `json:"seconds"` // the last one is under way
	Error   string `json:"error"`   // of the last write that failed, unless one has succeeded since
}

// A Tick says how many writes of a second succeeded, and how many failed.
type Tick struct {
	Done   int `json:"done"`
	Failed int `json:"failed"`
}

// A Page is what browsers get.
type Page struct {
	o Options

	mu      sync.Mutex
	viewers map[*viewer]bool
	end     context.CancelFunc // of those who ask the members; nil: nobody looks
	closed  bool
	last    map[string][]byte // message of each kind

	// said is what each member said last, since somebody looks: one that is gone has its past all the same.
	said map[string]*Report
}

// New returns a page.
func New(o Options) *Page {
	return &Page{o: o, viewers: make(map[*viewer]bool), last: make(map[string][]byte),
		said: make(map[string]*Report)}
}

// An About tells the page where it is.
type About struct {
	Server string `json:"server"` // the member that serves it; "": the program that runs them all
	// Keys is where the API answers that has keys and values: "." here, another page, or nowhere.
	Keys string `json:"keys"`
}

// Handler serves the page below Path.
func (p *Page) Handler(about About) http.Handler {
	mux := http.NewServeMux()
	guard := func(h http.HandlerFunc) http.Handler { return webui.Guard(p.o.Names, h) }
	mux.Handle("GET "+Path, webui.Handler("cluster.html"))
	mux.Handle("GET "+Path+"events", guard(p.serveEvents))
	mux.Handle("GET "+Path+"about", guard(func(w http.ResponseWriter, _ *http.Request) { answer(w, about) }))
	if p.o.Control != nil {
		mux.Handle("POST "+Path+"do", guard(p.serveOrder))
	}
	return mux
}

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // whoever asked is gone: nobody to tell
}

// serveOrder breaks or heals a member.
func (p *Page) serveOrder(w http.ResponseWriter, r *http.Request) {
	var order struct{ Member, Action string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxOrder)).Decode(&order); err != nil {
		http.Error(w, fmt.Sprintf("read the request: %v", err), http.StatusBadRequest)
		return
	}
	if err := p.o.Control.Do(r.Context(), order.Member, order.Action); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// Close ends the streams of all browsers.
func (p *Page) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for v := range p.viewers {
		v.end()
	}
	if p.end != nil {
		p.end()
	}
}

// watch asks the members until nobody looks.
func (p *Page) watch(ctx context.Context) {
	var (
		findings []doctor.Finding
		work     sync.WaitGroup
		mu       sync.Mutex               // of findings
		changed  = make(chan struct{}, 1) // the cluster is better or worse, so the findings are outdated
	)
	defer work.Wait()
	work.Go(func() {
		for ctx.Err() == nil {
			found := p.examine(ctx)
			mu.Lock()
			findings = found
			mu.Unlock()
			select {
			case <-time.After(examineEvery):
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	work.Go(func() {
		for ; ctx.Err() == nil; pause(ctx, pastEvery) {
			p.tell(ctx, "past", p.past(p.ask(ctx, true)))
		}
	})
	for level := "good"; ctx.Err() == nil; pause(ctx, askEvery) {
		s := p.state(p.ask(ctx, false))
		if s.Level != level && len(changed) == 0 {
			changed <- struct{}{}
		}
		level = s.Level
		mu.Lock()
		s.Findings = findings
		mu.Unlock()
		p.tell(ctx, "state", s)
	}
}

// Survives returns how many of some members may fail, by the facts of their protocol.
func Survives(facts process.Facts, members int) (f int) {
	for facts.Replicas(f+1) > 0 && facts.Replicas(f+1) <= members {
		f++
	}
	return f
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// examine returns what the doctor finds; never nil, which says that nobody has looked yet.
func (p *Page) examine(ctx context.Context) []doctor.Finding {
	var urls []string
	for _, at := range p.o.Places() {
		if at.URL != "" {
			urls = append(urls, at.URL)
		}
	}
	all := doctor.Ask(ctx, p.o.Client, urls)
	return append([]doctor.Finding{}, doctor.Examine(&doctor.Cluster{Members: all, Survives: p.o.Survives})...)
}
