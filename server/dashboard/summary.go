package dashboard

import (
	"fmt"
	"slices"
	"strings"

	"althing/server/doctor"
)

// maxLag is how many seconds a follower may be behind its leader before the page warns.
const maxLag = 10

// summary describes the cluster's health in a few sentences. It is good only if no member has a problem.
func (p *Page) summary(all []Answer) (level, text string) {
	level, text = p.availability(all)
	problems := p.problems(all)
	if len(problems) == 0 {
		return level, text
	}
	if level == "good" {
		level, text = "warn", ""
		if leader, _ := leaderOf(all); !p.o.Stores && leader != "" && !habitsOf(all).Mines {
			text = leader + " leads a quorum."
		}
	}
	return level, strings.TrimSpace(strings.Join(append(problems, text), " "))
}

// problems describes the members that answer, but do not take part as they should.
func (p *Page) problems(all []Answer) (sentences []string) {
	leader, _ := leaderOf(all)
	habits, lags := habitsOf(all), reportOf(all, leader).Behind
	var isolated, unlinked, astray, behind, alarmed []string
	for i := range all {
		m := &all[i]
		switch {
		case m.Report == nil:
			continue
		case partitioned(all, m):
			isolated = append(isolated, m.Name)
		case leader != "" && !habits.Mines && (m.Leader == "" || m.Leader != leader && !habits.Rotates):
			astray = append(astray, m.Name)
		case lags[m.Name].Seconds > maxLag:
			behind = append(behind, m.Name)
		case m.Unreached > silent(all):
			unlinked = append(unlinked, m.Name)
		}
		if len(m.Alarms) > 0 {
			alarmed = append(alarmed, m.Name)
		}
	}
	if len(isolated) > 0 {
		unlinked = nil // they are the other ends of the same links
	}
	say := func(names []string, one, more, rest string) {
		if len(names) > 0 {
			sentences = append(sentences, verb(names, one, more)+" "+rest+".")
		}
	}
	say(isolated, "is", "are", "partitioned from the majority")
	say(astray, "does", "do", "not follow the leader")
	say(behind, "is", "are", fmt.Sprintf("more than %d s behind the leader", maxLag))
	say(unlinked, "has", "have", "no connection to a member that is up")
	say(alarmed, "has", "have", "an alarm")
	return sentences
}

// partitioned reports whether a member reaches no majority, and members that are down do not explain that.
func partitioned(all []Answer, m *Answer) bool {
	return m.Report != nil && m.Unreached > silent(all) && 2*(len(all)-m.Unreached) <= len(all)
}

// silent returns how many members do not answer.
func silent(all []Answer) (n int) {
	for i := range all {
		if all[i].Report == nil {
			n++
		}
	}
	return n
}

// leaderOf returns whom the most voters follow, and how many do. A partitioned member may still name itself.
func leaderOf(all []Answer) (leader string, followers int) {
	votes := map[string]int{}
	for _, m := range all {
		if m.Report == nil || m.Learner || m.Leader == "" {
			continue
		}
		if votes[m.Leader]++; votes[m.Leader] > followers {
			leader, followers = m.Leader, votes[m.Leader]
		}
	}
	return leader, followers
}

// reportOf returns the report of a member; an empty one if it does not answer.
func reportOf(all []Answer, name string) *Report {
	if i := slices.IndexFunc(all, func(m Answer) bool { return m.Name == name && m.Report != nil }); i >= 0 {
		return all[i].Report
	}
	return &Report{}
}

func habitsOf(all []Answer) doctor.Habits {
	for _, m := range all {
		if m.Report != nil {
			return doctor.HabitsOf(m.Protocol)
		}
	}
	return doctor.Habits{}
}

// availability says whether the cluster accepts reads and writes.
func (p *Page) availability(all []Answer) (level, text string) {
	var gone, here []string
	voters, led, protocol := 0, 0, ""
	for i := range all {
		m := &all[i]
		if m.Report == nil {
			gone = append(gone, m.Name)
			voters++ // one that does not answer is taken for a voter
			continue
		}
		here = append(here, m.Name)
		if protocol = m.Protocol; !m.Learner {
			voters++
			if m.Leader != "" {
				led++
			}
		}
	}
	needed := doctor.Needed(protocol, voters, p.o.Survives(protocol, voters))
	leader, follow := leaderOf(all)
	habits := doctor.HabitsOf(protocol)
	if habits.Rotates { // healthy members may each name another leader
		follow = reaching(all, needed)
	} else { // without a quorum, members may be unable to replace a leader that they do not reach
		follow = min(follow, len(all)-reportOf(all, leader).Unreached)
	}
	switch {
	case len(here) == 0:
		return "bad", "No member answers."
	case habits.Mines:
		return summaryOfMiners(gone, led, voters)
	case p.o.Stores && len(gone) > 0:
		return "warn", fmt.Sprintf("%s: no answer. %s, and each of them accepts reads and writes.", list(gone),
			verb(here, "answers", "answer"))
	case p.o.Stores:
		return "good", fmt.Sprintf("All %d members answer, and each of them accepts reads and writes.", len(all))
	case voters-len(gone) < needed:
		return "bad", fmt.Sprintf("%s: no answer. Only %s left of %d members, and writes need %d: nothing can be "+
			"written until another one is back.", list(gone), verb(here, "is", "are"), voters, needed)
	case follow < needed:
		return "bad", fmt.Sprintf("No leader has a quorum (%d of %d members): writes wait.", needed, voters)
	case len(gone) > 0:
		return "warn", fmt.Sprintf("%s: no answer. %s, and %s leads: reads and writes go on with a quorum of %d of %d.",
			list(gone), verb(here, "answers", "answer"), leader, needed, voters)
	case len(all) == 1:
		return "good", fmt.Sprintf("%s runs alone: if it stops, so do reads and writes.", leader)
	}
	return "good", fmt.Sprintf("All %d members answer, and %s leads. Reads and writes need %d of them.", len(all),
		leader, needed)
}

// reaching returns how many members know a leader, and are connected to enough members, themselves included.
func reaching(all []Answer, enough int) (n int) {
	for _, m := range all {
		if m.Report != nil && m.Leader != "" && len(all)-m.Unreached >= enough {
			n++
		}
	}
	return n
}

// summaryOfMiners is that of a chain with proof of work, of whose members some confirm blocks.
func summaryOfMiners(gone []string, confirm, members int) (level, text string) {
	if len(gone) > 0 {
		text = list(gone) + ": no answer. "
	}
	switch confirm {
	case 0:
		return "bad", text + "No member confirms blocks, which takes two that reach each other: writes wait."
	case members:
		return "good", "All members answer and seal blocks. Nobody leads."
	}
	return "warn", text + fmt.Sprintf("%d of %d members confirm blocks: writes go on, more slowly at first.", confirm,
		members)
}

func verb(names []string, one, more string) string {
	if len(names) == 1 {
		return names[0] + " " + one
	}
	return list(names) + " " + more
}

func list(names []string) string {
	if n := len(names); n > 1 {
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}
