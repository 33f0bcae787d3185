package oraclenode

import (
	"testing"
	"time"

	"althing/oracle/oracletest"
	"althing/process"
	"althing/protocol/ocr"
)

func TestScoreboard(t *testing.T) {
	for name, c := range map[string]struct {
		of        func(leader process.ID) ocr.Deviation // by operator 1
		low, high uint64
	}{
		"omitted by one leader": {low: 900_000, high: 1_000_000, of: func(leader process.ID) ocr.Deviation {
			if leader != 4 {
				return ocr.Deviation{}
			}
			return ocr.Deviation{Kind: ocr.Absent, By: 1, Leader: 4}
		}},
		"down": {high: 1000, of: func(leader process.ID) ocr.Deviation {
			return ocr.Deviation{Kind: ocr.Absent, By: 1, Leader: max(2, leader)}
		}},
		"far": {high: 1000, of: func(process.ID) ocr.Deviation { return ocr.Deviation{Kind: ocr.FarValue, By: 1} }},
	} {
		s := newScoreboard(oracletest.New("net").Network, time.Second)
		for turn := range uint64(600) {
			news := ocr.News{Settled: 1000 * (turn + 1)}
			if turn >= 300 {
				news.Deviations = []ocr.Deviation{c.of(process.ID(turn%4 + 1))}
			}
			s.note(news)
		}
		p := s.points()
		if p["o1"] < c.low || p["o1"] > c.high || p["o2"] < 940_000 {
			t.Errorf("%s: %v", name, p)
		}
		s.note(ocr.News{Deviations: []ocr.Deviation{{Kind: ocr.SignedTwice, By: 2}}})
		if after := s.points(); after["o2"] != p["o2"]/2 || after["o3"] != p["o3"] {
			t.Errorf("a lie between two rounds: from %v to %v", p, after)
		}
	}
}
