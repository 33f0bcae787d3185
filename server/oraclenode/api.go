package oraclenode

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"althing/internal/nearest"
	"althing/oracle"
	"althing/server/oraclenode/client"
)

// A refusal is an error with an HTTP status.
type refusal struct {
	status int
	error
}

func refuse(status int, format string, args ...any) error {
	return refusal{status, fmt.Errorf(format, args...)}
}

// A handler returns what is sent as JSON.
type handler func(*http.Request) (any, error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-cache")
	answer, err := h(r)
	if err != nil {
		why := refusal{status: http.StatusInternalServerError}
		errors.As(err, &why)
		w.WriteHeader(why.status)
		answer = client.Problem{Error: err.Error()}
	}
	json.NewEncoder(w).Encode(answer) // an error says that the reader is gone
}

// maxQueued bounds the requests that wait in one queue.
const maxQueued = 64

// newQueue returns a wrapper whose handlers run one at a time: the API is open to anybody, and the rounds need the
// processors too.
func newQueue() func(handler) handler {
	places := make(chan struct{}, maxQueued)
	var turn sync.Mutex
	return func(h handler) handler {
		return func(r *http.Request) (any, error) {
			select {
			case places <- struct{}{}:
				defer func() { <-places }()
			default:
				return nil, refuse(http.StatusTooManyRequests,
					"too many requests wait: try again, or ask another operator")
			}
			turn.Lock()
			defer turn.Unlock()
			return h(r)
		}
	}
}

func (o *operator) routes() http.Handler {
	mux, memory, disk := http.NewServeMux(), newQueue(), newQueue()
	for path, h := range map[string]handler{
		"/v1/feeds":             memory(o.getFeeds),
		"/v1/feeds/{feed...}":   memory(o.getFeed),
		"/v1/history/{feed...}": disk(o.getHistory),
		"/v1/reports/latest":    memory(o.getLatestReport),
		"/v1/reports/{round}":   disk(o.getReport),
		"/v1/rotations":         memory(o.getRotations),
		"/v1/deviations":        memory(func(*http.Request) (any, error) { return o.tracker.list(), nil }),
		"/v1/status":            func(*http.Request) (any, error) { return o.status(), nil },
		"/health":               o.getHealth,
		"/":                     getUnknown,
	} {
		mux.Handle("GET "+path, h)
	}
	mux.Handle("GET /v1/evm/{chain}/{address}/{round}", handler((&attester{operator: o, queue: newQueue()}).get))
	mux.Handle("GET /metrics", promhttp.HandlerFor(o.metrics.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	return mux
}

func getUnknown(*http.Request) (any, error) {
	return nil, refuse(http.StatusNotFound, "an oracle operator serves /v1/feeds, /v1/feeds/FEED, /v1/history/FEED, "+
		"/v1/reports/latest, /v1/reports/ROUND, /v1/evm/CHAIN_ID/CONTRACT_ADDRESS/ROUND, /v1/rotations, "+
		"/v1/deviations, /v1/status, /health and /metrics")
}

func (o *operator) getHealth(*http.Request) (any, error) {
	if why := o.trouble(); why != "" {
		return nil, refuse(http.StatusServiceUnavailable, "%s", why)
	}
	return map[string]bool{"healthy": true}, nil
}

// getFeeds returns the latest values of the feeds in the query, or of all, with one document for each report.
func (o *operator) getFeeds(r *http.Request) (any, error) {
	latest := o.reports.all()
	if names := r.URL.Query()["feed"]; len(names) > 0 {
		asked := map[string]*oracle.Report{}
		for _, name := range names {
			asked[name] = latest[name]
		}
		latest = asked
	}
	documents := []*oracle.Document{}
	for _, report := range newestFirst(slices.Collect(maps.Values(latest))) {
		current := func(feed string) bool { return latest[feed] == report }
		documents = append(documents, o.network.Document(report).Only(current))
	}
	return documents, nil
}

// latest returns the latest report with a feed, or says why there is none.
func (o *operator) latest(feed string) (*oracle.Report, error) {
	all := o.reports.all()
	report, known := all[feed]
	switch {
	case report != nil:
		return report, nil
	case len(feed) > oracle.MaxName:
		return nil, refuse(http.StatusNotFound, "the name of a feed has at most %d bytes", oracle.MaxName)
	case !known:
		return nil, refuse(http.StatusNotFound, "there is no feed %q%s", feed,
			nearest.Question(feed, slices.Sorted(maps.Keys(all))))
	}
	why := o.trouble()
	if why == "" {
		why = fmt.Sprintf("%d operators must have a value for it, with the same unit and decimals; althing oracle "+
			"test shows what the sources answer", 2*o.network.Faults()+1)
	}
	return nil, refuse(http.StatusServiceUnavailable, "%s has no report yet: %s", feed, why)
}

func (o *operator) single(r *oracle.Report, feed string) *oracle.Document {
	return o.network.Document(r).Only(func(f string) bool { return f == feed })
}

func (o *operator) getFeed(r *http.Request) (any, error) {
	feed := r.PathValue("feed")
	report, err := o.latest(feed)
	if err != nil {
		return nil, err
	}
	return o.single(report, feed), nil
}

// number reads a positive number from the query.
func number(r *http.Request, name string, most uint64) (uint64, error) {
	if !r.URL.Query().Has(name) {
		return most, nil
	}
	n, err := strconv.ParseUint(r.URL.Query().Get(name), 10, 64)
	if err != nil || n == 0 || n > most {
		return 0, refuse(http.StatusBadRequest, "%s: expected a number from 1 to %d", name, most)
	}
	return n, nil
}

func (o *operator) getHistory(r *http.Request) (any, error) {
	feed := r.PathValue("feed")
	_, noFeed := o.latest(feed)
	before, badRound := number(r, "before", math.MaxUint64)
	limit, badLimit := number(r, "limit", client.MaxPage)
	if err := errors.Join(noFeed, badRound, badLimit); err != nil {
		return nil, err
	}
	reports, err := o.history.before(before, feed, int(limit))
	documents := make([]*oracle.Document, len(reports))
	for i, report := range reports {
		documents[i] = o.single(report, feed)
	}
	return documents, err
}

func (o *operator) getLatestReport(*http.Request) (any, error) {
	reports := newestFirst(slices.Collect(maps.Values(o.reports.all())))
	if len(reports) == 0 {
		return nil, refuse(http.StatusServiceUnavailable, "there is no report yet; see /v1/status")
	}
	return o.network.Document(reports[0]), nil
}

func (o *operator) getReport(r *http.Request) (any, error) {
	round, err := strconv.ParseUint(r.PathValue("round"), 10, 63)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "expected latest, or the number of a round")
	}
	report, err := o.report(round)
	if err != nil {
		return nil, err
	}
	return o.network.Document(report), nil
}
