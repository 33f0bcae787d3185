package rig

import (
	"context"

	"althing/sim/rng"
)

// A Workload is a set of clients with the guarantees that they check.
type Workload interface {
	// Run sends requests until ctx ends, and returns when none is in flight. It reports violations with Failf.
	Run(ctx context.Context)
	// Check examines the history and the final state, once all faults have ended and all members are ready.
	Check(ctx context.Context) error
}

// A Prober is a Workload that can test whether a machine serves its requests.
type Prober interface {
	Probe(ctx context.Context, m *Machine) error
}

// A Procedure is something that an operator does while faults occur.
type Procedure struct {
	Name string
	// Run retries each step until ctx ends, and returns an error if the procedure has not finished by then. It returns
	// ErrSkipped if it does not apply to the cluster as it is.
	Run func(ctx context.Context, r *rng.Source) error
}

// ErrSkipped says that a procedure did nothing.
var ErrSkipped error = skipped{}

type skipped struct{}

func (skipped) Error() string { return "skipped" }

// A Scenario is what happens to a cluster in one run.
type Scenario struct {
	*Cluster
	// Setup runs in order, after the founding members are ready and before the first fault.
	Setup     []func(context.Context) error
	Workloads []Workload
	// Procedures are drawn at random and run one at a time. One that is listed twice is twice as likely.
	Procedures []Procedure
	// Disasters replace the cluster. One of them runs last, after the workloads have been checked.
	Disasters []Procedure
}
