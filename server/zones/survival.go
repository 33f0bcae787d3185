package zones

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"althing/process"
)

// A Member is a replica ID with its name and its zone, which is empty if it has no label.
type Member struct {
	ID   process.ID
	Name string
	Zone string
}

// A Set is the replicas of one thing, which is available while Quorum of them are up.
type Set struct {
	Name     string // for operators, such as "range 7"
	Replicas []process.ID
	Quorum   int
}

// These are the names of the set that has all voters of a cluster.
const (
	SingleGroup = "the consensus group" // if it replicates all data
	MetaGroup   = "the meta group"      // if other sets do
)

// maxExamples bounds the names in a Loss.
const maxExamples = 5

// A Report says which zone losses a placement survives.
type Report struct {
	Zones []Loss `json:"zones"` // sorted by name
	// Unlabelled names the members without a zone. They count as survivors of every loss.
	Unlabelled []string `json:"unlabelled,omitempty"`
	// Voters is the size of the single or meta group, which is available while Quorum of them are up.
	Voters int `json:"voters,omitempty"`
	Quorum int `json:"quorum,omitempty"`
}

// A Loss is what happens when all members of one zone fail, and no other member does.
type Loss struct {
	Zone     string   `json:"zone"`
	Members  []string `json:"members"`
	Survived bool     `json:"survived"`
	// Broken counts the sets that lose their quorum, and Examples names the first few.
	Broken   int      `json:"broken,omitempty"`
	Examples []string `json:"examples,omitempty"`
	// Copies is the size of the first of those sets that would depend on some zone however evenly it were spread.
	Copies int `json:"copies,omitempty"`
}

// Survey computes the loss of each zone. It returns nil if no member has a zone. A replica that is not a member counts
// as down.
func Survey(members []Member, sets []Set) *Report {
	r := new(Report)
	zoneOf := make(map[process.ID]string, len(members))
	names := make(map[string][]string)
	for _, m := range members {
		if zoneOf[m.ID] = m.Zone; m.Zone == "" {
			r.Unlabelled = append(r.Unlabelled, m.Name)
		} else {
			names[m.Zone] = append(names[m.Zone], m.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	for _, s := range sets {
		if s.Name == SingleGroup || s.Name == MetaGroup {
			r.Voters, r.Quorum = len(s.Replicas), s.Quorum
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(names)) {
		loss := Loss{Zone: zone, Members: names[zone]}
		for _, s := range sets {
			if s.survivors(zoneOf, zone) >= s.Quorum {
				continue
			}
			if loss.Copies == 0 && !s.spreadable(len(names)+len(r.Unlabelled)) {
				loss.Copies = len(s.Replicas)
			}
			if loss.Broken++; loss.Broken <= maxExamples {
				loss.Examples = append(loss.Examples, s.Name)
			}
		}
		loss.Survived = loss.Broken == 0
		r.Zones = append(r.Zones, loss)
	}
	return r
}

func (s *Set) survivors(zoneOf map[process.ID]string, lost string) (n int) {
	for _, id := range s.Replicas {
		if zone, listed := zoneOf[id]; listed && zone != lost {
			n++
		}
	}
	return n
}

// spreadable reports whether a set would survive the loss of any of so many zones, if it were spread evenly.
func (s *Set) spreadable(zones int) bool {
	n := len(s.Replicas)
	return n-(n+zones-1)/zones >= s.Quorum
}

// Fatal returns the losses that are not survived.
func (r *Report) Fatal() []Loss {
	return slices.DeleteFunc(slices.Clone(r.Zones), func(l Loss) bool { return l.Survived })
}

// Consequence says what has no quorum after a loss that is not survived.
func (l *Loss) Consequence() string {
	text := "there is no quorum for " + strings.Join(l.Examples, ", ")
	if more := l.Broken - len(l.Examples); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Summary says in one sentence which losses are survived.
func (r *Report) Summary() string {
	var survived, fatal []string
	for _, l := range r.Zones {
		if l.Survived {
			survived = append(survived, l.Zone)
		} else {
			fatal = append(fatal, l.Zone)
		}
	}
	switch {
	case len(fatal) == 0:
		return "The placement survives the loss of any one zone: " + strings.Join(survived, ", ") + "."
	case len(survived) == 0:
		return "The placement does not survive the loss of any zone: " + strings.Join(fatal, ", ") + "."
	}
	return "The placement survives the loss of zone " + strings.Join(survived, " or ") + ", but not of " +
		strings.Join(fatal, " or ") + "."
}
