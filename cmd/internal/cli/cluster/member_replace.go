package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/cmd/internal/flagutil"
	"althing/internal/terminal"
	"althing/server/capability"
)

// A replaceCommand removes a member and adds a new one under its name.
type replaceCommand struct {
	Member   string        `arg:"" help:"The lost member: its name, or its ID as etcdctl prints it."`
	PeerURLs []string      `name:"peer-urls" placeholder:"URL"`
	Timeout  time.Duration `default:"30s" help:"Time limit for all requests together."`
	Output   string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	memberFlags
}

// FlagHelp implements terminal.FlagHelper.
func (replaceCommand) FlagHelp() map[string]string {
	return map[string]string{
		"peer-urls": "Peer URLs of the new member (default: those of the lost one).",
	}
}

// A Replacement says which members were removed and added, and how to start the new one.
type Replacement struct {
	Removed string   `json:"removed,omitempty"` // IDs, as etcdctl prints them
	Added   string   `json:"added"`
	Start   []string `json:"start"` // starts the new member

	byzantine bool
}

// Run replaces the member, and prints the command that starts the new one.
func (r *replaceCommand) Run(to *terminal.Output) error {
	if _, err := flagutil.ParseURLs("peer-urls", r.PeerURLs); err != nil {
		return err
	}
	var done *Replacement
	err := r.run(r.Timeout, to, func(ctx context.Context, c *memberClient) (err error) {
		done, err = r.replace(ctx, c)
		return err
	})
	if err != nil {
		return err
	}
	if r.Output == "json" {
		return to.JSON(done)
	}
	if done.Removed != "" {
		fmt.Fprintf(to.Err, "Removed member %s.\n", done.Removed)
	}
	votes := "It becomes a voter automatically once it runs and has caught up."
	if done.byzantine {
		votes = "It counts as a voter at once. It needs its key, and --member-keys with the other members' keys."
	}
	fmt.Fprintf(to.Err, "Added member %s. %s\n"+
		"Start it on its machine with an empty data directory, these flags, and any others that %s had:\n",
		done.Added, votes, r.Member)
	fmt.Fprintln(to.Out, strings.Join(done.Start, " \\\n  "))
	return nil
}

func (r *replaceCommand) replace(ctx context.Context, c *memberClient) (*Replacement, error) {
	if c.mode.IsOpen() {
		return nil, errors.New(c.mode.ChangeRefusal(capability.Replace, capability.Target{Member: r.Member}))
	}
	old, err := r.find(c.members)
	if err != nil {
		return nil, err
	}
	lost := capability.Target{Member: cmp.Or(old.Name, r.Member)}
	if advice := c.mode.Approval(capability.Replace, lost); advice != "" {
		return nil, errors.New("the members of a consortium decide on a replacement together: " + advice)
	}
	done, urls := new(Replacement), r.PeerURLs
	if len(urls) == 0 {
		urls = old.PeerURLs
	}
	// Whatever would make the addition fail is checked before the removal.
	done.byzantine = c.mode.Cells[capability.Replace] == capability.Signed
	if done.byzantine && !slices.ContainsFunc(r.PeerURLs, hasKey) {
		return nil, fmt.Errorf("--peer-urls lacks the new member's public key: %s",
			c.mode.LostData(capability.Target{Member: r.Member}))
	}
	for _, m := range c.members {
		if m.ID != old.ID && slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(urls, u) }) {
			return nil, fmt.Errorf("member %s (%x) already has the peer URL %s: name another one with --peer-urls",
				m.Name, m.ID, strings.Join(m.PeerURLs, ","))
		}
	}
	if old.ID != 0 {
		if at := c.answers(ctx, old); at != "" {
			return nil, fmt.Errorf("member %s is still running and answers at %s: stop it first", r.Member, at)
		}
		if err := c.remove(ctx, old); err != nil {
			return nil, fmt.Errorf("remove member %s: %w", r.Member, err)
		}
		done.Removed = fmt.Sprintf("%x", old.ID)
	}
	added, err := c.add(ctx, urls)
	if err != nil {
		return nil, fmt.Errorf("add member %s: %w: to go on, run "+
			"`althing member replace %s --peer-urls=%s --endpoints=%s%s`",
			r.Member, err, r.Member, strings.Join(urls, ","), strings.Join(r.Endpoints, ","), r.Args())
	}
	done.Added = fmt.Sprintf("%x", added.Member.ID)
	done.Start = append(r.start(old, added.Member, added.Members), c.labelFlags(old.Name)...)
	if c.mode.Protocol != "" && c.mode.Protocol != "raft" {
		done.Start = append(done.Start, "--protocol="+c.mode.Protocol)
	}
	return done, nil
}

// hasKey reports whether a peer URL carries a member's public key.
func hasKey(peerURL string) bool {
	u, err := url.Parse(peerURL)
	return err == nil && u.User != nil
}

// find returns the member to replace. If it was already removed, the result has only a name.
func (r *replaceCommand) find(members []*pb.Member) (old *pb.Member, err error) {
	old, err = memberNamed(r.Member, members)
	switch {
	case err != nil || old != nil:
		return old, err
	case len(r.PeerURLs) == 0:
		return nil, fmt.Errorf("there is no member %s, only %s. If it was already removed, add --peer-urls with "+
			"the peer URL of the new member", r.Member, formatMembers(members))
	}
	return &pb.Member{Name: r.Member}, nil
}

// start returns the command that starts the new member.
func (r *replaceCommand) start(old, added *pb.Member, members []*pb.Member) []string {
	name := old.Name
	if name == "" {
		name = r.Member
	}
	var initial []string
	for _, m := range members {
		as := m.Name
		switch {
		case m.ID == added.ID:
			as = name
		case as == "":
			as = fmt.Sprintf("%x", m.ID)
		}
		for _, u := range m.PeerURLs {
			initial = append(initial, as+"="+u)
		}
	}
	command := []string{"althing serve", "--name=" + name,
		"--initial-advertise-peer-urls=" + strings.Join(added.PeerURLs, ","), "--listen-peer-urls=" + added.PeerURLs[0],
		"--initial-cluster=" + strings.Join(initial, ","), "--initial-cluster-state=existing"}
	clients := old.ClientURLs
	if len(r.PeerURLs) > 0 {
		clients = withPeerHost(clients, added.PeerURLs[0])
	}
	if all := strings.Join(clients, ","); all != "" {
		command = append(command, "--advertise-client-urls="+all, "--listen-client-urls="+all)
	}
	return command
}

// withPeerHost returns client URLs with the host of a peer URL, for a replacement on another machine.
func withPeerHost(clients []string, peer string) (all []string) {
	p, err := url.Parse(peer)
	if err != nil {
		return nil
	}
	for _, raw := range clients {
		if u, err := url.Parse(raw); err == nil {
			u.Host = net.JoinHostPort(p.Hostname(), u.Port())
			all = append(all, u.String())
		}
	}
	return all
}
