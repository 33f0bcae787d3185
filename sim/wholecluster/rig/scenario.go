package rig

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/capability"
	"althing/server/etcd/backup"
	"althing/sim/diskfault"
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
var ErrSkipped = errors.New("skipped")

// Hooks adapt the procedures of the capability matrix to a mode. Each may be nil.
type Hooks struct {
	// ListedURL returns the peer URL that a membership change gives for a machine. The default is its PeerURL.
	ListedURL func(*Machine) string
	// Admin retries a membership change until it succeeds or ctx ends. The default is Cluster.Ask.
	Admin func(ctx context.Context, change func(context.Context, *clientv3.Client) error) error
	// Approve, if set, takes the place of Admin for adding, removing and replacing a machine's member.
	Approve func(ctx context.Context, p capability.Procedure, m *Machine) error
	// BeforeRemove is called before a running member is removed, and before a member's disk is destroyed.
	BeforeRemove func(ctx context.Context, m *Machine, destroyed bool) error
	// Rebalanced waits until the data are where they belong after a membership change.
	Rebalanced func(ctx context.Context) error
	// BeforeBackup is called before a backup begins. Its result checks the mode's data in the file.
	BeforeBackup func() (check func(*backup.File) error)
	// BeforeRestore is called before the backup that is restored, when the workloads have stopped. Its result checks
	// the mode's data once the restored members are ready.
	BeforeRestore func(context.Context) (verify func(context.Context) error, err error)
}

// A Scenario is what happens to a cluster in one run.
type Scenario struct {
	*Cluster
	Hooks
	// Setup runs in order, after the founding members are ready and before the first fault.
	Setup     []func(context.Context) error
	Workloads []Workload
	// Procedures are drawn at random and run one at a time. One that is listed twice is twice as likely.
	Procedures []Procedure
	// Undisturbed run in order after the last fault, while the workloads are still running.
	Undisturbed []Procedure
	// Repairs are the parts of a data directory, beside the identity, that a member must repair by itself.
	Repairs []diskfault.Part
	// Disasters replace the cluster. One of them runs last, after the workloads have been checked.
	Disasters []Procedure
}
