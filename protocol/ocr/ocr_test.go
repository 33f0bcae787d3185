package ocr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"althing/explore"
	"althing/explore/group"
	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
)

func TestConformance(t *testing.T) { processtest.Run(t, Manual) }

func TestExplored(t *testing.T) {
	m, err := group.New(Manual, group.Bounds{Replicas: 4, Requests: 4, Beats: 1, Liar: 2})
	if err != nil || !m.Watched() {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), m, explore.Options{})
	if err != nil || r.Broken() != nil || r.Stopped != "" || r.Distinct != 311_460 {
		t.Error(r.String(), r.Broken(), err)
	}
}

func sign[M process.Msg](m M, by process.ID) M { return simsig.Sign(m, by).(M) }

// observations returns one of feed x for each word, for leader 2: a number or a text, with /UNIT, and ! if it is due;
// - is no value.
func observations(round uint64, words string) (all []*Observation) {
	for i, word := range strings.Fields(words) {
		m, r := &Observation{By: process.ID(i + 1), Leader: 2, Round: round}, Reading{Feed: "x"}
		word, r.Due = strings.CutSuffix(word, "!")
		word, r.Unit, _ = strings.Cut(word, "/")
		var ok bool
		if r.Value, ok = oracle.Number(word); !ok {
			r.Value = oracle.Value{Text: word}
		}
		if word != "-" {
			m.Readings = []Reading{r}
		}
		all = append(all, sign(m, m.By))
	}
	return all
}

func proposal(round uint64, by process.ID) *Proposal {
	from := observations(round, "1! 2! 3!")
	return sign(&Proposal{&Vote{By: by, Head: Derive(round, from, 1).Head()}, from}, by)
}

func report(round uint64) *Report {
	r := Derive(round, observations(round, "100! 100! 100!"), 1)
	for by := process.ID(1); by <= 3; by++ {
		vote := sign(&Vote{By: by, Head: r.Head()}, by)
		r.Signatures = append(r.Signatures, oracle.Signature{Operator: int(by), Bytes: vote.Sig})
	}
	return sign(&Report{By: 2, Report: r}, 2)
}

func started(after uint64, saved ...process.Msg) *Operator {
	feeds := []oracle.Feed{{Name: "x", Heartbeat: time.Hour}}
	o := New(Options{Period: time.Second, Feeds: feeds, After: after}).New(process.Config{Self: 1})
	for _, m := range saved {
		o.Step(process.Input{Kind: process.Recover, Msg: m}, new(process.Output))
	}
	state := &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3, 4}}}
	o.Step(process.Input{Kind: process.Start, State: state}, new(process.Output))
	return o.(*Operator)
}

func receive(o *Operator, from process.ID, m process.Msg) []process.Effect {
	var out process.Output
	o.Step(process.Input{Kind: process.Receive, From: from, Msg: m}, &out)
	return out.Effects
}

func TestDerive(t *testing.T) {
	for words, want := range map[string]string{
		"1! 2! 900":            "[{x 2 }]",
		"1! 2! 3 4":            "[{x 3 }]",
		"1 2 900!":             "[]", // a liar cannot cause reports
		"1! 900! -":            "[]", // nor be half of the values
		"1! 2! 1.5!":           "[]",
		"9/EUR! 1/$! 2/$! 3/$": "[{x 2 $}]",
		"away! home! home!":    "[{x home }]",
		"a! b! c!":             "[]",
		"a! a! b! b!":          "[]",
	} {
		if got := fmt.Sprint(Derive(1000, observations(1000, words), 1).Entries); got != want {
			t.Errorf("%s: %s, expected %s", words, got, want)
		}
	}
}

func TestDue(t *testing.T) {
	f := &oracle.Feed{Name: "x", Deviation: 2 * aggregate.Percent, Heartbeat: 5 * time.Second}
	last := report(1000).Report
	for _, c := range []struct {
		value string
		round uint64
		want  bool
	}{{"101", 5000, false}, {"102", 2000, true}, {"98", 2000, true}, {"100", 6000, true}, {"10.0", 2000, true}} {
		if v, _ := oracle.Number(c.value); due(f, v, c.round, last) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestVotesOnlyWhenItMay(t *testing.T) {
	if len(receive(started(999), 2, proposal(1000, 2))) == 0 {
		t.Error("no vote for a valid proposal")
	}
	if len(receive(started(1000), 2, proposal(1000, 2))) > 0 {
		t.Error("a vote in a round in which a lost disk may have had one")
	}
	if len(receive(started(0), 3, proposal(1000, 3))) > 0 {
		t.Error("a vote for an operator that took the observations of another leader: it could spoil each round")
	}
}

// TestQuotedSignatures: a liar can sign any message, but not what it quotes.
func TestQuotedSignatures(t *testing.T) {
	p, r := proposal(1000, 2), report(1000)
	if !simsig.Holds(p, 2) || !simsig.Holds(r, 2) {
		t.Fatal("genuine messages do not hold")
	}
	p.Observations[0].Readings[0].Value.Units++
	r.Report.Entries[0].Value = "900"
	if simsig.Holds(sign(p, 2), 2) || simsig.Holds(sign(r, 2), 2) {
		t.Error("a changed quotation holds")
	}
}

func TestReplayedReport(t *testing.T) {
	o := started(0, report(2000))
	if receive(o, 2, report(1000)); o.Latest("x").Round != 2000 {
		t.Error("an earlier report has replaced a later one")
	}
}

// TestWithheldReport: the value was 100, is 2 in the round of a leader that shows its report to no operator, and is 100
// again.
func TestWithheldReport(t *testing.T) {
	isDue := func(o *Operator) bool {
		var out process.Output
		o.submit(process.Request{Cmd: Observe(3000, []Reading{{Feed: "x", Value: oracle.Value{Units: 100}}})}, &out)
		return out.Effects[0].Msg.(*Observation).Readings[0].Due
	}
	o := started(0, report(1000))
	if isDue(o) {
		t.Error("due without a change")
	}
	if receive(o, 2, proposal(2000, 2)); !isDue(o) || !isDue(started(0, report(1000), &Voted{2000})) {
		t.Error("readers would keep the 2 until the heartbeat")
	}
}

func TestHelpsOnceInARound(t *testing.T) {
	o, asks := started(0, report(1000)), &Status{By: 3, Round: 2000, Feeds: []Mark{{"x", 0}, {"x", 0}, {"y", 0}}}
	if first, second := receive(o, 3, asks), receive(o, 3, asks); len(first) != 1 || len(second) != 0 {
		t.Errorf("%d and %d answers", len(first), len(second))
	}
}

// TestLogIsBounded: no host asks for a checkpoint, so the operator makes them itself.
func TestLogIsBounded(t *testing.T) {
	o, r := started(0), *report(1).Report
	receive(o, 2, proposal(1, 2))
	var log []process.Msg
	for checkpoint := false; !checkpoint; {
		if r.Round++; r.Round > maxLoggedItems {
			t.Fatal("no checkpoint")
		}
		for _, e := range receive(o, 2, &Report{By: 2, Report: new(r)}) {
			if checkpoint = checkpoint || e.Kind == process.Checkpoint; checkpoint {
				log = append(log, e.Msg)
			}
		}
	}
	if again := started(0, log...); again.voted != 1 || roundOf(again.Latest("x")) != r.Round {
		t.Errorf("after the checkpoint: voted %d, latest %v", again.voted, again.Latest("x"))
	}
}

func samples() []process.Msg {
	return []process.Msg{observations(1000, "1.5/$!")[0], proposal(1000, 2), proposal(1000, 2).Vote, report(1000),
		&Status{By: 2, Round: 9, Feeds: []Mark{{"x", 1}}}, &Voted{7}, &Conflict{&Vote{By: 1}, &Vote{By: 1}}}
}

func FuzzDecode(f *testing.F) { processtest.Fuzz(f, Manual, samples()...) }

// TestLiarsEndNobody sends an operator each message with each byte changed, whether its signatures hold or not.
func TestLiarsEndNobody(t *testing.T) {
	stepped := 0
	for _, sample := range samples() {
		b, _ := sample.AppendBinary(nil)
		for i := range len(b) * 5 {
			changed := append([]byte(nil), b...)
			changed[i/5] = []byte{0, 1, 4, 127, 255}[i%5]
			if m, err := decode(changed); err == nil {
				simsig.Holds(m, 2)
				receive(started(0, report(500)), 2, m)
				stepped++
			}
		}
	}
	if stepped < 100 {
		t.Errorf("only %d messages", stepped)
	}
}
