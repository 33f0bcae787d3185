package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/terminal"
)

// A listedMember is an entry of the cluster's member list.
type listedMember struct {
	Name       string   `json:"name"` // empty until the member has started
	ID         string   `json:"id"`   // hexadecimal, as other commands take it
	Learner    bool     `json:"learner"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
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
	slices.SortStableFunc(list, func(a, b listedMember) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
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
	for _, m := range list {
		role := "voter"
		if m.Learner {
			role = "learner"
		}
		peers, clients := strings.Join(m.PeerURLs, ","), strings.Join(m.ClientURLs, ",")
		rows = append(rows, []string{m.Name, m.ID, role, peers, clients})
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
