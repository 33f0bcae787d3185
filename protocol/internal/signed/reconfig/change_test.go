package reconfig

import (
	"testing"

	"althing/process"
	"althing/protocol/internal/signed"
)

// TestJoinerGetsOnlyLinksItCanVerify: a joiner has the keys of the current members alone. Its host drops a message
// that quotes any other signature, so old links that former members signed must be left out.
func TestJoinerGetsOnlyLinksItCanVerify(t *testing.T) {
	link := func(era uint64, former, voters signed.Group, by ...process.ID) *Link {
		l := &Link{Era: era, Former: former, Voters: voters}
		for _, id := range by {
			l.Votes = append(l.Votes, signed.Voter{By: id})
		}
		return l
	}
	r := &Replica{links: []*Link{
		link(2, signed.Group{1, 2, 3, 4, 5}, signed.Group{1, 2, 3, 4, 5, 6}, 1, 2, 4, 5),
		link(3, signed.Group{1, 2, 3, 4, 5, 6}, signed.Group{1, 3, 4, 5, 6}, 1, 2, 3, 4),
		link(4, signed.Group{1, 3, 4, 5, 6}, signed.Group{1, 4, 5, 6}, 1, 4, 5, 6),
		link(5, signed.Group{1, 4, 5, 6}, signed.Group{1, 4, 5, 6, 7}, 1, 4, 5),
		link(6, signed.Group{1, 4, 5, 6, 7}, signed.Group{4, 5, 6, 7}, 1, 4, 5, 6),
		link(7, signed.Group{4, 5, 6, 7}, signed.Group{4, 5, 6, 7, 8}, 4, 6, 7),
	}}
	// It may already have learned an old link, which brings no keys.
	for _, learned := range [][]*Link{nil, r.links[3:4]} {
		current := signed.Group{4, 5, 6, 7, 8}
		joiner := &Replica{cfg: process.Config{Self: 8, Known: &process.Group{Voters: current}}, links: learned}
		news := r.news(joiner.lacks(), true)
		for _, l := range news.Links {
			for _, v := range l.Votes {
				if !current.Has(v.By) {
					t.Errorf("the link to era %d quotes replica %d, whose key the joiner lacks", l.Era, v.By)
				}
			}
		}
		if sure := joiner.believed(news.Links, nil); len(sure) == 0 || sure[len(sure)-1].Era != 7 {
			t.Errorf("the joiner does not accept the latest link: %+v", news.Links)
		}
	}
	late := r.news(&Lacks{By: 4, Era: 1, Knows: signed.Group{1, 2, 3, 4, 5}}, true)
	if len(late.Links) != len(r.links) {
		t.Errorf("a founder that is late gets %d of %d links", len(late.Links), len(r.links))
	}
}
