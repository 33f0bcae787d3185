package fetch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"althing/oracle/feeds"
)

const (
	// A beacon publishes a round a little after it is due. The wait between requests for it doubles from firstPoll.
	firstPoll     = 100 * time.Millisecond
	maxRoundBytes = 16 << 10
)

// readBeacon gets the round of a beacon that is due, and verifies it.
func (x *exchange) readBeacon(ctx context.Context) feeds.Content {
	t := x.target
	due := t.Drand.Due(x.round)
	if due == 0 {
		return feeds.Content{Err: errors.New("the beacon's first round is not due yet: check its genesis_time")}
	} else if t.last.Err == nil && t.Drand.Due(t.last.Receipt.Asked) == due {
		return t.last.Content
	}
	request, route := t.request.Clone(ctx), "public"
	if strings.Contains(request.URL.Path, "/v2/") {
		route = "rounds"
	}
	request.URL = request.URL.JoinPath(route, strconv.FormatUint(due, 10))
	request.URL.Path = "/" + strings.TrimPrefix(request.URL.Path, "/")
	err := x.poll(request)
	if err == nil && len(x.body) > maxRoundBytes {
		err = fmt.Errorf("the answer has %d bytes, too many for a round", len(x.body))
	}
	if err != nil {
		return feeds.Content{Err: fmt.Errorf("drand round %d: %w", due, err)}
	}
	return t.Drand.Read(x.body, due)
}

// poll repeats a request while the answer is that the round does not exist yet.
func (x *exchange) poll(request *http.Request) error {
	ctx := request.Context()
	err := x.do(request)
	for wait := firstPoll; x.status == http.StatusNotFound || x.status == http.StatusTooEarly; wait *= 2 {
		missing := err
		select {
		case <-ctx.Done():
		case <-time.After(wait):
			err = x.do(request)
		}
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("%w until the timeout; check the url, or give a late beacon a lag", missing)
		}
	}
	return err
}
