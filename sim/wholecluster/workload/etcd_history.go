package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/history"
	"althing/history/format"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// An etcdHistory streams the calls and responses of etcd clients to a file that althing check reads. It also checks
// that revisions never go back.
type etcdHistory struct {
	cluster *rig.Cluster
	name    string
	file    io.Writer

	mu       sync.Mutex
	lines    bytes.Buffer
	now      time.Duration
	calls    int
	revision int64 // the highest in any response
}

// An etcdEvent is one line of an etcdHistory.
type etcdEvent struct {
	Process  int           `json:"process"`
	Type     string        `json:"type"`
	F        string        `json:"f"`
	Key      string        `json:"key,omitempty"`
	Value    any           `json:"value"`
	Time     time.Duration `json:"time"`
	Member   string        `json:"member"`
	Revision int64         `json:"revision,omitempty"`
	Error    string        `json:"error,omitempty"`
}

// An etcdCall is a request without a response.
type etcdCall struct {
	history *etcdHistory
	event   etcdEvent
	floor   int64 // the highest revision that any client had seen before the call
}

func newEtcdHistory(c *rig.Cluster, name string) *etcdHistory {
	return &etcdHistory{cluster: c, name: name, file: c.File(name)}
}

// add appends an event. The caller holds mu. Virtual time stands still between a response and the next call, so each
// event gets its own nanosecond: otherwise the checker would take the two requests for concurrent.
func (h *etcdHistory) add(e etcdEvent) {
	h.now = max(h.now+1, h.cluster.Elapsed())
	e.Time = h.now
	if err := json.NewEncoder(io.MultiWriter(&h.lines, h.file)).Encode(e); err != nil {
		h.cluster.Failf("write %s: %v", h.name, err)
	}
}

func (h *etcdHistory) invoke(c etcdSession, f, key string, value any) etcdCall {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := etcdEvent{Process: c.id, Type: "invoke", F: f, Key: key, Value: value, Member: c.machine.Name}
	h.calls++
	h.add(e)
	return etcdCall{h, e, h.revision}
}

// generation rises after every n calls. Workloads then move on to new keys, which bounds the work of the checker.
func (h *etcdHistory) generation(n int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.calls / n
}

// unknown records a request that failed, and so may or may not take effect.
func (c etcdCall) unknown(err error) {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.event.Type, c.event.Error = "info", err.Error()
	c.history.add(c.event)
}

// complete records a response of type ok or fail. One that changed a key must have a new revision.
func (c etcdCall) complete(outcome string, value any, revision int64, changed bool) {
	h := c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	c.event.Type, c.event.Value, c.event.Revision = outcome, value, revision
	h.add(c.event)
	h.revision = max(h.revision, revision)
	if revision < c.floor || changed && revision == c.floor {
		h.cluster.Failf("the revision went back: %+v in %s was called after a response with revision %d",
			c.event, h.name, c.floor)
	}
}

// replay parses the history as althing check does.
func (h *etcdHistory) replay(add func(*history.Event) error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.revision == 0 {
		return fmt.Errorf("no request in %s succeeded", h.name)
	}
	return format.Read(bytes.NewReader(h.lines.Bytes()), format.JSON, add)
}

// An etcdSession is the connection of one of a workload's clients to a machine.
type etcdSession struct {
	*clientv3.Client
	id      int
	machine *rig.Machine
}

// connectEtcd picks a machine. It prefers those that run, since a request to another one only waits for its timeout.
func connectEtcd(c *rig.Cluster, id int, r *rng.Source) (etcdSession, error) {
	m := c.Pick(r)
	for try := 0; try < 3 && m.Member() == nil; try++ {
		m = c.Pick(r)
	}
	client, err := c.Etcd(m)
	return etcdSession{client, id, m}, err
}

// etcdBursts runs n clients until ctx ends. They all wake at multiples of period, and each calls step a few times in
// a row, at any machine. So requests overlap and follow each other closely, although the mean rate is low.
func etcdBursts(ctx context.Context, c *rig.Cluster, name string, n int, period time.Duration,
	step func(context.Context, etcdSession, *rng.Source)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			r := c.Random(fmt.Sprint(name, i))
			for rig.Sleep(ctx, period-c.Elapsed()%period+r.Between(0, 4*c.NetLatency)) {
				// Impatient clients cancel requests at every stage, and move on to the members that still serve.
				burst, cancel := context.WithTimeout(context.Background(), r.Span(c.Heartbeat, c.RequestTimeout()))
				for left := 1 + r.Below(4); left > 0 && burst.Err() == nil; left-- {
					if session, err := connectEtcd(c, i, r); err == nil {
						step(burst, session, r)
					}
				}
				cancel()
			}
		})
	}
	all.Wait()
}
