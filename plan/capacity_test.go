package plan

import (
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestCarried: the figures are those of docs/performance.md, as far as two runs agree. If
// it was measured anew and this fails, write the new figures into carried.
func TestCarried(t *testing.T) {
	page, err := os.ReadFile("../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	figures := map[string]float64{"linearizable get, 256 clients": carriedReads, "put, 256 clients": carried[0].writes,
		"put of 10 KB, 64 clients": carried[1].writes, "put of 100 KB, 16 clients": carried[2].writes,
		"put of 1 MB, 16 clients": carried[3].writes}
	for load, have := range figures {
		rows := regexp.MustCompile(`\| althing +\| `+load+` +\| +([0-9.]+)`).FindAllSubmatch(page, -1)
		if rows == nil {
			t.Errorf("docs/performance.md has no row %q", load)
			continue
		}
		row := rows[len(rows)-1] // earlier sections are of another machine
		if is, _ := strconv.ParseFloat(string(row[1]), 64); math.Abs(is-have) > have/4 {
			t.Errorf("%s: %v a second, where docs/performance.md has %v", load, have, is)
		}
	}
}

// TestTooMuch: a load that no machine carries is refused, and one that a group does not
// carry is not passed over in silence.
func TestTooMuch(t *testing.T) {
	for _, c := range []struct {
		problem Problem
		nodes   int
		rate    float64
		bytes   int
		want    string
	}{
		{Consensus, 3, 5e6, 1 << 20, "traffic_possible"}, {Partitioning, 20, 5e6, 1 << 20, "traffic_possible"},
		{Consensus, 3, 1e6, 256, "NOT ENOUGH: this is the load of"}, {Consensus, 3, 1e3, 256, "enough:"},
		{Consensus, 3, 1e5, 256, "uncertain:"}, {Partitioning, 20, 1e7, 256, "so it needs about"},
		{Partitioning, 20, 1e5, 256, "have room for 4"},
	} {
		r := Request{Problem: c.problem, Consistency: Linearizable, Cluster: Cluster{Nodes: c.nodes},
			Workload: Workload{Rate: c.rate, RequestBytes: c.bytes}}
		p, err := Make(r)
		said := ""
		if err != nil {
			said = err.Error()
		} else {
			said = p.Capacity.Verdict
		}
		if !strings.Contains(said, c.want) {
			t.Errorf("%+v: %s", c, said)
		}
	}
}
