package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/internal/terminal"
	"althing/protocol/nakamoto"
	"althing/server/member"
)

// memberTimeout bounds the question to one member, which may be down.
const memberTimeout = 3 * time.Second

// Status is the command althing status.
type Status struct{ clusterFlags }

// Help describes the output.
func (*Status) Help() string {
	return `Asks each member at its client URL for its role and its applied index, and exits with 1 if one does not ` +
		`answer or has no leader. Only --endpoints receive the password. For a diagnosis, use althing doctor. ` +
		`In a Dynamo-style cluster this is the state of the meta group; the store takes writes without it.`
}

// A memberStatus is what a member reports about itself.
type memberStatus struct {
	listedMember
	// State is leader, follower, learner, miner, no leader, no peers, syncing, not started or unreachable.
	State    string `json:"state"`
	Healthy  bool   `json:"healthy"`
	Protocol string `json:"protocol,omitempty"`
	Leader   string `json:"leader,omitempty"`
	Applied  uint64 `json:"applied,omitempty"` // index of a log entry
	Error    string `json:"error,omitempty"`
	open     bool   // it belongs to an open network
}

// Run prints the status of each member.
func (s *Status) Run(to *terminal.Output) error {
	list, err := s.members()
	if err != nil {
		return err
	}
	client, err := s.HTTP(min(s.Timeout, memberTimeout))
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	all := make([]memberStatus, len(list))
	var asking sync.WaitGroup
	for i, m := range list {
		asking.Go(func() { all[i] = askStatus(client, m) })
	}
	asking.Wait()
	if !slices.ContainsFunc(all, func(m memberStatus) bool { return m.Protocol != "" && !m.open }) {
		all = append(all, s.unregistered(client)...)
	}
	healthy := 0
	var urls []string // for doctor, which needs members: --endpoints may be a proxy
	for _, m := range all {
		urls = append(urls, m.ClientURLs...)
		if m.Healthy {
			healthy++
		}
	}
	if err := s.print(all, healthy, to); err != nil || healthy == len(all) {
		return err
	}
	return fmt.Errorf("%d of %d members are healthy: `althing doctor --endpoints=%s%s` says what to do", healthy,
		len(all), field(strings.Join(urls, ",")), s.Args())
}

// unregistered returns the status of the endpoints that are miners of an open network, and not in its member list.
func (s *Status) unregistered(client *http.Client) (all []memberStatus) {
	for _, url := range strings.Split(strings.Join(s.Endpoints, ","), ",") {
		if !strings.Contains(url, "://") {
			url = s.Scheme() + url
		}
		w, err := member.AskWhy(context.Background(), client, url)
		if err == nil && w.Network != nil && !w.Network.Registered {
			all = append(all, askStatus(client, listedMember{Name: w.Member, ID: "-", PeerURLs: w.PeerURLs,
				ClientURLs: []string{url}}))
		}
	}
	return all
}

// askStatus uses a route that needs no login: a member that is shown a password can act as its user.
func askStatus(client *http.Client, m listedMember) memberStatus {
	s := memberStatus{listedMember: m, State: "not started"}
	for _, url := range m.ClientURLs {
		w, err := member.AskWhy(context.Background(), client, url)
		if err == nil && w.Member != m.Name { // A URL with localhost leads to whatever runs on this machine.
			err = fmt.Errorf("%s is member %q", url, w.Member)
		}
		if err != nil {
			s.State, s.Error = "unreachable", err.Error()
			continue
		}
		s = memberStatus{listedMember: m, Healthy: w.Leader != "", Protocol: w.Protocol, Leader: w.Leader,
			Applied: w.Applied, open: w.Network != nil}
		switch {
		case w.Leader == "" && s.open && len(w.Network.Peers) == 0:
			s.State = "no peers"
		case w.Leader == "" && s.open:
			s.State = "syncing"
		case w.Leader == "":
			s.State = "no leader"
		case w.Protocol == nakamoto.Protocol.Name: // Each member proposes blocks.
			s.State = "miner"
		case w.Leader == m.Name:
			s.State = "leader"
		case m.Learner:
			s.State = "learner"
		default:
			s.State = "follower"
		}
		break
	}
	return s
}

func (s *Status) print(all []memberStatus, healthy int, to *terminal.Output) error {
	if s.json() {
		return to.JSON(map[string]any{"healthy": healthy == len(all), "members": all})
	}
	rows := [][]string{{"NAME", "ID", "STATE", "PROTOCOL", "APPLIED", "CLIENT URLS"}}
	for _, m := range all {
		applied := ""
		if m.Protocol != "" {
			applied = strconv.FormatUint(m.Applied, 10)
		}
		rows = append(rows, []string{m.Name, m.ID, m.State, m.Protocol, applied, strings.Join(m.ClientURLs, ",")})
	}
	if err := printTable(to, rows); err != nil {
		return err
	}
	for _, m := range all {
		if m.Error != "" {
			fmt.Fprintf(to.Err, "%s: %s\n", field(cmp.Or(m.Name, m.ID)), field(m.Error))
		}
	}
	return nil
}
