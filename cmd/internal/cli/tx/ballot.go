package tx

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
	"althing/server/consortium/governance"
	"althing/server/zones"
)

const (
	// memberTimeout bounds the question to one of several members, which may be down.
	memberTimeout = 5 * time.Second
	// pollInterval is the time between two looks at whether a change is in effect.
	pollInterval = 100 * time.Millisecond
)

// A ballot approves one change at an operator's members, and follows it.
type ballot struct {
	change governance.Change
	key    ed25519.PrivateKey
	wait   bool
	to     *terminal.Output

	voters   []voter
	before   *api.Configuration // the latest that a member had at the start
	digest   string             // of what the members have approved
	approved map[string]bool    // by name
	inEffect bool               // a member has said so
}

// A voter is a member that has reported its configuration.
type voter struct {
	*client.Client
	config *api.Configuration
}

func (b *ballot) say(format string, args ...any) {
	fmt.Fprintln(b.to.Err, printable.String(fmt.Sprintf(format, args...)))
}

func (b *ballot) run(ctx context.Context, members []*client.Client) error {
	failed := b.reach(ctx, members)
	failed = append(failed, b.cast(ctx)...)
	if b.digest != "" {
		for _, risk := range risksOf(b.before, &b.change) {
			b.say("Warning: %s.", risk)
		}
	}
	complete := b.inEffect || b.digest != "" && b.missing(ctx) <= 0
	if !complete && len(failed) > 0 {
		return errors.Join(failed...)
	}
	for _, err := range failed {
		b.say("Not needed for the change: %v", err)
	}
	switch {
	case b.change.Action == governance.Withdraw:
		return nil
	case b.inEffect && b.digest == "":
		b.say("The change is already in effect.")
	case complete || b.wait:
		if err := b.await(ctx); err != nil {
			return err
		}
	default:
		b.say("%d of the %d needed members have approved. The change takes effect when %d more run the same command.",
			len(b.approved), b.before.Quorum, b.before.Quorum-len(b.approved))
	}
	if len(b.change.PeerURLs) > 0 {
		start := "Once the change is in effect, start"
		if complete || b.wait {
			start = "Start"
		}
		b.say("%s %s with these flags, its certificates, and a data directory that has only its new signing.key:",
			start, b.change.Name)
		fmt.Fprintln(b.to.Out, strings.Join(startCommand(b.before, &b.change), " \\\n  "))
	}
	return nil
}

// reach asks the members for their configurations.
func (b *ballot) reach(ctx context.Context, members []*client.Client) (failed []error) {
	for _, m := range members {
		c, err := configurationOf(ctx, m, len(members))
		if err == nil && b.before != nil && c.Cluster != b.before.Cluster {
			err = errors.New("it belongs to another cluster than the members before it")
		}
		if err != nil {
			if !strings.Contains(err.Error(), m.URL) {
				err = fmt.Errorf("%s: %w", m.URL, err)
			}
			failed = append(failed, err)
			continue
		}
		if b.voters = append(b.voters, voter{m, c}); b.before == nil || c.Era > b.before.Era {
			b.before = c
		}
	}
	return failed
}

// configurationOf asks one of some members. Only a single one gets all the time.
func configurationOf(ctx context.Context, m *client.Client, of int) (*api.Configuration, error) {
	if of > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, memberTimeout)
		defer cancel()
	}
	return m.Configuration(ctx)
}

// cast sends the approval to each member. All are for one era, so that the command never makes two changes.
func (b *ballot) cast(ctx context.Context) (failed []error) {
	b.approved = make(map[string]bool)
	for _, v := range b.voters {
		v.config.Era = b.before.Era
		a, err := v.Approve(ctx, b.key, v.config, b.change)
		name := printable.String(v.config.Member)
		switch {
		case err != nil:
			failed = append(failed, fmt.Errorf("member %s: %w", name, err))
		case a.InEffect:
			b.inEffect = true
		case b.change.Action == governance.Withdraw:
			b.say("%s approves no change.", name)
		case b.digest != "" && a.Digest != b.digest:
			failed = append(failed, fmt.Errorf("member %s derives another configuration than the others: restart "+
				"all members with the same --member-keys", name))
		default:
			b.digest, b.approved[v.config.Member] = a.Digest, true
			b.say("%s approves the change.", name)
			for _, p := range v.config.Pending {
				if p.Digest != a.Digest && slices.Contains(p.ApprovedBy, v.config.Member) {
					b.say("This replaces its earlier approval: %s", p.Change)
				}
			}
		}
	}
	return failed
}

// missing adds the approvals that the members know, and returns how many more are needed.
func (b *ballot) missing(ctx context.Context) int {
	for _, v := range b.voters {
		c, err := configurationOf(ctx, v.Client, len(b.voters))
		if err != nil {
			continue
		}
		if c.Era > b.before.Era {
			return 0
		}
		for _, p := range c.Pending {
			if p.Digest != b.digest {
				others := slices.DeleteFunc(p.ApprovedBy, func(n string) bool { return b.approved[n] })
				if len(others) > 0 {
					b.say("A different change is approved by %s: %s", strings.Join(others, ", "), p.Change)
				}
				continue
			}
			for _, name := range p.ApprovedBy {
				b.approved[name] = true
			}
		}
		break
	}
	return b.before.Quorum - len(b.approved)
}

// await waits until a member has completed the change.
func (b *ballot) await(ctx context.Context) error {
	state := fmt.Sprint("it is approved by ", slices.Sorted(maps.Keys(b.approved)), ", and needs ", b.before.Quorum)
	for {
		for _, v := range b.voters {
			c, err := configurationOf(ctx, v.Client, len(b.voters))
			switch {
			case err != nil || c.Era <= b.before.Era:
			case c.Era > b.before.Era+1:
				return fmt.Errorf("the configuration has changed several times, and is in era %d: look at althing tx "+
					"config", c.Era)
			case c.Digest != b.digest:
				return errors.New("another change has taken effect first: look at althing tx config, and run the " +
					"command again if it still applies")
			case c.Settled || len(b.voters) == 1 && c.Standing != pnyx.Serving.String(): // A removed member exits.
				b.say("The change is in effect: era %d has %d members.", c.Era, len(c.Members))
				return nil
			default:
				state = "it is decided, but the member list has not followed yet"
			}
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return fmt.Errorf("the change is not in effect yet: %s. The approvals stay; check that a quorum of the "+
				"members runs, and look at althing tx config", printable.String(state))
		}
	}
}

// startCommand returns the command that starts the member which a change admits.
func startCommand(c *api.Configuration, change *governance.Change) []string {
	var initial, keys, clients []string
	zone := ""
	peer, _ := url.Parse(change.PeerURLs[0]) // It has been validated.
	for _, m := range c.Members {
		if m.Name == change.Name {
			zone, clients = m.Zone, withHost(m.ClientURLs, peer.Hostname())
			continue
		}
		keys = append(keys, m.Name+"="+m.Key.String())
		for _, u := range m.PeerURLs {
			initial = append(initial, m.Name+"="+u)
		}
	}
	for _, u := range change.PeerURLs {
		initial = append(initial, change.Name+"="+u)
	}
	command := []string{"--protocol=" + pnyx.Protocol.Name, "--name=" + change.Name,
		"--initial-advertise-peer-urls=" + strings.Join(change.PeerURLs, ","),
		"--listen-peer-urls=" + peer.Scheme + "://" + peer.Host, "--initial-cluster=" + strings.Join(initial, ","),
		"--initial-cluster-state=existing", "--member-keys=" + strings.Join(keys, ",")}
	if all := strings.Join(clients, ","); all != "" {
		command = append(command, "--advertise-client-urls="+all, "--listen-client-urls="+all)
	}
	if zone != "" && zones.CheckName(zone) == nil {
		command = append(command, "--zone="+zone)
	}
	for i, flag := range command { // Other organisations have chosen some of these words.
		command[i] = shellWord(printable.String(flag))
	}
	return append([]string{"althing serve"}, command...)
}

// withHost returns client URLs with another host, for a replacement on another machine.
func withHost(urls []string, host string) (all []string) {
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil {
			all = append(all, u.Scheme+"://"+net.JoinHostPort(host, u.Port()))
		}
	}
	return all
}

// shellWord quotes a word if a shell would interpret it.
func shellWord(word string) string {
	if !strings.ContainsAny(word, " \"'\\$`;&|<>()[]{}*?!#~") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
