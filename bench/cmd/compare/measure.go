package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"althing/bench/durable"
	"althing/bench/floor"
	"althing/bench/objects"
	"althing/bench/result"
	"althing/bench/solo"
	"althing/process"
	"althing/protocol"
)

// parts are what can be measured, in this order.
var parts = []string{"solo", "floor", "durable", "groups", "api", "kubernetes", "apiserver", "large", "stored",
	"ranges", "liars", "objects", "protocols"}

// firstRoundOnly are the parts that take minutes, and already alternate between the systems within one round.
var firstRoundOnly = []string{"kubernetes", "apiserver"}

// served are the protocols that a store can stand on, and that survive such a
// failure of a member.
func served(failure process.FaultModel) (names []string) {
	for _, p := range protocol.All {
		if f := &p.Facts; f.Serves() && f.Replicas(1) > 0 && f.Faults == failure && !f.Seals { // blocks set the pace
			names = append(names, p.Name)
		}
	}
	return names
}

// measure takes every round of every part, one system after another, so that
// what else the machine does falls on all of them alike. What fails is left out
// and reported at the end: it costs its own row, not the run.
func (r *run) measure(ctx context.Context) (*result.Report, error) {
	report := &result.Report{Machine: machine(r.Dir)}
	err := r.rounds(ctx, report)
	report.Rows = result.Medians(report.Rows)
	report.Verdicts = judge(report.Rows)
	return report, err
}

func (r *run) rounds(ctx context.Context, report *result.Report) error {
	path, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	dir, err := filepath.Abs(r.Dir)
	if err != nil {
		return err
	}
	var failed []error
	for round := range r.Rounds {
		for _, p := range parts {
			if !slices.Contains(r.Parts, p) || p == "stored" && r.Keys == 0 ||
				round > 0 && slices.Contains(firstRoundOnly, p) {
				continue
			}
			fmt.Fprintf(os.Stderr, "round %d of %d: %s\n", round+1, r.Rounds, p)
			rows, err := r.part(ctx, p, path, dir)
			report.Rows = append(report.Rows, rows...)
			if ctx.Err() != nil {
				return err
			}
			if err != nil {
				failed = append(failed, fmt.Errorf("round %d: %w", round+1, err))
			}
		}
		r.Keys = 0 // to fill a store takes longer than all else
	}
	return errors.Join(failed...)
}

func (r *run) part(ctx context.Context, part, path, dir string) ([]result.Row, error) {
	switch part {
	case "solo":
		return solo.Measure(r.Measure / 4) // steady: no disk, no other process
	case "floor":
		return floor.Measure(ctx, []string{path, "follower"}, dir, r.Measure)
	case "protocols":
		three, err := r.durable(ctx, path, dir, 3, served(process.Crash)...)
		five, failed := r.durable(ctx, path, dir, 5, served(process.Crash)...)
		return append(three, five...), errors.Join(err, failed)
	case "durable":
		return r.durable(ctx, path, dir, 3, durable.AlthingLibrary, durable.Althing, durable.AlthingCalls,
			durable.Hashicorp, durable.HashicorpTuned, durable.Dragonboat, durable.DragonboatTan)
	case "groups":
		return r.durable(ctx, path, dir, 3, durable.Althing48)
	case "liars":
		return r.liars(ctx, dir)
	case "apiserver":
		return r.apiServer(ctx, dir)
	case "objects":
		own, err := r.buildAlthing(ctx, dir)
		if err != nil {
			return nil, err
		}
		redis, _ := exec.LookPath("redis-server") // else it is left out
		o := objects.Options{Self: []string{path, "relay"}, Althing: own, Redis: redis, Dir: dir, Warm: r.Ready, Measure: r.Measure,
			Systems: r.Systems, Loads: r.Loads, Profile: r.Profile}
		rows, err := objects.Measure(ctx, o)
		if r.Keys == 0 || ctx.Err() != nil {
			return rows, err
		}
		stored, failed := objects.Stored(ctx, o, r.Keys)
		return append(rows, stored...), errors.Join(err, failed)
	}
	return r.api(ctx, dir, part)
}

func (r *run) durable(ctx context.Context, path, dir string, members int, systems ...string) (rows []result.Row, err error) {
	o := durable.Options{
		Self: []string{path, "member"}, Dir: dir, Members: members, InFlight: r.InFlight, Ready: r.Ready, Warm: r.Warm, Measure: r.Measure,
		Profile: r.Profile,
	}
	for _, s := range systems {
		if len(r.Systems) > 0 && !slices.Contains(r.Systems, s) {
			continue
		}
		o := o
		if s == durable.Dragonboat || s == durable.DragonboatTan {
			program, failed := build(ctx, "dragonboat", ".", filepath.Join(dir, "dragonboat-member"))
			if o.Self = []string{program}; failed != nil {
				err = errors.Join(err, failed)
				continue
			}
		}
		got, failed := durable.Measure(ctx, s, &o)
		rows = append(rows, got...)
		if err = errors.Join(err, failed); ctx.Err() != nil {
			break
		}
	}
	return rows, err
}
