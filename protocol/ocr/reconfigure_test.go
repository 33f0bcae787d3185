package ocr

import (
	"bytes"
	"testing"
	"time"

	"althing/oracle"
	"althing/process"
)

func configure(o *Operator, names ...string) {
	var feeds []oracle.Feed
	for _, name := range names {
		feeds = append(feeds, oracle.Feed{Name: name, Heartbeat: time.Hour})
	}
	request := process.Request{Cmd: Reconfigure(feeds)}
	o.Step(process.Input{Kind: process.Submit, Reqs: []process.Request{request}}, new(process.Output))
}

func TestReconfigureKeepsSafety(t *testing.T) {
	isDue := func(o *Operator) bool {
		var out process.Output
		o.submit(process.Request{Cmd: Observe(3000, []Reading{{Feed: "x", Value: oracle.Value{Units: 100}}})}, &out)
		return out.Effects[0].Msg.(*Observation).Readings[0].Due
	}
	o := started(0, report(1000))
	clone := o.Clone()
	before := clone.AppendState(nil)
	if configure(o, "y", "x", "a"); roundOf(o.Latest("x")) != 1000 || o.Latest("a") != nil || isDue(o) {
		t.Error("a feed that stays has lost its report")
	}
	if !bytes.Equal(before, clone.AppendState(nil)) {
		t.Error("a clone has changed")
	}
	receive(o, 2, proposal(2000, 2))
	if configure(o, "x"); !isDue(o) || o.voted != 2000 {
		t.Error("the vote for a withheld report is forgotten")
	}
	if configure(o, "y"); o.Latest("x") != nil {
		t.Error("a removed feed has a report")
	}
	configure(o, "x")
	if receive(o, 2, report(1000)); !isDue(o) {
		t.Error("removing and adding a feed has cleared its endorsement")
	}
	if configure(o, "y", "y"); o.Latest("x") == nil {
		t.Error("a list with a feed twice was accepted")
	}
}

func TestNewFeedGetsHeldReport(t *testing.T) {
	r := report(1000)
	r.Report.Entries = append(r.Report.Entries, oracle.Entry{Feed: "y", Value: "1"})
	o := started(0, r)
	if configure(o, "x", "y"); o.Latest("y") != r.Report || len(o.News().Reports) != 1 {
		t.Errorf("latest %v, news %v", o.Latest("y"), o.News())
	}
}
