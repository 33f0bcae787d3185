package faultinject

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/server/dashboard"
)

const (
	loadInterval   = 100 * time.Millisecond // between two writes
	writeTimeout   = time.Second            // after which a write counts as failed
	attemptTimeout = 300 * time.Millisecond // after which a write is retried at the next member
	loadSeconds    = 60                     // of history that the dashboard shows
	loadKey        = "althing-up/load"
)

// A loadGenerator writes a counter at a fixed rate, and fails over to the next member when one does not answer.
type loadGenerator struct {
	members []string // addresses
	client  *http.Client

	mu    sync.Mutex
	end   context.CancelFunc // nil while stopped
	first int                // the member that answered last
	began time.Time          // start of the last tick
	ticks []dashboard.Tick
	err   error
}

func newLoadGenerator(members []string) *loadGenerator {
	return &loadGenerator{members: members, client: new(http.Client)}
}

func (l *loadGenerator) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.end != nil {
		return
	}
	var ctx context.Context
	ctx, l.end = context.WithCancel(context.Background())
	l.ticks, l.began, l.err = []dashboard.Tick{{}}, time.Now(), nil
	go l.run(ctx)
}

func (l *loadGenerator) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.end != nil {
		l.end()
		l.end = nil
	}
}

func (l *loadGenerator) run(ctx context.Context) {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
			go l.write(ctx, n) // It returns within writeTimeout.
		case <-ctx.Done():
			return
		}
	}
}

func (l *loadGenerator) write(ctx context.Context, n int) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	l.mu.Lock()
	first := l.first
	l.mu.Unlock()
	err := errors.New("no member was asked")
	for i := first; ctx.Err() == nil; i = (i + 1) % len(l.members) {
		if err = l.put(ctx, l.members[i], strconv.Itoa(n)); err == nil {
			first = i
			break
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.end == nil {
		return
	}
	for now := time.Now(); now.Sub(l.began) >= time.Second; l.began = l.began.Add(time.Second) {
		l.ticks = append(l.ticks, dashboard.Tick{})
	}
	l.ticks = l.ticks[max(0, len(l.ticks)-loadSeconds):]
	last := &l.ticks[len(l.ticks)-1]
	if l.err = err; err != nil {
		last.Failed++
		return
	}
	last.Done++
	l.first = first
}

// put writes the counter at one member. The write is idempotent, so it can be retried when its outcome is unknown.
func (l *loadGenerator) put(ctx context.Context, member, value string) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	body := fmt.Sprintf(`{"key":%q,"value":%q}`, base64.StdEncoding.EncodeToString([]byte(loadKey)),
		base64.StdEncoding.EncodeToString([]byte(value)))
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+member+"/v3/kv/put", strings.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := l.client.Do(r)
	switch {
	case ctx.Err() != nil:
		return errors.New("no member answered in time")
	case err != nil:
		pause := time.NewTimer(loadInterval) // A stopped member refuses at once: do not spin.
		defer pause.Stop()
		select {
		case <-pause.C:
		case <-ctx.Done():
		}
		return errors.Unwrap(err) // without the URL
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // The start of an error is enough.
	if answer.StatusCode != http.StatusOK {
		return errors.New(strings.TrimSpace(string(text)))
	}
	return nil
}

func (l *loadGenerator) condition() dashboard.Load {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := dashboard.Load{On: l.end != nil, Seconds: slices.Clone(l.ticks)}
	if l.err != nil {
		c.Error = l.err.Error()
	}
	return c
}
