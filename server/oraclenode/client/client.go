// Package client reads an oracle network without trusting any operator: it asks all, verifies each answer, and takes
// the newest. Store copies feeds into a cluster with the etcd API.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"althing/oracle"
	"althing/oracle/feeds"
)

// MaxAnswerBytes bounds an answer: the most feeds, each in a report of its own by the most operators, take 20 MB.
const MaxAnswerBytes = 32 << 20

// maxAnswerItems bounds the commas in an answer, of which that largest one has 350,000. Empty items would otherwise
// take a hundred times their bytes in memory.
const maxAnswerItems = 400_000

// A Client asks the operators of one network.
type Client struct {
	config  *feeds.Config
	network *oracle.Network
	urls    map[string]string // by operator
	http    http.Client
	cache   attestedCache
}

// New returns a client for the operators that have an API in the configuration. It waits so long for each answer.
func New(c *feeds.Config, timeout time.Duration) (*Client, error) {
	client := &Client{config: c, network: c.Network, urls: map[string]string{}, http: http.Client{Timeout: timeout,
		// A lying operator must not send the reader to other addresses.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	for name, a := range c.Addresses {
		if a.API != "" {
			client.urls[name] = a.API
		}
	}
	if len(client.urls) == 0 {
		return nil, errors.New("no operator has an api in the configuration: add \"api: http://HOST:PORT\" to each")
	}
	return client, nil
}

// An Answer is that of one operator.
type Answer[T any] struct {
	Operator string
	Value    T
	Arrived  time.Time
	Err      error
}

// Ask returns the answers of all operators at a path, in the order of their names.
func Ask[T any](ctx context.Context, c *Client, path string) []Answer[T] {
	arriving, all := ask(ctx, c, path, func(T) error { return nil }), make([]Answer[T], len(c.urls))
	for i := range all {
		all[i] = <-arriving
	}
	slices.SortFunc(all, func(a, b Answer[T]) int { return cmp.Compare(a.Operator, b.Operator) })
	return all
}

// ask returns a channel that gets one answer for each operator. Each is checked by itself, so none delays another.
func ask[T any](ctx context.Context, c *Client, path string, check func(T) error) <-chan Answer[T] {
	answers := make(chan Answer[T], len(c.urls))
	for name, base := range c.urls {
		go func() {
			a := Answer[T]{Operator: name}
			if a.Err = c.get(ctx, base+path, &a.Value); a.Err == nil {
				a.Err = check(a.Value)
			}
			a.Arrived = time.Now()
			answers <- a
		}()
	}
	return answers
}

func (c *Client) get(ctx context.Context, address string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	r, err := c.http.Do(request)
	if err != nil {
		return errors.Unwrap(err) // a url.Error, which repeats the whole URL
	}
	defer r.Body.Close()
	body, err := io.ReadAll(io.LimitReader(r.Body, MaxAnswerBytes))
	if err != nil {
		return err
	} else if len(body) == MaxAnswerBytes || bytes.Count(body, []byte(",")) > maxAnswerItems {
		return errors.New("the answer is too large")
	}
	if r.StatusCode != http.StatusOK {
		var p Problem
		if json.Unmarshal(body, &p) != nil || p.Error == "" {
			return fmt.Errorf("HTTP %d %s", r.StatusCode, http.StatusText(r.StatusCode))
		}
		return problem{r.StatusCode, Plain(p.Error)}
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("the answer is not that of an oracle operator: %w", err)
	}
	return nil
}

// A problem is an operator's explanation of an HTTP status.
type problem struct {
	status int
	text   string
}

// errNotFound matches a problem with the status 404.
var errNotFound = errors.New("not found")

func (p problem) Error() string { return p.text }
func (p problem) Is(target error) bool {
	return target == errNotFound && p.status == http.StatusNotFound
}

// Plain returns an operator's unsigned text so that it can be printed: short, and without control characters.
func Plain(text string) string {
	return strings.Join(strings.FieldsFunc(fmt.Sprintf("%.400s", text), unicode.IsControl), " ")
}

// verified returns the documents of all operators whose answers are genuine. It does not wait for the last f, who may
// never answer, once f+1 have. It fails only if no answer is of use.
func (c *Client) verified(ctx context.Context, path string) (all []*oracle.Document, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	arriving := ask(ctx, c, path, func(answer []*oracle.Document) error { return c.verify(ctx, answer) })
	good, enough := 0, max(len(c.urls)-c.network.Faults(), c.network.Faults()+1)
	failed := map[string][]string{} // operators by their error
	for i := 0; i < len(c.urls) && good < enough; i++ {
		a := <-arriving
		if err := a.Err; err != nil {
			failed[err.Error()] = append(failed[err.Error()], a.Operator)
			continue
		}
		good, all = good+1, append(all, a.Value...)
	}
	if good > 0 {
		slices.SortStableFunc(all, func(a, b *oracle.Document) int { return cmp.Compare(b.Round, a.Round) })
		return all, nil
	}
	text := "no operator gave a report"
	for _, why := range slices.Sorted(maps.Keys(failed)) {
		slices.Sort(failed[why])
		text += fmt.Sprintf("\n  %s: %s", strings.Join(failed[why], ", "), why)
	}
	return nil, errors.New(text)
}

// verify also requires descending rounds, so that a liar cannot have one report verified again and again.
func (c *Client) verify(ctx context.Context, documents []*oracle.Document) error {
	for i, d := range documents {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if d == nil || i >= oracle.MaxFeeds || i > 0 && d.Round >= documents[i-1].Round {
			return errors.New("the answer is not a list of reports, the newest first")
		}
		if err := c.network.Verify(d); err != nil {
			return fmt.Errorf("its report is not valid: %w", err)
		}
	}
	return nil
}

// Latest returns a document with the newest value of each of the feeds, or of all. A feed without a report is left out.
func (c *Client) Latest(ctx context.Context, feeds ...string) (map[string]*oracle.Document, error) {
	documents, err := c.verified(ctx, "/v1/feeds?"+url.Values{"feed": feeds}.Encode())
	latest := map[string]*oracle.Document{}
	for _, d := range documents {
		for feed, single := range d.Split() {
			if latest[feed] == nil && (len(feeds) == 0 || slices.Contains(feeds, feed)) {
				latest[feed] = single
			}
		}
	}
	return latest, err
}

// History returns up to so many reports of a feed, the newest first. One operator fills the gaps of another.
func (c *Client) History(ctx context.Context, feed string, most int) ([]*oracle.Document, error) {
	return c.HistorySince(ctx, feed, 0, most)
}

// HistorySince is History that stops after the page that reaches back to a round.
func (c *Client) HistorySince(ctx context.Context, feed string, round uint64,
	most int) (all []*oracle.Document, err error) {
	for before := uint64(math.MaxUint64); len(all) < most && before > round; {
		limit := min(MaxPage, most-len(all))
		page, err := c.verified(ctx,
			fmt.Sprintf("/v1/history/%s?before=%d&limit=%d", url.PathEscape(feed), before, limit))
		if err != nil {
			return nil, err
		}
		full := len(all) + limit
		for _, d := range page {
			if single := d.Split()[feed]; single != nil && d.Round < before && len(all) < full {
				all, before = append(all, single), d.Round
			}
		}
		if len(all) < full {
			break
		}
	}
	return all, nil
}
