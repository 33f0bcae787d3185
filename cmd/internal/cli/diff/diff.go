// Package diff implements "althing diff", which finds the keys on which the members of a cluster disagree.
package diff

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
)

// Command is "althing diff".
type Command struct {
	Endpoints []string          `default:"localhost:2379" env:"ALTHING_ENDPOINTS" placeholder:"URL"`
	Prefix    flagutil.Bytes    `placeholder:"PREFIX" help:"Compare only the keys with this prefix."`
	Revision  flagutil.Positive `placeholder:"N" help:"Revision to compare; by default the latest."`
	Limit     flagutil.Positive `default:"100" placeholder:"N" help:"Most keys to list; all are counted."`
	Timeout   time.Duration     `default:"1m" help:"How long to wait for one page of keys."`
	Output    string            `short:"o" enum:"text,json" default:"text" help:"text or json."`

	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{"endpoints": "Client URLs of the members to compare. With only one, all members of its " +
		"cluster are compared."}
}

// Help explains the output and the exit codes.
func (Command) Help() string {
	return `It reads each member's own copy of every key, and compares the value, revisions, version and lease.
Values are shown as hashes. It changes nothing, and works with etcd as well.

It exits with 0 if all members agree, 1 if a key differs, 2 if fewer than two members answer, and 3 if the comparison
is incomplete.`
}

// A member is one side of the comparison.
type member struct {
	Name     string `json:"name"`
	Endpoint string `json:"endpoint"`
	Revision int64  `json:"revision,omitempty"` // its latest before the scan
	Error    string `json:"error,omitempty"`    // why it was left out

	client      *clientv3.Client
	id, cluster uint64
}

// Run compares the members.
func (c *Command) Run(to *terminal.Output) error {
	switch {
	case c.Timeout <= 0:
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	case c.Revision < 0:
		return terminal.Wrong("revision", c.Revision, "expected at least 1")
	case c.Limit < 0:
		return terminal.Wrong("limit", c.Limit, "expected at least 1")
	}
	ctx, stop := terminal.InterruptedWith(terminal.ExitUnknown)
	defer stop()
	members, err := c.connect(ctx)
	defer func() {
		for _, m := range members {
			if m.client != nil {
				m.client.Close()
			}
		}
	}()
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	r := &result{Members: members, Differences: []difference{}, Notes: []string{}}
	if err := r.validate(); err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	if err = c.compare(ctx, r, to.Err); err != nil {
		err = c.Explain(c.Endpoints, err)
	}
	for _, m := range members {
		if m.Error != "" {
			err = errors.Join(err, fmt.Errorf("%s was left out: %s", m.Name, m.Error))
		}
	}
	if r.Complete = err == nil; c.Output == "json" {
		if err := to.JSON(r); err != nil {
			return terminal.Ending(err, terminal.ExitUnknown)
		}
	} else {
		r.print(to.Out)
	}
	switch {
	case r.Different > 0:
		return errors.Join(errors.New("the members differ"), err)
	case err != nil:
		return terminal.Ending(fmt.Errorf("the comparison is incomplete: %w", err), terminal.ExitUnknown)
	}
	return nil
}

// connect returns the members to compare, each with a client of its own or with an error.
func (c *Command) connect(ctx context.Context) (members []*member, err error) {
	for _, endpoint := range c.Endpoints {
		members = append(members, &member{Name: endpoint, Endpoint: endpoint})
	}
	if len(members) == 1 {
		if members, err = c.discover(ctx); err != nil {
			return nil, err
		}
	}
	var all sync.WaitGroup
	for _, m := range members {
		all.Go(func() {
			if m.Error != "" {
				return
			}
			if err := c.open(ctx, m); err != nil {
				m.Error = err.Error()
			}
		})
	}
	all.Wait()
	return members, nil
}

func (c *Command) discover(ctx context.Context) (members []*member, err error) {
	first, err := c.Members(ctx, c.Endpoints)
	if err != nil {
		return nil, err
	}
	defer first.Close()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	list, err := first.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return nil, c.Explain(c.Endpoints, err)
	}
	for _, m := range list.Members {
		if len(m.ClientURLs) == 0 {
			members = append(members, &member{Name: fmt.Sprintf("%x", m.ID), Error: "it has never started"})
			continue
		}
		members = append(members, &member{Name: printable.String(m.Name), Endpoint: m.ClientURLs[0]})
	}
	slices.SortFunc(members, func(a, b *member) int { return strings.Compare(a.Name, b.Name) })
	return members, nil
}

// open connects to a member, and finds its identity and its revision.
func (c *Command) open(ctx context.Context, m *member) (err error) {
	if m.client, err = c.Members(ctx, []string{m.Endpoint}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	from, _ := c.span()
	r, err := m.client.Get(ctx, string(from), clientv3.WithSerializable(), clientv3.WithCountOnly())
	if err != nil {
		return c.Explain([]string{m.Endpoint}, err)
	}
	m.id, m.cluster, m.Revision = r.Header.MemberId, r.Header.ClusterId, r.Header.Revision
	if list, err := m.client.MemberList(ctx, clientv3.WithSerializable()); err == nil {
		for _, listed := range list.Members {
			if listed.ID == m.id && listed.Name != "" {
				m.Name = printable.String(listed.Name)
			}
		}
	}
	return nil
}

func (c *Command) span() (from, end []byte) {
	if c.Prefix == "" {
		return []byte{0}, []byte{0}
	}
	return []byte(c.Prefix), []byte(clientv3.GetPrefixRangeEnd(string(c.Prefix)))
}

// reachable returns the members that take part.
func (r *result) reachable() []*member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m *member) bool { return m.Error != "" })
}

// validate refuses a comparison that could only find agreement, and makes the names unique.
func (r *result) validate() error {
	members := r.reachable()
	if len(members) < 2 {
		err := fmt.Errorf("a comparison needs two members, but %d of %d answered", len(members), len(r.Members))
		for _, m := range r.Members {
			if m.Error != "" {
				err = fmt.Errorf("%w\n  %s: %s", err, m.Name, m.Error)
			}
		}
		return err
	}
	for i, m := range members {
		for _, earlier := range members[:i] {
			if m.id == earlier.id && m.cluster == earlier.cluster {
				return fmt.Errorf("%s and %s are the same member: give each member's own URL in --endpoints, and not "+
					"that of a load balancer", earlier.Endpoint, m.Endpoint)
			}
			if m.Name == earlier.Name {
				m.Name = m.Endpoint
			}
		}
		if m.cluster != members[0].cluster {
			r.Notes = append(r.Notes, fmt.Sprintf("%s and %s belong to different clusters, %x and %x.", members[0].Name,
				m.Name, members[0].cluster, m.cluster))
		}
	}
	return nil
}
