package oraclenode

import (
	"slices"
	"sync"
	"time"

	"althing/oracle"
	"althing/oracle/reputation"
	"althing/process"
	"althing/protocol/ocr"
)

// A scoreboard has this operator's view of each operator's reputation, from the rounds since its start. It is safe for
// concurrent use.
type scoreboard struct {
	network *oracle.Network
	period  uint64 // in milliseconds

	mu      sync.Mutex
	turn    uint64 // of the last settled round, in periods
	records []record
}

// A record is that of one operator.
type record struct {
	score     reputation.Score
	omittedBy []process.ID // the leaders whose proposals have lacked it since one last had it
}

func newScoreboard(n *oracle.Network, period time.Duration) *scoreboard {
	return &scoreboard{network: n, period: uint64(period.Milliseconds()), records: make([]record, n.Size())}
}

// note scores what a step of the protocol found. In a settled round, an operator's worst deviation counts.
func (s *scoreboard) note(news ocr.News) {
	if news.Settled == 0 && len(news.Deviations) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.turn = max(s.turn, news.Settled/s.period)
	worst, omittedBy := make([]reputation.Outcome, len(s.records)), make([]process.ID, len(s.records))
	for i := range news.Deviations {
		switch d := &news.Deviations[i]; {
		case d.By == 0 || int(d.By) > len(s.records):
		case d.Kind == ocr.Absent:
			omittedBy[d.By-1] = d.Leader
		default:
			worst[d.By-1] = max(worst[d.By-1], outcomeOf(d.Kind))
		}
	}
	for i, outcome := range worst {
		r := &s.records[i]
		if news.Settled != 0 {
			outcome = max(outcome, r.attendance(omittedBy[i], s.network.Faults()))
		}
		if outcome != 0 {
			r.score = reputation.DefaultRules().Record(r.score, s.turn, outcome)
		}
	}
}

// attendance returns the outcome of being in a proposal, or of being omitted by a leader. A Byzantine leader can omit
// anybody, so an absence has no outcome until f+1 leaders have shown it.
func (r *record) attendance(omittedBy process.ID, faults int) reputation.Outcome {
	if omittedBy == 0 {
		r.omittedBy = nil
		return reputation.Right
	}
	if !slices.Contains(r.omittedBy, omittedBy) {
		r.omittedBy = append(r.omittedBy, omittedBy)
	}
	if len(r.omittedBy) > faults {
		return reputation.Missed
	}
	return 0
}

func outcomeOf(k ocr.DeviationKind) reputation.Outcome {
	switch {
	case k.Lie(), k == ocr.FarValue, k == ocr.OtherForm:
		return reputation.Wrong
	case k == ocr.NoValue:
		return reputation.Missed
	}
	return reputation.Late // as a leader
}

// points returns the scores by the operators' names.
func (s *scoreboard) points() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	points := map[string]uint64{}
	for i, r := range s.records {
		points[s.network.Operator(i+1).Name] = r.score.Points
	}
	return points
}
