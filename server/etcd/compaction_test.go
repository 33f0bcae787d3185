package etcd

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestParseCompaction: the values mean what they mean in etcd's parseCompactionRetention
// (server/embed/etcd.go); what that takes by mistake is refused.
func TestParseCompaction(t *testing.T) {
	for _, c := range []struct {
		mode, retention string
		want            Compaction
		wrong           string
	}{
		{"periodic", "0", Compaction{}, ""},
		{"periodic", "", Compaction{}, ""},
		{"revision", "0", Compaction{}, ""},
		{"periodic", "0s", Compaction{}, ""},
		{"periodic", "1", Compaction{Period: time.Hour}, ""},
		{"periodic", "24", Compaction{Period: 24 * time.Hour}, ""},
		{"periodic", "1h30m", Compaction{Period: 90 * time.Minute}, ""},
		{"periodic", " 5m ", Compaction{Period: 5 * time.Minute}, ""},
		{"revision", "1000", Compaction{Revisions: 1000}, ""},
		{"revision", "5m", Compaction{}, "number of revisions"},
		{"revision", "-1", Compaction{}, "number of revisions"},
		{"periodic", "-1", Compaction{}, "expected hours"},
		{"periodic", "-5m", Compaction{}, "expected hours"},
		{"periodic", "5 minutes", Compaction{}, "expected hours"},
		{"periodic", "9223372036854775807", Compaction{}, "expected hours"},
		{"periodic", "99999999999999999999", Compaction{}, "expected hours"},
		{"periodic", "5ns", Compaction{}, "at least"},
		{"period", "1", Compaction{}, "periodic or revision"},
		{"", "1", Compaction{}, "periodic or revision"},
	} {
		got, err := ParseCompaction(c.mode, c.retention)
		if got != c.want || (err == nil) != (c.wrong == "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%s %q: %+v, %v; want %+v, %q", c.mode, c.retention, got, err, c.want, c.wrong)
		}
	}
}

// A compaction at a time, in minutes.
type at struct{ minute, revision int64 }

// play has one revision made each minute, and returns the compactions.
func play(c Compaction, minutes int64) (all []at) {
	p := newCompactionSchedule(c)
	for now := time.Duration(0); ; {
		p.sample(1 + int64(now/time.Minute))
		now += p.interval
		minute := int64(now / time.Minute)
		if minute > minutes {
			return all
		}
		if rev := p.due(now, 1+minute); rev > 0 {
			p.compacted(now, rev)
			all = append(all, at{minute, rev})
		}
	}
}

// TestCompactorIntervals: the times are those of etcd's v3compactor. A period up to an hour
// is also the time between two compactions; with a longer one it is an hour. What is kept is
// a period and one interval, for the revision was noted at the beginning of the interval.
func TestCompactorIntervals(t *testing.T) {
	for _, c := range []struct {
		of      Compaction
		minutes int64
		want    []at
	}{
		{Compaction{Period: 10 * time.Minute}, 35, []at{{10, 1}, {20, 10}, {30, 20}}},
		{Compaction{Period: time.Hour}, 185, []at{{60, 1}, {120, 55}, {180, 115}}},
		{Compaction{Period: 3 * time.Hour}, 310, []at{{180, 1}, {240, 55}, {300, 115}}},
		{Compaction{Revisions: 12}, 21, []at{{15, 4}, {20, 9}}},
	} {
		if got := play(c.of, c.minutes); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %v, want %v", c.of, got, c.want)
		}
	}
}

// TestCompactorTriesAgain: what failed is due again after one interval, and a store
// that does not change is compacted once.
func TestCompactorTriesAgain(t *testing.T) {
	p := newCompactionSchedule(Compaction{Period: 10 * time.Minute})
	var now time.Duration
	look := func(revision int64) int64 {
		p.sample(revision)
		now += p.interval
		return p.due(now, revision)
	}
	for range 9 {
		if rev := look(5); rev != 0 {
			t.Fatalf("at %v: %d", now, rev)
		}
	}
	for range 2 { // the first fails
		if rev := look(5); rev != 5 {
			t.Fatalf("at %v: %d", now, rev)
		}
	}
	p.compacted(now, 5)
	for range 25 {
		if rev := look(5); rev != 0 {
			t.Fatalf("at %v: %d again", now, rev)
		}
	}
}
