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
	// loadInterval lies between two writes of the small load.
	loadInterval = 100 * time.Millisecond
	// writeTimeout is when a write has failed, and tryPatience when the next member is asked.
	writeTimeout   = time.Second
	attemptTimeout = 300 * time.Millisecond
	loadSeconds    = 60 // that are shown
	loadKey        = "althing-up/load"
)

// A loadGenerator writes a counter all the time, and asks the next member when one does not answer.
type loadGenerator struct {
	members []string // addresses
	client  *http.Client

	mu    sync.Mutex
	end   context.CancelFunc // nil: it does not run
	first int                // the member that answered last
	began time.Time          // of the last second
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
			go l.write(ctx, n) // it ends within loadPatience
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

// put writes the counter at one member. A try that fails may have had its effect, which the next one has again.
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
		pause := time.NewTimer(loadInterval) // a member that is gone refuses quickly
		defer pause.Stop()
		select {
		case <-pause.C:
		case <-ctx.Done():
		}
		return errors.Unwrap(err) // without the URL
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // a part of it says enough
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
