package e2e

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"althing/internal/load"
)

var backupCostRounds = flag.Int("backup-cost", 0, "rounds of TestContinuousBackupCost")

// TestContinuousBackupCost measures saturated puts of incompressible values, with and without an encrypted backup to
// S3. It alternates the order within the rounds, because the speed of a machine drifts.
func TestContinuousBackupCost(t *testing.T) {
	if *backupCostRounds == 0 {
		t.Skip("a benchmark: make bench-backup")
	}
	// The S3 server shares a heap with the load generator, which would collect less often with a backup than without.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	for name, flags := range map[string][]string{"one group": nil, "ranges": {"--ranges=4"}} {
		var ratios []float64
		for round := range *backupCostRounds {
			var rate [2]float64
			for _, with := range []int{round % 2, 1 - round%2} {
				t.Run(fmt.Sprintf("%s, round %d, backup %t", name, round, with == 1), func(t *testing.T) {
					rate[with] = putRate(t, with == 1, flags)
				})
			}
			ratios = append(ratios, rate[1]/rate[0])
			t.Logf("%s: %.0f puts per second without the backup, and %.0f with it", name, rate[0], rate[1])
		}
		slices.Sort(ratios)
		t.Logf("%s: median ratio %.3f of %.3f", name, (ratios[(len(ratios)-1)/2]+ratios[len(ratios)/2])/2, ratios)
	}
}

func putRate(t *testing.T, backup bool, flags []string) float64 {
	var target *backupTarget
	if backup {
		target = newEncryptedTarget(t, emptyS3Prefix(t))
		flags = slices.Concat(flags, target.serveFlags())
	}
	c := newCluster(t, 3, flags...)
	client := c.client()
	c.leader(client)
	result := sure(load.Run(minutes(t), load.Options{Endpoints: c.clients, Clients: 256, UniqueValues: true,
		Warmup: 2 * time.Second, Duration: 6 * time.Second}, nil))
	if backup { // A backup that has fallen behind would be cheap.
		var report backupReport
		revision := currentRevision(t, client)
		exits(t, 0, &report, "backup", "list", target.url)
		spans := report.Generations[0].Spans
		if behind := revision - spans[len(spans)-1].Last.Revision; len(report.Generations) > 1 || behind > revision/2 {
			t.Fatalf("the backup is %d of %d revisions behind: %+v", behind, revision, report)
		}
	}
	return result.Series[0].Throughput
}
