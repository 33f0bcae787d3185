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
	"net"
	"net/http"
	"net/url"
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
	hosts    map[string]*host // by hostKey
}

type target struct {
	feeds.Document
	request  *http.Request
	host     *host
	blocks   *blockFinder // with EVM; shared by the documents with the same endpoint and rule
	block    header       // with EVM, the one that last was read at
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
	f := &Fetcher{allow: c.Allow, hosts: map[string]*host{}}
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
	finders := map[string]*blockFinder{}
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
		t := target{Document: d, request: r, host: f.host(r.URL), parsing: make(chan struct{}, 1)}
		if d.EVM != nil {
			key := fmt.Sprintf("%q %q %v", d.URL, d.Headers, d.EVM.BlockRule)
			if finders[key] == nil {
				finders[key] = newBlockFinder(d.EVM.BlockRule)
			}
			t.blocks = finders[key]
		}
		f.targets = append(f.targets, t)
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
	exchanges := make([]exchange, len(f.targets))
	var all sync.WaitGroup
	for i := range f.targets {
		t := &f.targets[i]
		all.Go(func() {
			if wait := t.next.Sub(now); wait <= 0 || wait > max(t.Every, maxPause) { // or the clock was set back
				exchanges[i] = exchange{fetcher: f, target: t, round: now}
				exchanges[i].refresh(ctx)
			}
			responses[i] = t.last
			responses[i].Round = now
		})
	}
	all.Wait()
	settle(exchanges, now)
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
func (x *exchange) refresh(ctx context.Context) {
	t, secrets := x.target, x.fetcher.secrets
	if err := t.host.paused(x.round); err != nil {
		t.last = Response{Content: feeds.Content{Err: err}, Status: t.host.status}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	began := time.Now()
	content := x.content(ctx)
	excerpt := secrets.Replace(string(x.body[:min(len(x.body), maxHeaderBytes)])) // before the cut, which may halve one
	r := Response{Content: content, Status: x.status, Bytes: len(x.body), Took: time.Since(began),
		Excerpt: strings.Clone(excerpt[:min(len(excerpt), excerptBytes)])}
	r.Receipt = feeds.Receipt{Asked: x.round, Took: r.Took, Age: x.header.Get("Age"),
		LastModified: x.header.Get("Last-Modified")}
	r.Redact = secrets.Replace
	t.failures++
	pause := min(t.Every, backoff.Delay(t.failures+1, 0))
	switch after := x.header.Get("Retry-After"); {
	case r.Err == nil:
		pause, t.failures = t.Every, 0
	case errors.Is(r.Err, context.DeadlineExceeded):
		r.Err = fmt.Errorf("no answer within %v", t.Timeout)
	case x.limited():
		pause = 0 // the host's pause applies
		r.Err = fmt.Errorf("%w; the next request to the host waits for %v", r.Err, x.hostPause())
	case x.status >= 500 && after != "":
		pause = retryAfter(after, x.round, backoff.Delay(t.failures+1, 0))
		r.Err = fmt.Errorf("%w; the next request waits for %v", r.Err, pause)
	}
	if r.Err != nil {
		r.Err = errors.New(secrets.Replace(r.Err.Error()))
	}
	t.last, t.next = r, x.round.Add(pause)
}

func (x *exchange) content(ctx context.Context) feeds.Content {
	switch t := x.target; {
	case t.EVM != nil:
		return x.readChain(ctx)
	case t.Drand != nil:
		return x.readBeacon(ctx)
	}
	if err := x.do(x.target.request.WithContext(ctx)); err != nil {
		return feeds.Content{Err: err}
	}
	body := x.body
	return x.target.parse(ctx, func() feeds.Content { return x.target.Read(ctx, body) })
}

// parse returns when ctx ends, although a parser cannot be stopped. The next answer then waits for that parser.
func (t *target) parse(ctx context.Context, read func() feeds.Content) feeds.Content {
	content := make(chan feeds.Content, 1)
	select {
	case t.parsing <- struct{}{}:
		go func() { content <- read(); <-t.parsing }()
	case <-ctx.Done():
	}
	select {
	case c := <-content:
		return c
	case <-ctx.Done():
		return feeds.Content{Err: fmt.Errorf("the answer could not be fetched and parsed within %v", t.Timeout)}
	}
}
