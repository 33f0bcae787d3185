package workload

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// The reads whose outcome the deadline of a Riak object has decided.
const (
	VisibleBeforeDeadline = "value read before its deadline"
	HiddenAfterDeadline   = "value hidden after its deadline"
)

// correctedClock matches the metrics of a member that uses another time than its system clock.
var correctedClock = regexp.MustCompile(`(?m)^althing_clock_correction_seconds -?[1-9]`)

// A skewBound bounds how far the time of any member is from the true time, until the next clock jumps.
type skewBound struct {
	cluster *rig.Cluster
	jumps   int // that had been injected at since
	since   time.Time
	initial time.Duration
}

func clockJumps(c *rig.Cluster) int {
	_, reached := c.Outcome()
	return reached["fault: clock jump"]
}

// renew measures the clocks, and reports whether all members use theirs. After a jump, a member may go on using the
// wrong time that it had agreed on.
func (b *skewBound) renew(ctx context.Context) bool {
	const largest, surveyTime = 4 * time.Second, 3 * time.Second
	c := b.cluster
	next := skewBound{cluster: c, jumps: clockJumps(c), since: time.Now()}
	for _, m := range c.Machines() {
		next.initial = max(next.initial, time.Until(m.Clock.Date()).Abs())
	}
	if next.initial > largest {
		return false
	}
	if next.jumps != b.jumps {
		rig.Sleep(ctx, surveyTime) // A survey in progress may have seen the wrong clocks.
		ctx, cancel := context.WithTimeout(ctx, c.RequestTimeout())
		defer cancel()
		if slices.ContainsFunc(c.Machines(), func(m *rig.Machine) bool {
			page, err := c.Get(ctx, m.MetricsURL()+"/metrics")
			return err != nil || correctedClock.Match(page)
		}) {
			return false
		}
	}
	*b = next
	return true
}

// now returns the bound for the time since it was renewed. ok is false if there is none.
func (b *skewBound) now() (skew time.Duration, ok bool) {
	drift := time.Duration(b.cluster.MaxDrift * float64(time.Since(b.since)))
	return b.initial + drift + time.Millisecond, clockJumps(b.cluster) == b.jumps // Deadlines are in milliseconds.
}

// expireObjects lets one Riak object after the other expire.
func (o *Objects) expireObjects(ctx context.Context) {
	bound := skewBound{cluster: o.cluster}
	for n, r := 0, o.cluster.Random("expiry"); rig.Sleep(ctx, r.Around(time.Second)); n++ {
		if bound.renew(ctx) {
			o.expireOne(ctx, fmt.Sprint("/buckets/expiring/keys/e", n), &bound, r)
		}
	}
}

// expireOne overwrites a lasting value with one that has a TTL. Reads at any member must show that one before its
// deadline, and none after it. Between the two is what the clocks and the duration of the write leave open.
func (o *Objects) expireOne(ctx context.Context, path string, bound *skewBound, r *rng.Source) {
	const value = "expiring"
	send := func(method, body string, header map[string]string, statuses ...int) (riakResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, o.cluster.RequestTimeout())
		defer cancel()
		m := o.cluster.Pick(r)
		got, err := o.riak.expect(ctx, m, riakRequest{method, path + "?" + strictQuorums, body, header}, statuses...)
		fmt.Fprintf(o.history, "%s %s %s %v at %s: %d %q: %v\n", time.Now().UTC().Format("15:04:05.000"), method, path,
			header, m, got.status, got.body, err)
		return got, err
	}
	lasting, err := send(http.MethodPut, "lasting", nil, 204)
	if err != nil {
		return
	}
	seconds := 1 + r.Below(3)
	ttl, sent := time.Duration(seconds)*time.Second, time.Now()
	header := map[string]string{vclockHeader: lasting.header.Get(vclockHeader), "X-Riak-TTL": strconv.Itoa(seconds)}
	if _, err := send(http.MethodPut, value, header, 204); err != nil {
		return
	}
	earliest, latest := sent.Add(ttl), time.Now().Add(ttl)
	for expired := false; !expired && rig.Sleep(ctx, r.Around(500*time.Millisecond)); {
		began := time.Now()
		got, err := send(http.MethodGet, "", nil, 200, 300, 404)
		skew, ok := bound.now()
		if !ok {
			return
		}
		// The clock of the writer's member sets the deadline, and that of the reader's member judges it.
		expired = began.After(latest.Add(2 * skew))
		alive, found := time.Now().Before(earliest.Add(-2*skew)), got.status != http.StatusNotFound
		switch {
		case err != nil: // Faults make requests fail.
		case found && (expired || got.body != value), !found && alive:
			o.cluster.Failf("%s has the TTL %v and was written %v ago, but a read gives %d %q (skew: up to %v)",
				path, ttl, time.Since(sent), got.status, got.body, skew)
		case alive:
			o.cluster.Reach(VisibleBeforeDeadline)
		case expired:
			o.cluster.Reach(HiddenAfterDeadline)
			o.expired = append(o.expired, path)
		}
	}
}

// stillExpired returns an error if an expired object, or the value that it had replaced, is back after all faults.
func (o *Objects) stillExpired(ctx context.Context) error {
	machines := o.cluster.Machines()
	for i, path := range o.expired {
		if err := o.cluster.Retry(ctx, func(ctx context.Context) error {
			request := riakRequest{method: http.MethodGet, path: path + "?" + strictQuorums}
			_, err := o.riak.expect(ctx, machines[i%len(machines)], request, http.StatusNotFound)
			return err
		}); err != nil {
			return fmt.Errorf("an expired object: %w", err)
		}
	}
	return nil
}
