package wholecluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"althing/sim/wholecluster/rig"
)

// settleTime is how long the cluster's health must be unchanged before probes are sent.
const settleTime = 3 * time.Second

// probeInterval is how often the probes are repeated while the health does not change.
const probeInterval = 8 * time.Second

func awaitAllReady(s *rig.Scenario) step {
	return func(ctx context.Context) error {
		for _, m := range s.Machines() {
			if err := s.AwaitReady(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}
}

func probeAll(s *rig.Scenario) step {
	return func(ctx context.Context) error { return probe(ctx, s, s.Machines()) }
}

// probe retries the probes of all workloads at some machines, until each has succeeded once.
func probe(ctx context.Context, s *rig.Scenario, machines []*rig.Machine) error {
	var all sync.WaitGroup
	errs := make([]error, len(machines))
	for i, m := range machines {
		all.Go(func() {
			for _, w := range s.Workloads {
				p, ok := w.(rig.Prober)
				if !ok {
					continue
				}
				if err := s.Retry(ctx, func(ctx context.Context) error { return p.Probe(ctx, m) }); err != nil {
					errs[i] = fmt.Errorf("%s does not serve %T: %w", m, w, err)
					return
				}
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// checkAvailability fails the run if a quorum is healthy for longer than Patience, and one of its members serves no
// request in that time. While it waits for its probes, it occupies the one slot of probing.
func checkAvailability(ctx context.Context, s *rig.Scenario, probing chan struct{}) {
	for probed, last := int64(0), time.Now(); ; {
		_, before := s.Health()
		if !rig.Sleep(ctx, settleTime) {
			return
		}
		serving, version := s.Health()
		if version != before || version == probed && time.Since(last) < probeInterval || len(serving) == 0 {
			continue
		}
		probed, last = version, time.Now()
		bounded, cancel := context.WithTimeout(ctx, s.Patience-2*settleTime)
		go func() {
			for now := version; now == version && rig.Sleep(bounded, time.Second); {
				_, now = s.Health()
			}
			cancel()
		}()
		probing <- struct{}{}
		err := probe(bounded, s, serving)
		<-probing
		cancel()
		// A new leader, or a new placement of the data, changes who must serve without changing the version.
		if still, now := s.Health(); now != version || !slices.Equal(still, serving) || ctx.Err() != nil {
			probed = 0
			continue
		}
		if err != nil {
			s.Abortf("the healthy quorum %v is unavailable: %v", serving, err)
		} else if len(serving) < len(s.Machines()) {
			s.Reach("served despite a faulty member")
		}
	}
}
