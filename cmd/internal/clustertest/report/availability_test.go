package report

import (
	"testing"
	"time"

	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/workload"
	"althing/history/page"
)

const s = time.Second

// The fault lasts from 0:04 to 0:10. Client 0 gets errors from 0:04 to 0:12, and client 1 from 0:07 on.
func TestImpactOfAFault(t *testing.T) {
	measure := func(second time.Duration) FaultImpact {
		run := &Run{Length: 20 * s, Faults: []nemesis.Injection{{Start: 4 * s, End: 10 * s}}}
		for client, outage := range [][2]time.Duration{{4 * s, 12 * s}, {7 * s, second}} {
			for at := time.Duration(0); at < run.Length; at += s {
				a := workload.Attempt{Client: client, Call: at, Return: at, Write: true}
				if at >= outage[0] && at < outage[1] {
					a.Outcome = workload.Unknown
				}
				run.Attempts = append(run.Attempts, a)
			}
		}
		r := &Result{run: run}
		r.measure()
		return r.Faults[0]
	}
	if f := measure(15 * s); f.Availability != 0.25 || f.WriteOutage != 6 || f.Recovery == nil || *f.Recovery != 5 {
		t.Errorf("got %+v", f)
	}
	if f := measure(time.Hour); f.Recovery != nil {
		t.Errorf("it has recovered after %v s", *f.Recovery)
	}
}

func TestLocate(t *testing.T) {
	faults := []nemesis.Injection{{Type: "kill", Start: 10 * s, End: 20 * s}, {Type: "loss", Start: 60 * s,
		End: 70 * s}}
	for want, times := range map[string][]time.Duration{
		"all during the kill from 0:10 to 0:20":                     {10, 20},
		"all just before the kill from 0:10 to 0:20":                {9, 9},
		"all during or shortly after the kill from 0:10 to 0:20":    {15, 25},
		"at 1:05, during the packet loss from 1:00 to 1:10":         {65},
		"between 0:01 and 0:45":                                     {1, 45},
		"2 during the kill from 0:10 to 0:20, and 1 at other times": {11, 12, 45},
	} {
		var ops []page.Bar
		for _, at := range times {
			ops = append(ops, page.Bar{Call: at * s, Return: at * s})
		}
		if got := locate(ops, faults); got != want {
			t.Errorf("%d: got %q, want %q", times, got, want)
		}
	}
}
