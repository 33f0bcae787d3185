package workload

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"althing/internal/signing"
	"althing/protocol/pnyx"
	"althing/server/capability"
	"althing/server/consortium/client"
	"althing/server/consortium/governance"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// A Charter is what the operators of a consortium have agreed on: its members' keys and numbers, and its policies.
type Charter struct {
	cluster  *rig.Cluster
	derive   func(seed string) ed25519.PrivateKey
	operator ed25519.PrivateKey

	mu       sync.Mutex
	replaced map[string]int // how often the member with a name has got a new key
	numbers  map[string]int // in the policies, also of former members
	auditors []string       // for each era, who must endorse each payment; empty if there are no policies
}

// NewCharter returns the charter of a cluster whose founders will be called m1, m2 and so on.
func NewCharter(
	c *rig.Cluster, r *rng.Source, derive func(seed string) ed25519.PrivateKey, operator ed25519.PrivateKey,
) *Charter {
	x := &Charter{cluster: c, derive: derive, operator: operator, replaced: make(map[string]int),
		numbers: make(map[string]int), auditors: []string{""}}
	for i := 1; i <= c.Size; i++ {
		x.numbers[fmt.Sprint("m", i)] = i
	}
	if r.Below(3) > 0 {
		x.auditors[0] = fmt.Sprint("m", 1+r.Below(c.Size))
	}
	return x
}

// Key returns the current signing key of a member.
func (x *Charter) Key(name string) ed25519.PrivateKey {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.derive(name + strings.Repeat("'", x.replaced[name]))
}

// founderKeys returns the first keys of the founders of a machine's cluster.
func (x *Charter) founderKeys(m *rig.Machine) map[string]client.PublicKey {
	keys := make(map[string]client.PublicKey)
	for name := range m.Founders {
		keys[name] = signing.Of(x.derive(name))
	}
	for i := 1; len(m.Founders) == 0 && i <= x.cluster.Size; i++ {
		keys[fmt.Sprint("m", i)] = signing.Of(x.derive(fmt.Sprint("m", i)))
	}
	return keys
}

// currentKeys returns the keys of all members, while no change is in progress.
func (x *Charter) currentKeys() map[string]client.PublicKey {
	keys := make(map[string]client.PublicKey)
	for _, m := range x.cluster.Machines() {
		keys[m.Name] = signing.Of(x.Key(m.Name))
	}
	return keys
}

// auditor returns who had to endorse a transaction if it is a payment; empty if there are no policies.
func (x *Charter) auditor(id pnyx.ID) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.auditors[id.Era()-1]
}

func (x *Charter) hasPolicies() bool { return x.auditor(pnyx.NewID(1, 1)) != "" }

// Policies returns the latest file of endorsement policies. It is empty if there are none.
func (x *Charter) Policies() []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	auditor := x.auditors[len(x.auditors)-1]
	if auditor == "" {
		return nil
	}
	var members []string
	for _, name := range slices.Sorted(maps.Keys(x.numbers)) {
		members = append(members, fmt.Sprintf("%s: %d", name, x.numbers[name]))
	}
	return fmt.Appendf(nil, `members: {%s}
policies:
  - {keys: "asset/*", owner: true}
  - {keys: "account/*", endorse: %s, operations: [add], min: -%d, max: %[3]d}
`, strings.Join(members, ", "), auditor, maxPayment)
}

// FitsFounders reports whether the latest policies can be met by a new cluster with other names.
func (x *Charter) FitsFounders() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.numbers[x.auditors[len(x.auditors)-1]] <= x.cluster.Size
}

// Approve implements rig.Hooks.Approve.
func (x *Charter) Approve(ctx context.Context, p capability.Procedure, m *rig.Machine) error {
	others := slices.DeleteFunc(x.cluster.Machines(), func(o *rig.Machine) bool { return o == m })
	x.mu.Lock()
	auditor := x.auditors[len(x.auditors)-1]
	switch {
	case p == capability.Add:
		x.numbers[m.Name] = len(x.numbers) + 1
	case p == capability.Replace:
		x.replaced[m.Name]++
	case auditor == m.Name:
		auditor = others[0].Name
	}
	x.auditors = append(x.auditors, auditor)
	x.mu.Unlock()
	change := governance.Change{Action: governance.Action(p.String()), Name: m.Name, Policies: x.Policies()}
	if p != capability.Remove {
		key := signing.Of(x.Key(m.Name)).String()
		change.PeerURLs = []string{strings.Replace(m.PeerURL(), "://", "://"+key+"@", 1)}
	}
	return x.enact(ctx, change, others)
}

// ChangePolicies is a procedure that appoints another auditor.
func (x *Charter) ChangePolicies(ctx context.Context, r *rng.Source) error {
	next := x.cluster.Pick(r).Name
	x.mu.Lock()
	if last := x.auditors[len(x.auditors)-1]; last == "" || last == next {
		x.mu.Unlock()
		return rig.ErrSkipped
	}
	x.auditors = append(x.auditors, next)
	x.mu.Unlock()
	x.cluster.Logf("make %s the auditor", next)
	return x.enact(ctx, governance.Change{Action: governance.SetPolicies, Policies: x.Policies()}, x.cluster.Machines())
}

// enact has the operators of some members approve a change, again and again, until it is complete at one of them.
func (x *Charter) enact(ctx context.Context, change governance.Change, at []*rig.Machine) error {
	x.mu.Lock()
	era := uint64(len(x.auditors))
	x.mu.Unlock()
	return x.cluster.Retry(ctx, func(ctx context.Context) error {
		errs := make([]error, len(at))
		var operators sync.WaitGroup
		for i, m := range at {
			operators.Go(func() { errs[i] = x.approveAt(ctx, m, change, era) })
		}
		if operators.Wait(); slices.Contains(errs, nil) {
			return nil
		}
		return errors.Join(errs...)
	})
}

// approveAt returns nil if a member has completed the change to an era.
func (x *Charter) approveAt(ctx context.Context, m *rig.Machine, change governance.Change, era uint64) error {
	c := consortiumClient(x.cluster, m)
	config, err := c.Configuration(ctx)
	switch {
	case err != nil:
	case config.Era > era:
		x.cluster.Failf("%s is in era %d, but the operators have approved only %d changes", m, config.Era, era-1)
	case config.Era == era && config.Settled:
		return nil
	default:
		if _, err = c.Approve(ctx, x.operator, config, change); err == nil {
			err = errors.New("the change is not complete")
		}
	}
	return fmt.Errorf("at %s: %w", m, err)
}
