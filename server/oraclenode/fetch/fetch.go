// Package fetch gets the documents of an oracle operator's sources over HTTP.
//
// A source is not trusted. It cannot send the operator to a private or metadata address, pass its secrets on by a
// redirect, or take more than a bounded time and memory. Proxies of the environment are not used, for they would
// resolve names where the check does not see them.
package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/oracle/feeds"
	"althing/retry"
)

const (
	// maxBodyBytes bounds an answer after decompression. All tickers of a large exchange take about half of it.
	maxBodyBytes   = 4 << 20
	maxHeaderBytes = 64 << 10
	maxRedirects   = 3
	// connectTimeout bounds a connection that is still being made when its request has ended.
	connectTimeout = 10 * time.Second
	// maxPause bounds how long a source can put off the next request by Retry-After.
	maxPause     = time.Hour
	excerptBytes = 200
	userAgent    = "althing-oracle"
)

// backoff is the pause after 429 without Retry-After, and after other failures of a document that is not fetched in
// each round.
var backoff = retry.Policy{Initial: time.Second, Max: 5 * time.Minute, Multiplier: 2}

// A Fetcher gets the documents of one configuration. One call of Fetch runs at a time.
type Fetcher struct {
	client   http.Client
	allow    feeds.Allow
	resolver *net.Resolver // nil: that of the system
	secrets  *strings.Replacer
	targets  []target
}

type target struct {
	feeds.Document
	request  *http.Request
	last     Response
	next     time.Time     // before it, last stands for the document
	parsing  chan struct{} // holds one while an answer is parsed
	failures int           // in a row
}

// A Response is what came of a request. It has no secrets of the configuration, but in what a path selects.
type Response struct {
	feeds.Content
	Status  int // 0: no answer
	Bytes   int
	Excerpt string // the beginning of the body
	Took    time.Duration
}

// New returns a fetcher, or an error if getenv lacks a secret.
func New(c *feeds.Config, getenv func(string) string) (*Fetcher, error) {
	f := &Fetcher{allow: c.Allow}
	f.client = http.Client{CheckRedirect: redirect, Transport: &http.Transport{
		DialContext: f.dial, ForceAttemptHTTP2: true, TLSHandshakeTimeout: connectTimeout,
		MaxResponseHeaderBytes: maxHeaderBytes, MaxIdleConnsPerHost: len(c.Documents),
		IdleConnTimeout: 90 * time.Second,
		HTTP2:           &http.HTTP2Config{SendPingTimeout: 15 * time.Second}, // to notice a dead connection
	}}
	var missing error
	var hidden []string
	expand := func(text string, escape func(string) string) string {
		return feeds.Variable.ReplaceAllStringFunc(text, func(place string) string {
			name := feeds.Variable.FindStringSubmatch(place)[1]
			secret := strings.TrimSpace(getenv(name))
			if secret == "" {
				missing = fmt.Errorf("a source needs the variable %s, which is not set: export %[1]s=…", name)
			}
			hidden = append(hidden, secret, place, escape(secret), place)
			return escape(secret)
		})
	}
	for _, d := range c.Documents {
		r, err := http.NewRequest(http.MethodGet, expand(d.URL, url.QueryEscape), nil)
		if err != nil {
			return nil, fmt.Errorf("%s is not a URL with the values of its variables", d.URL)
		}
		r.Header.Set("User-Agent", userAgent)
		for name, value := range d.Headers {
			r.Header.Set(name, expand(value, strings.Clone))
		}
		r.Host = r.Header.Get("Host")
		f.targets = append(f.targets, target{Document: d, request: r, parsing: make(chan struct{}, 1)})
	}
	if missing != nil {
		return nil, missing
	}
	f.secrets = strings.NewReplacer(hidden...)
	return f, nil
}

// Close closes the connections that are kept for the next round.
func (f *Fetcher) Close() { f.client.CloseIdleConnections() }

// Fetch returns all documents for a round that begins now, in the order of the configuration. It takes no longer than
// their longest timeout.
func (f *Fetcher) Fetch(ctx context.Context, now time.Time) []Response {
	responses := make([]Response, len(f.targets))
	var all sync.WaitGroup
	for i := range f.targets {
		t := &f.targets[i]
		all.Go(func() {
			if wait := t.next.Sub(now); wait <= 0 || wait > max(t.Every, maxPause) { // or the clock was set back
				f.refresh(ctx, t, now)
			}
			responses[i] = t.last
		})
	}
	all.Wait()
	return responses
}

// Contents returns what feeds are evaluated on.
func Contents(responses []Response) []feeds.Content {
	contents := make([]feeds.Content, len(responses))
	for i := range responses {
		contents[i] = responses[i].Content
	}
	return contents
}

// refresh fetches a document, and decides when that is done next.
func (f *Fetcher) refresh(ctx context.Context, t *target, now time.Time) {
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	began := time.Now()
	status, header, body, err := f.get(t.request.WithContext(ctx))
	excerpt := f.secrets.Replace(string(body[:min(len(body), maxHeaderBytes)])) // before the cut, which may halve one
	r := Response{Status: status, Bytes: len(body), Took: time.Since(began),
		Excerpt: strings.Clone(excerpt[:min(len(excerpt), excerptBytes)])}
	t.failures++
	pause := min(t.Every, backoff.Delay(t.failures+1, 0))
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		r.Err = fmt.Errorf("no answer within %v", t.Timeout)
	case err != nil:
		r.Err = errors.New(f.secrets.Replace(err.Error()))
	case status == http.StatusTooManyRequests, status >= 500 && header.Get("Retry-After") != "":
		pause = retryAfter(header.Get("Retry-After"), now, backoff.Delay(t.failures+1, 0))
		r.Err = fmt.Errorf("HTTP %d %s; the next request waits for %v", status, http.StatusText(status), pause)
	case status != http.StatusOK:
		r.Err = fmt.Errorf("HTTP %d %s", status, http.StatusText(status))
	default:
		if r.Content = t.read(ctx, body); r.Err == nil {
			pause, t.failures = t.Every, 0
		}
	}
	t.last, t.next = r, now.Add(pause)
}

// read returns when ctx ends, although a parser cannot be stopped. The next answer then waits for that parser.
func (t *target) read(ctx context.Context, body []byte) feeds.Content {
	content := make(chan feeds.Content, 1)
	select {
	case t.parsing <- struct{}{}:
		go func() { content <- t.Read(ctx, body); <-t.parsing }()
	case <-ctx.Done():
	}
	select {
	case c := <-content:
		return c
	case <-ctx.Done():
		return feeds.Content{Err: fmt.Errorf("the answer could not be fetched and parsed within %v", t.Timeout)}
	}
}

func (f *Fetcher) get(request *http.Request) (status int, header http.Header, body []byte, err error) {
	r, err := f.client.Do(request)
	if err != nil {
		return 0, nil, nil, errors.Unwrap(err) // a url.Error, which quotes the URL
	}
	defer r.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1)); len(body) > maxBodyBytes {
		err = fmt.Errorf("the answer is larger than %d MiB: ask the source for less", maxBodyBytes>>20)
	}
	return r.StatusCode, r.Header, body, err
}

// retryAfter reads seconds or a date, as RFC 9110 has them in 10.2.3.
func retryAfter(text string, now time.Time, otherwise time.Duration) time.Duration {
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxPause)
	}
	if date, err := http.ParseTime(text); err == nil && date.After(now) {
		return min(date.Sub(now), maxPause)
	}
	return otherwise
}
