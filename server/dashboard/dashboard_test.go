package dashboard

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"althing/server/telemetry"
)

func majority(_ string, members int) int { return (members - 1) / 2 }

// answers are those of members that follow a leader: "n2" does, "-n2" does not answer, "?n2" knows no leader, and "+n2"
// does not vote.
func answers(leader string, names ...string) (all []Answer) {
	for _, name := range names {
		a := Answer{Name: strings.Trim(name, "-?+"), Error: "connection refused"}
		if name[0] != '-' {
			a.Error, a.Report = "", &Report{Leader: leader, Learner: name[0] == '+'}
		}
		if name[0] == '?' {
			a.Leader = ""
		}
		all = append(all, a)
	}
	return all
}

// TestSummary says which members are gone, and what is left of the majority.
func TestSummary(t *testing.T) {
	for _, c := range []struct {
		leader  string
		members string
		stores  bool
		level   string
		want    string
	}{
		{"n1", "n1 n2 n3", false, "good", "All 3 members answer, and n1 leads. Reads and writes need 2 of them"},
		{"n1", "n1", false, "good", "n1 runs alone"},
		{"n1", "n1 n2 -n3", false, "warn", "n3: no answer. n1 and n2 answer, and n1 leads: reads and writes go on"},
		{"n1", "n1 -n2 -n3", false, "bad", "n2 and n3: no answer. Only n1 is left of 3 members, and writes need 2"},
		{"", "?n1 ?n2 ?n3", false, "bad", "No leader has a quorum (2 of 3 members)"},
		{"n1", "n1 ?n2 ?n3", false, "bad", "No leader has a quorum (2 of 3 members)"},
		{"n1", "n1 +n2 +n3 -n4", false, "bad", "n4: no answer"}, // two vote, and both are needed
		{"", "-n1 -n2 -n3", false, "bad", "No member answers."},
		{"n1", "n1 n2 n3", true, "good", "All 3 members answer, and each of them accepts reads and writes"},
		{"", "?n1 -n2 -n3", true, "warn",
			"n2 and n3: no answer. n1 answers, and each of them accepts reads and writes"},
	} {
		p := New(Options{Survives: majority, Stores: c.stores})
		level, text := p.summary(answers(c.leader, strings.Fields(c.members)...))
		if level != c.level || !strings.Contains(text, c.want) {
			t.Errorf("%s: %s: %q, want %s: %q", c.members, level, text, c.level, c.want)
		}
	}
}

// TestNotesOf has three members note one election, and the same words once more an hour later.
func TestNotesOf(t *testing.T) {
	noon := time.Unix(1_800_000_000, 0)
	all := []*Report{{}, {}, {}}
	for i := range all {
		all[i].Notes = []telemetry.Note{
			{Time: noon.Add(time.Duration(i) * time.Second), Text: "n1 leads"},
			{Time: noon.Add(time.Hour + time.Duration(i)*time.Second), Text: "n1 leads"},
		}
	}
	notes := notesOf(all)
	if len(notes) != 2 || !notes[0].Time.Equal(noon.Add(time.Hour)) || !notes[1].Time.Equal(noon) {
		t.Errorf("notes %+v, want one of noon and one of an hour later", notes)
	}
}

// control remembers what it was told to do.
type control struct{ did []string }

func (c *control) Condition() Condition { return Condition{} }

func (c *control) Do(_ context.Context, member, action string) error {
	if c.did = append(c.did, member+" "+action); action != "stop" {
		return errors.New("unknown action")
	}
	return nil
}

// TestPast has a member go that had told its past.
func TestPast(t *testing.T) {
	p := New(Options{})
	all := answers("n1", "n1", "n2", "-n3")
	all[1].Points, all[1].Notes = []telemetry.Point{{Time: 1}}, []telemetry.Note{{Text: "n2 leads"}}
	p.past(all)
	all = answers("n1", "n1", "-n2", "-n3")
	if past := p.past(all); len(past["n2"]) != 1 || len(past) != 2 {
		t.Errorf("the past is %v, want that of n2, too", past)
	}
	if notes := notesOf(p.noted(all)); len(notes) != 1 {
		t.Errorf("the notes are %v, want that of n2", notes)
	}
}

// TestHandler asks for everything below the page's path: for a stream with two members, of which one is gone, for the
// files, and for a fault. Other sites get nothing.
func TestHandler(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == ReportPath {
			answer(w, &Report{Name: "n1", Leader: "n1"})
		}
	}))
	defer member.Close()
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	c := new(control)
	p := New(Options{Client: member.Client(), Survives: majority, Control: c, Names: func() []string { return nil },
		Places: func() []Place { return []Place{{"n1", member.URL}, {"n2", gone.URL}, {"n3", ""}} }})
	s := httptest.NewServer(p.Handler(About{Server: "n1"}))
	defer s.Close()
	defer p.Close()

	r, err := http.Get(s.URL + Path + "events")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	var state State
	for lines := bufio.NewScanner(r.Body); lines.Scan() && state.Members == nil; {
		if data, ok := strings.CutPrefix(lines.Text(), "data: {\"time\""); ok {
			if err := json.Unmarshal([]byte("{\"time\""+data), &state); err != nil {
				t.Fatal(err)
			}
		}
	}
	said := fmt.Sprint(state.Summary, state.Members)
	for _, want := range []string{"n2 and n3: no answer. Only n1 is left", "connection refused", "never started"} {
		if !strings.Contains(said, want) {
			t.Errorf("the stream says %s, want %q", said, want)
		}
	}
	for _, q := range []struct {
		origin, body string
		want         int
	}{
		{s.URL, `{"member":"n1","action":"stop"}`, http.StatusNoContent},
		{s.URL, `{"member":"n1","action":"sing"}`, http.StatusConflict},
		{s.URL, `{`, http.StatusBadRequest},
		{s.URL, `{"member":"` + strings.Repeat("x", maxOrder) + `"}`, http.StatusBadRequest},
		{"http://other.example", `{"member":"n1","action":"stop"}`, http.StatusForbidden},
	} {
		r, err := http.NewRequest(http.MethodPost, s.URL+Path+"do", strings.NewReader(q.body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", q.origin)
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if a.Body.Close(); a.StatusCode != q.want {
			t.Errorf("%s from %s: status %d, want %d", q.body, q.origin, a.StatusCode, q.want)
		}
	}
	if len(c.did) != 2 {
		t.Errorf("the control was told %q, want 2 orders", c.did)
	}
}

// Members name different leaders where they take turns, or where each seals its own blocks. That is no fault.
func TestSummaryWithoutALastingLeader(t *testing.T) {
	for _, c := range []struct{ protocol, members, want string }{
		{"nakamoto", "n1 n2 n3", "good"}, {"nakamoto", "n1 n2 -n3 -n4 -n5", "warn"}, {"nakamoto", "?n1 -n2", "bad"},
		{"tendermint", "n1 n2 n3", "good"}, {"tendermint", "n1 -n2 -n3", "bad"}, {"raft", "n1 n2 n3", "bad"},
		{"tendermint", "n1 cut cut", "bad"},
	} {
		all := answers("n1", strings.Fields(c.members)...)
		for i, a := range all {
			if a.Report == nil {
				continue
			}
			if a.Name == "cut" {
				a.Unreached = 2
			}
			if a.Protocol, a.Term = c.protocol, uint64(i); a.Leader != "" {
				a.Leader = a.Name
			}
		}
		if level, text := New(Options{Survives: majority}).summary(all); level != c.want {
			t.Errorf("%+v: %s: %s", c, level, text)
		}
	}
}
