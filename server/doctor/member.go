package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"althing/server/zones"
)

// A Member is the status that one member reports.
type Member struct {
	Name     string        `json:"name"`
	ID       string        `json:"id,omitempty"` // as etcdctl prints it
	URL      string        `json:"url"`
	Error    string        `json:"error,omitempty"` // why it did not answer
	Protocol string        `json:"protocol,omitempty"`
	Leader   string        `json:"leader,omitempty"` // that it follows
	Applied  uint64        `json:"applied,omitempty"`
	Zone     string        `json:"zone,omitempty"`
	Ahead    time.Duration `json:"-"` // its clock, before that of this machine
	Doubt    time.Duration `json:"-"` // by how much Ahead may be wrong, either way

	Uptime  time.Duration `json:"-"`
	metrics map[string]*dto.MetricFamily
	others  []contact
	repairs repairs
	changes changes
	network *network // nil unless it belongs to an open one

	zones         *zones.Report
	labelsPending string
	pendingFlags  []string
	zoneShortages []string
}

type contact struct {
	Member     string   `json:"member"`
	ClientURLs []string `json:"clientURLs"`
	Zone       string   `json:"zone"`
}

// An explanation is what a member answers at whyPath.
type explanation struct {
	Member   string    `json:"member"`
	Protocol string    `json:"protocol"`
	Leader   string    `json:"leader"`
	Applied  uint64    `json:"applied"`
	Time     time.Time `json:"time"`
	Members  []contact `json:"members"`
	Network  *network  `json:"network"`
	repairs
	changes

	Zones         *zones.Report `json:"zones"`
	LabelsPending string        `json:"labelsPending"`
	PendingFlags  []string      `json:"pendingFlags"`
	ZoneShortages []string      `json:"zoneShortages"`
}

const (
	whyPath     = "/why"
	metricsPath = "/metrics"
	// maxAnswer bounds an answer, in bytes: a member has some 200 KB of metrics.
	maxAnswer = 16 << 20
)

// Ask asks the members at some URLs, and all others that they know.
func Ask(ctx context.Context, client *http.Client, urls []string) []*Member {
	var all []*Member
	for _, u := range urls {
		all = append(all, &Member{Name: u, URL: u})
	}
	askAll(ctx, client, all)
	known := make(map[string]bool)
	all = slices.DeleteFunc(all, func(m *Member) bool { // two URLs may be of one member
		twice := known[m.Name]
		known[m.Name] = true
		return twice
	})
	var more []*Member
	for _, m := range all {
		for _, o := range m.others {
			if known[o.Member] {
				continue
			}
			known[o.Member] = true
			next := &Member{Name: o.Member}
			if len(o.ClientURLs) > 0 {
				next.URL = o.ClientURLs[0]
			}
			more = append(more, next)
		}
	}
	for _, m := range all { // a URL that does not answer belongs to one of those that others know
		if m.Error != "" {
			more = slices.DeleteFunc(more, func(o *Member) bool {
				if o.URL == m.URL {
					m.Name = o.Name
				}
				return o.URL == m.URL
			})
		}
	}
	askAll(ctx, client, more)
	all = append(all, more...)
	learnZones(all)
	slices.SortStableFunc(all, func(a, b *Member) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// learnZones takes the zones from the member lists, which also have the members that do not answer.
func learnZones(all []*Member) {
	zoneOf := make(map[string]string)
	for _, m := range all {
		for _, o := range m.others {
			if o.Member == m.Name || zoneOf[o.Member] == "" {
				zoneOf[o.Member] = o.Zone
			}
		}
	}
	for _, m := range all {
		m.Zone = zoneOf[m.Name]
	}
}

func askAll(ctx context.Context, client *http.Client, all []*Member) {
	var calls sync.WaitGroup
	for _, m := range all {
		calls.Go(func() {
			if err := m.ask(ctx, client); err != nil {
				m.Error = err.Error()
			}
		})
	}
	calls.Wait()
}

func (m *Member) ask(ctx context.Context, client *http.Client) error {
	if m.URL == "" {
		return errors.New("it has never started")
	}
	began := time.Now()
	body, header, err := get(ctx, client, m.URL+whyPath)
	took := time.Since(began)
	if err != nil {
		return err
	}
	var said explanation
	if json.Unmarshal(body, &said) != nil || said.Member == "" {
		return errors.New("that is not an Althing member, or it runs an earlier release")
	}
	m.Name, m.Protocol, m.Leader, m.Applied, m.others = said.Member, said.Protocol, said.Leader, said.Applied,
		said.Members
	m.Doubt, m.repairs, m.network = took/2, said.repairs, said.Network
	m.zones, m.labelsPending, m.changes = said.Zones, said.LabelsPending, said.changes
	m.pendingFlags, m.zoneShortages = said.PendingFlags, said.ZoneShortages
	if said.Time.IsZero() { // a member of an earlier release
		if said.Time, err = http.ParseTime(header.Get("Date")); err != nil {
			return fmt.Errorf("read its clock: %w", err)
		}
		said.Time, m.Doubt = said.Time.Add(time.Second/2), m.Doubt+time.Second/2
	}
	m.Ahead = said.Time.Sub(began.Add(took / 2))
	if body, _, err = get(ctx, client, m.URL+metricsPath); err != nil {
		return fmt.Errorf("ask for its metrics: %w", err)
	}
	return m.learn(string(body), said.Time)
}

// learn reads the metrics of a member.
func (m *Member) learn(text string, now time.Time) (err error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	if m.metrics, err = parser.TextToMetricFamilies(strings.NewReader(text)); err != nil {
		return fmt.Errorf("read its metrics: %w", err)
	}
	m.each("etcd_server_id", func(labels map[string]string, _ float64) { m.ID = labels["server_id"] })
	m.Uptime = now.Sub(moment(m.value("process_start_time_seconds")))
	return nil
}

func get(ctx context.Context, client *http.Client, from string) ([]byte, http.Header, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return nil, nil, err
	}
	answer, err := client.Do(q)
	var failed *url.Error
	if errors.As(err, &failed) {
		switch {
		case failed.Timeout():
			return nil, nil, fmt.Errorf("no response within %v", client.Timeout)
		case errors.Is(failed.Err, io.EOF):
			return nil, nil, errors.New("the connection was closed: a member with TLS needs a URL with https://")
		}
		return nil, nil, failed.Err // without the URL
	}
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = errors.New(answer.Status)
	}
	return b, answer.Header, err
}

// each calls f with every value of a metric: a histogram has its count.
func (m *Member) each(name string, f func(labels map[string]string, value float64)) {
	for _, x := range m.metrics[name].GetMetric() {
		labels := make(map[string]string)
		for _, l := range x.GetLabel() {
			labels[l.GetName()] = l.GetValue()
		}
		f(labels, x.GetGauge().GetValue()+x.GetCounter().GetValue()+x.GetUntyped().GetValue()+
			float64(x.GetHistogram().GetSampleCount()))
	}
}

// value returns the sum of all values of a metric; 0 if the member does not have it.
func (m *Member) value(name string) (sum float64) {
	m.each(name, func(_ map[string]string, v float64) { sum += v })
	return sum
}

// quantile returns a time that so many of the measured ones do not exceed, and how many there are.
func (m *Member) quantile(name string, q float64) (time.Duration, uint64) {
	for _, x := range m.metrics[name].GetMetric() {
		h := x.GetHistogram()
		for _, b := range h.GetBucket() {
			if float64(b.GetCumulativeCount()) >= q*float64(h.GetSampleCount()) {
				return time.Duration(b.GetUpperBound() * float64(time.Second)), h.GetSampleCount()
			}
		}
	}
	return 0, 0
}

// now returns the time of the answer, by the clock of the member.
func (m *Member) now() time.Time { return moment(m.value("process_start_time_seconds")).Add(m.Uptime) }

func moment(unix float64) time.Time { return time.UnixMilli(int64(unix * 1000)) }
