package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/terminal"
	"althing/server/member"
	"althing/server/zones"
)

// A listedMember is an entry of the cluster's member list.
type listedMember struct {
	Name       string   `json:"name"` // empty until the member has started
	ID         string   `json:"id"`   // hexadecimal, as other commands take it
	Learner    bool     `json:"learner"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`

	Zone           string `json:"zone,omitempty"`
	LeaderPriority *int   `json:"leaderPriority,omitempty"` // nil: the default
}

// members returns the member list by name. It is one member's copy, so that it is available without a quorum.
func (f *clusterFlags) members() ([]listedMember, error) {
	r, err := request(f, func(ctx context.Context, c *clientv3.Client) (*clientv3.MemberListResponse, error) {
		return c.MemberList(ctx, clientv3.WithSerializable())
	})
	if err != nil {
		return nil, err
	}
	list := make([]listedMember, len(r.Members))
	for i, m := range r.Members {
		list[i] = listedMember{Name: m.Name, ID: fmt.Sprintf("%x", m.ID), Learner: m.IsLearner, PeerURLs: m.PeerURLs,
			ClientURLs: append([]string{}, m.ClientURLs...)}
	}
	if i := slices.IndexFunc(r.Members, func(m *pb.Member) bool { return m.ID == r.Header.GetMemberId() }); i >= 0 {
		f.addLabels(list, r.Members[i])
	}
	slices.SortStableFunc(list, func(a, b listedMember) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

// labelsTimeout bounds the question for the labels, without which a member list is still useful.
const labelsTimeout = time.Second

// addLabels asks a member over HTTP for the zones and leader priorities, which etcd's member list has no fields for. It
// leaves them out if that fails, as it does with etcd itself.
func (f *clusterFlags) addLabels(list []listedMember, from *pb.Member) {
	client, err := f.HTTP(min(f.Timeout, labelsTimeout))
	if err != nil || len(from.ClientURLs) == 0 {
		return
	}
	defer client.CloseIdleConnections()
	w, err := member.AskWhy(context.Background(), client, from.ClientURLs[0])
	if err != nil || w.Member != from.Name {
		return
	}
	for _, c := range w.Members {
		if i := slices.IndexFunc(list, func(m listedMember) bool { return m.Name == c.Member }); i >= 0 {
			list[i].Zone, list[i].LeaderPriority = c.Zone, c.LeaderPriority
		}
	}
}

// MemberList is the command althing member list.
type MemberList struct{ clusterFlags }

// Run prints the members.
func (l *MemberList) Run(to *terminal.Output) error {
	list, err := l.members()
	if err != nil {
		return err
	}
	if l.json() {
		return to.JSON(map[string]any{"members": list})
	}
	rows := [][]string{{"NAME", "ID", "ROLE", "PEER URLS", "CLIENT URLS"}}
	labelled := slices.ContainsFunc(list, func(m listedMember) bool { return m.Zone != "" || m.LeaderPriority != nil })
	if labelled {
		rows[0] = append(rows[0], "ZONE", "PRIORITY")
	}
	for _, m := range list {
		role := "voter"
		if m.Learner {
			role = "learner"
		}
		peers, clients := strings.Join(m.PeerURLs, ","), strings.Join(m.ClientURLs, ",")
		row := []string{m.Name, m.ID, role, peers, clients}
		if labelled {
			row = append(row, m.Zone, fmt.Sprint(*cmp.Or(m.LeaderPriority, new(zones.Priority(0).Level()))))
		}
		rows = append(rows, row)
	}
	return printTable(to, rows)
}

// printTable aligns the rows in columns, with a dash for an empty cell.
func printTable(to *terminal.Output, rows [][]string) error {
	w := tabwriter.NewWriter(to.Out, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for i := range row {
			row[i] = cmp.Or(field(row[i]), "-")
		}
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	return w.Flush()
}
