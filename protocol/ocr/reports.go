package ocr

import (
	"cmp"
	"slices"

	"althing/oracle"
	"althing/process"
)

// Latest returns the last report with a feed that this operator has, or nil. Do not change it.
func (o *Operator) Latest(feed string) *oracle.Report {
	if f, ok := o.feed(feed); ok {
		return o.latest[f]
	}
	return nil
}

// onReport keeps a report that a quorum has signed. Step 6
func (o *Operator) onReport(m *Report, out *process.Output) {
	r := m.Report
	if !quorate(o.group, r.Signatures, func(s oracle.Signature) process.ID { return process.ID(s.Operator) }) {
		o.blame(Deviation{Kind: Uncertified, By: m.By, Round: r.Round})
		return
	}
	if o.awaited != nil && o.awaited.Head.Round == r.Round {
		for _, v := range votes(r) {
			o.compare(v)
		}
		o.awaited = nil
	}
	if o.keep(r) {
		o.save(&Report{Report: r}, out)
		o.news.Reports = append(o.news.Reports, r)
	}
}

// keep makes a report the latest of each of its feeds that has no later one, and reports whether there was any.
func (o *Operator) keep(r *oracle.Report) (kept bool) {
	for i := range r.Entries {
		if f, ok := o.feed(r.Entries[i].Feed); ok && roundOf(o.latest[f]) < r.Round {
			o.latest[f], kept = r, true
		}
	}
	return kept
}

func roundOf(r *oracle.Report) uint64 {
	if r == nil {
		return 0
	}
	return r.Round
}

// distinct returns each of the reports once, the oldest first.
func distinct(reports []*oracle.Report) []*oracle.Report {
	all := slices.DeleteFunc(slices.Clone(reports), func(r *oracle.Report) bool { return r == nil })
	slices.SortFunc(all, func(a, b *oracle.Report) int { return cmp.Compare(a.Round, b.Round) })
	return slices.Compact(all)
}

// sendStatus asks one other operator for reports, in each round the next. Step 7
func (o *Operator) sendStatus(round uint64, out *process.Output) {
	others := uint64(len(o.group) - 1)
	if others == 0 {
		return
	}
	m := &Status{By: o.self, Round: round}
	for f, r := range o.latest {
		m.Feeds = append(m.Feeds, Mark{o.options.Feeds[f].Name, roundOf(r)})
	}
	// Now: nobody relies on it. If a crash loses a report, the next Status asks for it again.
	out.SendNow(o.group.Turn(uint64(slices.Index(o.group, o.self))+1+o.turn(round)%others), m)
}

// maxCatchUp bounds the reports that another operator is sent in one round, however often it asks.
const maxCatchUp = 16

// onStatus sends the newest of the reports that the sender lacks. Step 7
func (o *Operator) onStatus(m *Status, out *process.Output) {
	var lacking []*oracle.Report
	for _, has := range m.Feeds {
		if r := o.Latest(has.Feed); has.Round < roundOf(r) && r.Round < m.Round {
			lacking = append(lacking, r)
		}
	}
	if len(lacking) == 0 || slices.Contains(o.helped, m.By) {
		return
	}
	o.helped, lacking = append(o.helped, m.By), distinct(lacking)
	for _, r := range lacking[max(0, len(lacking)-maxCatchUp):] {
		out.Send(m.By, &Report{By: o.self, Report: r})
	}
}

// maxLoggedItems bounds the records, entries and signatures in the log after a checkpoint: 20 MB at most.
const maxLoggedItems = 100_000

// save appends a record to the log, and replaces the log when it has grown long.
func (o *Operator) save(m process.Msg, out *process.Output) {
	out.Save(m)
	if o.loggedItems += items(m); o.loggedItems > maxLoggedItems {
		o.checkpoint(out)
	}
}

func items(m process.Msg) int {
	if m, ok := m.(*Report); ok {
		return len(m.Report.Entries) + len(m.Report.Signatures)
	}
	return 1
}

// checkpoint replaces the log. The reports are records of their own, for together they may be too large for one. If a
// crash loses some, step 7 brings them back.
func (o *Operator) checkpoint(out *process.Output) {
	o.loggedItems = 0
	out.Checkpoint(&Voted{o.voted})
	for _, r := range distinct(o.latest) {
		out.Save(&Report{Report: r})
	}
}

func (o *Operator) recover(m process.Msg) {
	o.loggedItems += items(m)
	switch m := m.(type) {
	case *Voted:
		o.voted = max(o.voted, m.Round)
	case *Report:
		o.keep(m.Report)
	}
}
