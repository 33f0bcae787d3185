package dashboard

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// kinds are the messages of a stream.
var kinds = []string{"state", "past"}

// A viewer is one connected browser.
type viewer struct {
	end  context.CancelFunc
	news chan struct{} // holds one: a message is new
}

func (p *Page) serveEvents(w http.ResponseWriter, r *http.Request) {
	ctx, end := context.WithCancel(r.Context())
	defer end()
	v := &viewer{end, make(chan struct{}, 1)}
	if !p.add(v) {
		http.Error(w, "too many browsers are connected to this dashboard", http.StatusServiceUnavailable)
		return
	}
	defer p.remove(v)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would keep events back
	out := http.NewResponseController(w)
	sent := make(map[string][]byte)
	for {
		for _, kind := range kinds {
			message := p.message(kind)
			if bytes.Equal(message, sent[kind]) {
				continue
			}
			if _, err := fmt.Fprintf(w, "event: %s\ndata: %s\n\n", kind, message); err != nil {
				return
			}
			sent[kind] = message
		}
		if out.Flush() != nil {
			return
		}
		select {
		case <-v.news:
		case <-ctx.Done():
			return
		}
	}
}

// add registers a viewer. The first one starts the polling of the members.
func (p *Page) add(v *viewer) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.viewers) >= maxStreams {
		return false
	}
	p.viewers[v] = true
	if p.end == nil {
		clear(p.last) // It dates from the last time that a viewer was connected.
		clear(p.said)
		var ctx context.Context
		ctx, p.end = context.WithCancel(context.Background())
		go p.watch(ctx)
	}
	return true
}

func (p *Page) remove(v *viewer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delete(p.viewers, v); len(p.viewers) == 0 {
		p.end()
		p.end = nil
	}
}

func (p *Page) message(kind string) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last[kind]
}

// tell broadcasts a message to all viewers. ctx is the poller's, so the results of a stopped poller are discarded.
func (p *Page) tell(ctx context.Context, kind string, what any) {
	b, err := json.Marshal(what)
	if err != nil {
		b = []byte("null") // Only NaN or infinity fails, and no member sends those.
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	p.last[kind] = b
	for v := range p.viewers {
		select {
		case v.news <- struct{}{}:
		default:
		}
	}
}
