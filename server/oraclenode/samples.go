package oraclenode

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
)

// A sampleStore keeps the reported values that the time-weighted averages need. It is safe for concurrent use.
type sampleStore struct {
	period uint64        // in milliseconds
	slack  uint64        // the longest time between two settled rounds, if only Byzantine leaders spoil any
	wake   chan struct{} // says that there is something to load

	mu      sync.Mutex
	inputs  map[string]*input
	started uint64 // a round before this operator's start
	settled uint64 // the last round in which it took part; 0: none
}

// An input is a feed of which there is an average.
type input struct {
	window  uint64         // the longest, in milliseconds
	samples []feeds.Sample // ascending: those in the window, and the last one before it
	missing uint64         // the round from which reports may be missing, until a load begins; 0: none
	// expected is the round of a proposal with this feed whose report has not arrived; 0: none.
	expected uint64
	// The samples are used only when loads have covered all outages. The time before the input was added is the first.
	outages, covered int
}

func newSampleStore(c *feeds.Config, now uint64) *sampleStore {
	s := &sampleStore{period: uint64(c.Period.Milliseconds()), wake: make(chan struct{}, 1)}
	s.started, s.slack = now-s.period, uint64(c.Network.Faults()+1)*s.period
	s.track(c, now)
	return s
}

// track keeps the inputs of a configuration from now on.
func (s *sampleStore) track(c *feeds.Config, now uint64) {
	windows := map[string]uint64{}
	for i := range c.Feeds {
		if x := c.Feeds[i].Computation; x != nil && x.Window > 0 {
			name := c.Feeds[x.Inputs[0]].Name
			windows[name] = max(windows[name], uint64(x.Window.Milliseconds()))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	inputs := map[string]*input{}
	for name, window := range windows {
		in := s.inputs[name]
		if in == nil || in.window < window {
			in = &input{outages: 1, missing: now - min(now-1, window)}
		}
		in.window, inputs[name] = window, in
	}
	s.inputs = inputs
	s.request()
}

func (s *sampleStore) request() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// settle notes a round in which this operator took part. Those that it skipped may have had reports.
func (s *sampleStore) settle(round uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if round > s.settled+s.period {
		for _, in := range s.inputs {
			if in.missing = cmp.Or(in.missing, s.settled, s.started); round > s.settled+s.slack {
				in.outages++
			}
		}
		s.request()
	}
	s.settled = round
}

// expect notes the values that were proposed in a round. A Byzantine leader can send its report to some operators only,
// and the protocol fetches a missed one only while it is the latest.
func (s *sampleStore) expect(round uint64, proposed []oracle.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range proposed {
		if in := s.inputs[e.Feed]; in != nil {
			s.chase(in, round)
			in.expected = round
		}
	}
}

// chaseAfter has the reports of a round loaded that are still expected. It is for the time before the next round, so
// that a leader cannot make this operator miss that one.
func (s *sampleStore) chaseAfter(round uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, in := range s.inputs {
		s.chase(in, round+1)
	}
}

// chase has a report loaded that is still expected when a later round begins. Until then, there is no average.
func (s *sampleStore) chase(in *input, round uint64) {
	if in.expected != 0 && in.expected < round {
		in.missing, in.expected = cmp.Or(in.missing, in.expected), 0
		in.outages++
		s.request()
	}
}

// add keeps the entries of a verified report that belong to inputs.
func (s *sampleStore) add(round uint64, entries ...oracle.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if in := s.inputs[e.Feed]; in != nil {
			in.add(feeds.Sample{Round: round, Entry: e})
		}
	}
}

func (in *input) add(sample feeds.Sample) {
	i, found := slices.BinarySearchFunc(in.samples, sample.Round, func(s feeds.Sample, round uint64) int {
		return cmp.Compare(s.Round, round)
	})
	if sample.Round == in.expected {
		in.expected = 0
	}
	if found {
		return
	}
	in.samples = slices.Insert(in.samples, i, sample)
	for newest := in.samples[len(in.samples)-1].Round; len(in.samples) > 1 && in.samples[1].Round+in.window < newest; {
		in.samples = in.samples[1:]
	}
}

// past returns the samples of a feed for a round, unless this operator has yet to catch up after an outage.
func (s *sampleStore) past(feed string, round uint64) ([]feeds.Sample, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.inputs[feed]
	if in == nil {
		return nil, false
	}
	if s.chase(in, round); in.covered == in.outages && round <= s.settled+s.slack {
		return slices.Clone(in.samples), true
	}
	return nil, false
}

// fill calls read for each input that may lack reports. It is to add those since a round, and the last one before.
func (s *sampleStore) fill(read func(feed string, since uint64)) {
	s.mu.Lock()
	inputs := maps.Clone(s.inputs)
	s.mu.Unlock()
	for feed, in := range inputs {
		s.mu.Lock()
		since, outages := in.missing, in.outages
		in.missing = 0
		s.mu.Unlock()
		if since == 0 {
			continue
		}
		read(feed, since)
		s.mu.Lock()
		in.covered = outages
		s.mu.Unlock()
	}
}

// backfillTimeout bounds the wait for one page of another operator's history.
const backfillTimeout = 5 * time.Second

// backfill loads the samples that are missing, until ctx ends. This operator's history lacks the reports from when it
// was down, and an average without them would be wrong, so it also asks the others.
func (o *operator) backfill(ctx context.Context) {
	log := newRateLimitedLog(o.Log)
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.samples.wake:
		}
		o.samples.fill(func(feed string, since uint64) {
			if err := o.loadOwn(feed, since); err != nil {
				log.warn("own", "could not load the earlier reports for an average", "feed", feed, "error", err)
			}
			// Without any report of the feed, the others' refusals are expected.
			if err := o.loadOthers(ctx, feed, since); err != nil && ctx.Err() == nil && o.reports.all()[feed] != nil {
				log.warn("others", "could not ask the other operators for reports; an average may lack some",
					"feed", feed, "error", client.Plain(err.Error()))
			}
		})
	}
}

// roundsSince bounds the reports since a round, with the last one before it.
func (o *operator) roundsSince(since uint64) int {
	return int(max(0, time.Since(oracle.Time(since)))/o.Config.Period) + 2
}

func (o *operator) loadOwn(feed string, since uint64) error {
	var found []feeds.Sample // the newest first
	for before := uint64(1) << 63; before > since; {
		reports, err := o.history.before(before, feed, min(client.MaxPage, o.roundsSince(since)))
		if err != nil {
			return err
		} else if len(reports) == 0 {
			break
		}
		for _, r := range reports {
			i, _ := r.Find(feed)
			found, before = append(found, feeds.Sample{Round: r.Round, Entry: r.Entries[i]}), r.Round
		}
	}
	for _, s := range slices.Backward(found) {
		o.samples.add(s.Round, s.Entry)
	}
	return nil
}

func (o *operator) loadOthers(ctx context.Context, feed string, since uint64) error {
	others := *o.config()
	others.Addresses = maps.Clone(others.Addresses)
	delete(others.Addresses, others.Network.Operator(int(o.self)).Name) // Its answer would hide that the others fail.
	reader, err := client.New(&others, backfillTimeout)
	if err != nil {
		return err
	}
	documents, err := reader.HistorySince(ctx, feed, since, o.roundsSince(since))
	for _, d := range slices.Backward(documents) {
		o.samples.add(d.Round, d.Values[0].Entry)
	}
	return err
}
