package oraclenode

import (
	"context"
	"fmt"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/process"
	"althing/protocol/ocr"
	"althing/server/oraclenode/fetch"
)

// observe begins a round at each multiple of the period, until ctx ends. It skips rounds for which it is late.
func (o *operator) observe(ctx context.Context, updates <-chan Update) {
	log := newRateLimitedLog(o.Log)
	period := uint64(o.Config.Period.Milliseconds())
	for began, round := time.Now(), uint64(0); ; {
		next := (uint64(time.Now().UnixMilli())/period + 1) * period
		if next == round { // the timer was a little faster than the clock
			next += period
		}
		round = next
		if !o.await(ctx, round, updates) {
			return
		}
		if time.Since(oracle.Time(round)).Abs() >= o.Config.Period { // values of now are not those of the round
			continue
		}
		responses := o.Fetcher.Fetch(ctx, oracle.Time(round))
		if ctx.Err() != nil {
			return
		}
		readings := o.evaluate(round, responses, log)
		_, err := o.node.Leaderless(storeID).Do(ctx, process.Command, ocr.Observe(round, readings))
		if err != nil && ctx.Err() == nil {
			log.warn("submit", "could not begin a round", "round", round, "error", err)
		}
		if why := o.trouble(); why != "" && time.Since(began) > o.patience() {
			log.warn("trouble", "this operator does not take part in rounds", "why", why)
		}
	}
}

// await applies updates until a round begins. It returns false if ctx ends first.
func (o *operator) await(ctx context.Context, round uint64, updates <-chan Update) bool {
	for begins := time.After(time.Until(oracle.Time(round))); ; {
		select {
		case <-ctx.Done():
			return false
		case u := <-updates:
			o.apply(ctx, u)
		case <-begins:
			return true
		}
	}
}

// evaluate returns the values of all feeds, and logs the sources that are of no use.
func (o *operator) evaluate(round uint64, responses []fetch.Response, log *rateLimitedLog) []ocr.Reading {
	c, contents := o.config(), fetch.Contents(responses)
	results := make([]feeds.Result, len(c.Feeds))
	for i := range c.Feeds {
		results[i] = c.Feeds[i].Evaluate(contents)
	}
	c.Compute(results, round, func(feed string) ([]feeds.Sample, bool) { return o.samples.past(feed, round) })
	o.failing.Store(new(failures(c, results, responses)))
	readings := make([]ocr.Reading, 0, len(c.Feeds))
	for i, r := range results {
		f := &c.Feeds[i]
		for j, a := range r.Answers {
			switch s := &f.Sources[j]; {
			case a.Err != nil:
				o.metrics.sources.WithLabelValues(s.Name, "failed").Inc()
				from := &responses[s.Document]
				log.warn(fmt.Sprint("failed", s.Document, from.Status, from.Err == nil), "a source gave no value",
					"source", s.Name, "feed", f.Name, "why", a.Err)
			case a.Rejected != "":
				o.metrics.sources.WithLabelValues(s.Name, "rejected").Inc()
				log.warn(fmt.Sprint("rejected", s.Document), "a source deviates", "source", s.Name, "feed", f.Name,
					"value", a.Value.String(), "why", a.Rejected)
			}
		}
		if o.reports.observed(f.Name, r.Err == nil); r.Err != nil {
			log.warn("feed", "this operator has no value for a feed; althing oracle test shows all answers",
				"feed", f.Name, "why", r.Err)
			continue
		}
		readings = append(readings, ocr.Reading{Feed: f.Name, Value: r.Value})
	}
	o.metrics.blind.Set(float64(len(c.Feeds) - len(readings)))
	return readings
}
