package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"althing/process"
	"althing/server/evidence"
	"althing/server/member/deploy"
	"althing/server/zones"
)

// WhyPath is the route at which a member reports what it is waiting for, as a Waiting in JSON.
const WhyPath = "/why"

// whyTimeout bounds how long the member's group may take to explain itself.
const whyTimeout = 2 * time.Second

// Waiting says what a member waits for, and how far it is.
type Waiting struct {
	Member   string `json:"member"`
	Protocol string `json:"protocol"`
	Waits    bool   `json:"waits"` // an entry is not yet committed, or not applied here
	Text     string `json:"text"`  // the explanation
	Leader   string `json:"leader"`
	Applied  uint64 `json:"applied"` // index of an entry

	// Era and LastReplica say which changes the member has applied: the era of a consortium, and the highest replica ID
	// that has been assigned.
	Era         uint64     `json:"era,omitempty"`
	LastReplica process.ID `json:"lastReplica,omitempty"`

	PeerURLs []string `json:"peerURLs,omitempty"` // of this member

	Time    time.Time `json:"time"`    // by its clock
	Members []Contact `json:"members"` // all of the cluster

	// Network is nil unless the member belongs to an open network. Members then has only its founders.
	Network *deploy.NetworkStatus `json:"network,omitempty"`

	Zones *zones.Report `json:"zones,omitempty"` // nil if no member has a zone
	// LabelsPending says why the PendingFlags of this member, --zone or --leader-priority, have no effect yet.
	LabelsPending string   `json:"labelsPending,omitempty"`
	PendingFlags  []string `json:"pendingFlags,omitempty"`
	// ZoneShortages describe the buckets that declare more copies in a zone than it has members.
	ZoneShortages []string `json:"zoneShortages,omitempty"`

	Repairs           []deploy.Repair `json:"repairs,omitempty"` // the recent ones
	UnfinishedRepairs []string        `json:"unfinishedRepairs,omitempty"`
}

// A Contact says where clients reach a member, and has its labels.
type Contact struct {
	Member         string   `json:"member"`
	ClientURLs     []string `json:"clientURLs"`
	Zone           string   `json:"zone,omitempty"`
	LeaderPriority *int     `json:"leaderPriority,omitempty"` // nil: the default
}

// maxWhy bounds an answer at WhyPath, in bytes.
const maxWhy = 1 << 20

// AskWhy asks the member at a client or metrics URL what it waits for.
func AskWhy(ctx context.Context, client *http.Client, at string) (*Waiting, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(at, "/")+WhyPath, nil)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(r)
	var failed *url.Error
	if errors.As(err, &failed) {
		switch {
		case failed.Timeout():
			return nil, fmt.Errorf("nothing came within %v", client.Timeout)
		case errors.Is(failed.Err, io.EOF):
			return nil, errors.New("the connection was closed: a member with TLS needs an URL with https://")
		}
		return nil, failed.Err // without the URL
	}
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, maxWhy))
	if err != nil {
		return nil, err
	}
	w := new(Waiting)
	if json.Unmarshal(b, w) != nil || w.Member == "" {
		return nil, fmt.Errorf("%s: that is no member of Althing, or one of an earlier release", answer.Status)
	}
	return w, nil
}

func (d *diagnostics) serveWhy(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), whyTimeout)
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(d.waiting(ctx)) // A write fails only if the client is gone.
}

func (d *diagnostics) waiting(ctx context.Context) *Waiting {
	h := d.host
	names := h.Names()
	st, _ := h.Group.Status()
	w := &Waiting{Member: h.Name, Protocol: h.Protocol.Name, Leader: names[st.Leader], Applied: h.Group.Applied()}
	w.PeerURLs, w.Repairs, w.UnfinishedRepairs = h.PeerURLs, h.Repairs.Recent(), h.Repairs.Unfinished()
	for _, r := range h.Store.Members() {
		c := Contact{Member: names[process.ID(r.Replica)], ClientURLs: r.ClientURLs, Zone: r.Zone}
		if r.Priority != 0 {
			c.LeaderPriority = new(r.Priority.Level())
		}
		w.Members = append(w.Members, c)
	}
	w.Network = d.mode.Network()
	w.describeZones(h, d.mode)
	why, err := h.Group.Explain(ctx)
	if why = evidence.Named(why, names); err != nil {
		why = fmt.Sprintf("the member is too busy to say what it waits for: %v", err)
	}
	if w.Text = why; why == "" {
		w.Text = d.waitsFor(&st, w)
	}
	store := d.mode.Progress(ctx)
	w.Era, w.LastReplica = store.Era, h.Store.LastReplica()
	if store.Waits != "" {
		w.Text = strings.TrimSuffix(store.Waits+"; "+w.Text, "; ")
	}
	if w.Waits = w.Text != ""; !w.Waits {
		w.Text = fmt.Sprintf("nothing waits; %s leads, entry %d is applied", w.Leader, w.Applied)
	}
	if n := w.Network; n != nil {
		w.Text += fmt.Sprintf("; network %s, block %d of %d, peers: %d", n.ID, n.Height, n.Target, len(n.Peers))
	}
	if why == "" {
		w.Text += d.silent(names)
	}
	w.Text += d.peerHints(names)
	w.Time = h.Clock.Date()
	return w
}

// waitsFor says what a member waits for if its protocol gives no explanation; "" means nothing.
func (d *diagnostics) waitsFor(st *process.Status, w *Waiting) string {
	h := d.host
	requests := h.Group.Pending()
	switch {
	case st.Role == process.Recovering:
		return "the member has lost its state, and waits for that of the others"
	case st.Leader == 0 && requests > 0:
		return fmt.Sprintf("no leader is known; requests that wait for one: %d", requests)
	case st.Leader == 0:
		return "no leader is known"
	case h.Protocol.Facts.Seals && st.Last > st.Commit:
		return fmt.Sprintf("entries after %d wait for more blocks to confirm them; the last one is %d", st.Commit,
			st.Last)
	case st.Leader == h.Self.Replica() && st.Last > st.Commit:
		return fmt.Sprintf("entries after %d wait for more members to store them; the last one is %d", st.Commit,
			st.Last)
	case w.Applied < st.Commit:
		return fmt.Sprintf("entries after %d are committed, and wait to be applied here; the last one is %d", w.Applied,
			st.Commit)
	case requests > 0:
		return fmt.Sprintf("%s leads; requests of this member that wait for it: %d", w.Leader, requests)
	}
	return ""
}

// silence is how long a member may leave pings unanswered before it is named: there is one each second.
const silence = 3 * time.Second

// silent names the other members that do not answer this one.
func (d *diagnostics) silent(names map[process.ID]string) string {
	h := d.host
	var b strings.Builder
	for _, p := range h.Node.Peers() {
		gone, name := time.Since(p.Heard), names[p.ID]
		switch {
		case name == "" || p.ID == h.Self.Replica() || p.Connected && gone < silence:
		case p.Heard.IsZero():
			fmt.Fprintf(&b, "; nothing heard of %s yet", name)
		default:
			fmt.Fprintf(&b, "; nothing heard of %s for %v", name, gone.Round(time.Second/10))
		}
	}
	return b.String()
}

// peerHints names each member whose peer URL seems to lead to an HTTP proxy, as clauses that each begin with "; ".
func (d *diagnostics) peerHints(names map[process.ID]string) string {
	var b strings.Builder
	for _, p := range d.host.Node.Peers() {
		if name := names[p.ID]; name != "" && p.Hint != "" {
			fmt.Fprintf(&b, "; cannot reach %s at %s: %s", name, p.Addr, p.Hint)
		}
	}
	return b.String()
}
