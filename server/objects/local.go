package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/kv"
	"althing/server/node"
)

// A Local is the Store of a running member.
type Local struct {
	data    *node.LeaderlessReplica
	self    process.ID
	members func() []process.ID
	metrics *metrics
	clock   *clusterClock
	text    bool                     // the store understands text alone
	agreed  atomic.Pointer[kv.Store] // that has the properties of buckets; see NewAgreed
	upgrade upgrade
	horizon horizon

	// Releases returns those of the other members. It must be set before the first request.
	Releases func() []Release
	// Full, if set, returns why this node has no space for writes, or "" if it has. Deletes are always accepted.
	Full func() string
	// Zone is the one that this member was started with.
	Zone string
	// WritesLost, if set, reports whether a rebuild has left writes unrecovered that no operator has acknowledged yet.
	WritesLost func() bool
}

// NewLocal returns the store of a node. members returns those of the cluster, and clocks reads the
// member's wall clock, as the time since 1970, and its monotonic clock.
func NewLocal(
	data *node.LeaderlessReplica, self process.ID, members func() []process.ID,
	clocks func() (wall, monotonic time.Duration),
) *Local {
	l := &Local{data: data, self: self, members: members, clock: newClusterClock(clocks)}
	l.metrics = newMetrics(l.metricSources())
	data.SetDate(func() time.Duration { t, _ := l.clock.now(); return t })
	l.text = !data.HasRecords()
	data.Answer(l.answer)
	return l
}

// Do implements Store.
func (l *Local) Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	began := time.Now()
	do := l.doAdapted
	if l.text {
		do = l.doText
	}
	if why := l.full(c.Verb); why != "" {
		do = func(context.Context, *dynamo.Command) (*dynamo.Answer, error) {
			return nil, &Refusal{Why: Busy, Text: why}
		}
	}
	a, err := do(ctx, c)
	l.metrics.observe(c.Verb, time.Since(began), err)
	return a, err
}

// full returns why this node has no room for a request.
func (l *Local) full(verb string) string {
	if l.Full == nil || verb != "put" && verb != "change" {
		return ""
	}
	return l.Full()
}

func (l *Local) doAdapted(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	c, err := l.adapt(*c)
	if err != nil {
		return nil, err
	}
	return l.do(ctx, c)
}

func (l *Local) do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	cmd, _ := c.AppendBinary(make([]byte, 0, len(c.Key)+len(c.Value)+64)) // never fails
	b, err := l.data.Do(ctx, process.Command, cmd)
	if err != nil {
		return nil, explain(err)
	}
	a := new(dynamo.Answer)
	if err := a.UnmarshalBinary(b); err != nil {
		return nil, err
	}
	return a, nil
}

var reasons = map[process.Reason]Reason{
	process.Invalid: Invalid, process.Unsupported: Invalid, process.Behind: Behind,
	process.Busy: Busy, process.Changing: Busy, process.TooFew: TooFew, process.NotLeader: TooFew,
}

// explain translates an error of the node into a Refusal or ErrUnsure.
func explain(err error) error {
	var refused *node.RefusedError
	var unsure *node.UnsureError
	switch {
	case errors.As(err, &refused):
		r := &Refusal{Why: reasons[refused.Why], Text: refused.Text}
		if r.Text == "" {
			r.Text = "refused: " + refused.Why.String()
		}
		return r
	case errors.As(err, &unsure):
		return fmt.Errorf("%w: %s", ErrUnsure, unsure.Text)
	case errors.Is(err, node.ErrBusy):
		return &Refusal{Why: Busy, Text: "too many requests are under way"}
	case errors.Is(err, node.ErrLost), errors.Is(err, node.ErrClosed):
		return errors.Join(ErrUnsure, err)
	}
	return err
}

// The kinds of peer RPC.
const (
	askKeys byte = iota + 1
	askHolding
	askDurable
	askKeyPage
)

// answer handles a peer RPC.
func (l *Local) answer(ctx context.Context, _ process.ID, question []byte) []byte {
	d := wire.Decoder{B: question}
	kind := d.Byte()
	switch kind {
	case askDurable:
		revision, store := int64(d.Uint()), l.agreed.Load()
		if !d.Done() || store == nil || store.AwaitDurable(ctx, revision) != nil {
			return nil
		}
		return []byte{askDurable}
	case askHolding:
		h, err := l.holding()
		b, _ := json.Marshal(&h) // Numbers and strings always marshal.
		if err != nil {
			return nil
		}
		return b
	}
	return l.answerKeys(ctx, kind, &d)
}

// A Holding summarizes a node's partition replicas and pending handoffs.
type Holding struct {
	Role    string    `json:"role"`    // node, removed, or blank: it has not heard of the others yet
	Parts   int       `json:"parts"`   // partition replicas that it owns, counted once per replication factor
	Leaving int       `json:"leaving"` // parts that it no longer owns, and that not all owners have yet
	Hints   int64     `json:"hints"`   // keys that await hinted handoff
	Clock   time.Time `json:"clock"`
	Sending int       `json:"sending"` // parts that it owns, and still has to compare with a new owner
	Awaited int       `json:"awaited"` // members that are up, and have yet to send it its new parts
	// Version counts the changes of the ring that it knows. Members of release 0.2 report 0.
	Version uint64 `json:"version"`
	// Rebuilding says that it fetches partitions that it has lost to disk damage.
	Rebuilding bool `json:"rebuilding,omitempty"`
	// Bootstrapping says that some member, up or down, has yet to send it its new parts.
	Bootstrapping bool `json:"bootstrapping,omitempty"`
	// Restored says that it has started from a backup, and still holds all of its keys.
	Restored bool `json:"restored,omitempty"`
	// Zoning is a digest of the zones and placements in its ring; 0 if there are none.
	Zoning uint64 `json:"zoning,omitempty"`
	// ConfiguredZone is its --zone, which the member list and the ring may not have yet.
	ConfiguredZone string `json:"configuredZone,omitempty"`
}

func (l *Local) holding() (h Holding, err error) {
	err = l.data.Inspect(func(p process.Process) {
		st := p.Status()
		h.Role, h.Version = st.Role, st.Epoch
		if r, ok := p.(*dynamo.Replica); ok {
			s := r.Report()
			h.Parts, h.Leaving, h.Hints, h.Sending, h.Awaited = s.Places, s.Leaving, s.Hints, s.Sending, s.Awaited
			h.Rebuilding, h.Bootstrapping, h.Restored, h.Zoning = s.Rebuilding, s.Bootstrapping, s.Restored, s.Zoning
		}
	})
	wall, _ := l.clock.read()
	h.Clock, h.ConfiguredZone = time.Unix(0, int64(wall)), l.Zone
	return h, err
}

// holdingTimeout bounds the wait for a node that is connected but silent, such as a hung process.
const holdingTimeout = 2 * time.Second

// HoldingOf returns what a node has.
func (l *Local) HoldingOf(ctx context.Context, id process.ID) (h Holding, err error) {
	if id == l.self {
		return l.holding()
	}
	ctx, cancel := context.WithTimeout(ctx, holdingTimeout)
	defer cancel()
	b, err := l.data.Ask(ctx, id, []byte{askHolding})
	if err == nil {
		err = json.Unmarshal(b, &h)
	}
	return h, err
}

// Report returns the statistics of this node's Dynamo process.
func (l *Local) Report() (r dynamo.Report, err error) {
	err = l.data.Inspect(func(p process.Process) {
		if d, ok := p.(*dynamo.Replica); ok {
			r = d.Report()
		}
	})
	return r, err
}

// Stats implements Store.
func (l *Local) Stats() map[string]any {
	r, err := l.Report()
	if err != nil {
		return nil
	}
	return map[string]any{
		"places": r.Places, "places_leaving": r.Leaving, "hints": r.Hints, "requests_pending": l.data.Pending(),
		"members_down": len(r.Down), "siblings_total": r.Siblings, "read_repairs_total": r.Repairs,
		"comparisons_total": r.Comparisons, "keys_exchanged_total": r.Exchanged,
		"hints_handed_over_total": r.HandedOver,
	}
}
