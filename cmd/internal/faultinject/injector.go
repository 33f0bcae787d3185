// Package faultinject injects faults into the members of a local cluster, on request of its dashboard. It provides
// network partitions, slow disks, and a light write load that makes their effect visible.
package faultinject

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/server/dashboard"
)

// A Target is a member into which faults can be injected.
type Target interface {
	// Condition returns the member's current faults, and the actions that it accepts now.
	Condition() dashboard.Broken
	// Do performs one of those actions.
	Do(ctx context.Context, action string) error
	// Heal ends all faults.
	Heal(ctx context.Context) error
}

// A Member is a target with its name and its client address.
type Member struct {
	Name, Address string
	Target
}

// actionTimeout bounds an action. The slowest one starts a member.
const actionTimeout = 30 * time.Second

// An Injector performs the actions that the dashboard asks for. Only althing up has one.
type Injector struct {
	members []Member
	load    *loadGenerator
}

// New returns an injector for at least one member.
func New(members []Member) *Injector {
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.Address)
	}
	return &Injector{members: members, load: newLoadGenerator(addresses)}
}

// Close stops the load.
func (in *Injector) Close() { in.load.stop() }

// HealthyAddress returns the client address of the first member without faults, or else that of the first member.
func (in *Injector) HealthyAddress() string {
	for _, m := range in.members {
		if m.Condition().State == "" {
			return m.Address
		}
	}
	return in.members[0].Address
}

// Condition returns the faults of all members, and the state of the load.
func (in *Injector) Condition() dashboard.Condition {
	c := dashboard.Condition{Members: make(map[string]dashboard.Broken), Load: in.load.condition()}
	for _, m := range in.members {
		c.Members[m.Name] = m.Condition()
	}
	return c
}

// Do performs an action on a member or on the whole cluster. The first fault also starts the load, so that its effect
// is visible. Do ignores the context: an action must finish even if the browser disconnects.
func (in *Injector) Do(_ context.Context, name, action string) error {
	ctx, cancel := context.WithTimeout(context.Background(), actionTimeout)
	defer cancel()
	switch action {
	case "load":
		in.load.start()
		return nil
	case "unload":
		in.load.stop()
		return nil
	case "heal":
		errs := make([]error, len(in.members))
		for i, m := range in.members {
			errs[i] = m.Heal(ctx)
		}
		return errors.Join(errs...)
	}
	i := slices.IndexFunc(in.members, func(m Member) bool { return m.Name == name })
	if i < 0 {
		return fmt.Errorf("there is no member %q", name)
	}
	in.load.start()
	return in.members[i].Do(ctx, action)
}

// Unsupported returns the error for an action that a member does not accept in its current state.
func Unsupported(name, action string) error {
	return fmt.Errorf("%s cannot do %q now", name, action)
}
