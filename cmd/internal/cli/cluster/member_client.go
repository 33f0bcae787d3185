package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/server/capability"
	"althing/server/member"
	"althing/server/zones"
)

const (
	// listTimeout bounds the linearizable read of the member list, which never ends without a quorum.
	listTimeout = 15 * time.Second
	// memberTimeout bounds a question to one member that may be down.
	memberTimeout = 2 * time.Second
	// changePause is the time between two attempts at a membership change that the cluster has postponed.
	changePause = time.Second
)

// memberFlags say which cluster a membership change is for.
type memberFlags struct {
	Endpoints []string `default:"http://localhost:2379" placeholder:"URL" help:"Client URLs of running members."`
	connect.Flags
}

// A memberClient changes the members of a cluster.
type memberClient struct {
	*memberFlags
	client   *clientv3.Client
	members  []*pb.Member     // before the change
	mode     capability.Mode  // zero if no member tells its protocol
	contacts []member.Contact // with the members' labels, likewise
	progress io.Writer
}

// run connects, reads the member list, and calls change, all within the timeout.
func (f *memberFlags) run(
	timeout time.Duration, to *terminal.Output, change func(context.Context, *memberClient) error,
) error {
	if timeout <= 0 {
		return terminal.Wrong("timeout", timeout, "expected more than 0")
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := f.Members(ctx, f.Endpoints)
	if err != nil {
		return err
	}
	defer client.Close()
	short, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list, err := client.MemberList(short)
	if err != nil {
		return fmt.Errorf("read the member list: %w", f.Explain(f.Endpoints, err))
	}
	c := &memberClient{memberFlags: f, client: client, members: list.Members, progress: to.Err}
	c.askMode(ctx)
	return change(ctx, c)
}

// askMode learns the mode and the labels from the first member to answer. Sharding makes no difference to the callers.
func (c *memberClient) askMode(ctx context.Context) {
	client, err := c.HTTP(memberTimeout)
	if err != nil {
		return
	}
	defer client.CloseIdleConnections()
	for _, m := range c.members {
		for _, u := range m.ClientURLs {
			if w, err := member.AskWhy(ctx, client, u); err == nil {
				c.mode, c.contacts = capability.Of(printable.String(w.Protocol), false), w.Members
				if w.Network != nil {
					c.mode = capability.OpenNetwork()
				}
				return
			}
		}
	}
}

// labelFlags returns the flags that give a new member the labels of an old one. They are printed for a shell, so a zone
// that is not valid is left out.
func (c *memberClient) labelFlags(name string) (flags []string) {
	for _, m := range c.contacts {
		if m.Member == name && m.Zone != "" && zones.CheckName(m.Zone) == nil {
			flags = append(flags, "--zone="+m.Zone)
		}
		if m.Member == name && m.LeaderPriority != nil {
			flags = append(flags, fmt.Sprint("--leader-priority=", *m.LeaderPriority))
		}
	}
	return flags
}

// answers returns the URL at which a member answers, or "". It logs in at the member itself, because a token from
// a proxy is not valid there.
func (c *memberClient) answers(ctx context.Context, m *pb.Member) string {
	for _, u := range m.ClientURLs {
		ctx, cancel := context.WithTimeout(ctx, memberTimeout)
		id, err := c.MemberID(ctx, u)
		cancel()
		if err == nil && id == m.ID { // localhost may be another one's
			return u
		}
	}
	return ""
}

// remove removes a member, and waits while it hands off its data. Unlike an addition, a removal can be repeated when
// its outcome is unknown.
func (c *memberClient) remove(ctx context.Context, m *pb.Member) error {
	unknown := false
	return c.persist(ctx, func() (again bool, err error) {
		_, err = c.client.MemberRemove(ctx, m.ID)
		switch {
		case unknown && errors.Is(err, rpctypes.ErrMemberNotFound):
			return false, nil
		case connect.Unanswered(err), status.Code(err) == codes.Internal:
			unknown = true
			return true, err
		}
		return postponed(err), err
	})
}

func (c *memberClient) add(ctx context.Context, urls []string) (added *clientv3.MemberAddResponse, err error) {
	err = c.persist(ctx, func() (again bool, err error) {
		added, err = c.client.MemberAdd(ctx, urls)
		return postponed(err), err
	})
	return added, err
}

// persist repeats a change while it says so, and prints each new reason.
func (c *memberClient) persist(ctx context.Context, change func() (again bool, err error)) error {
	for reason := ""; ; {
		again, err := change()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil && reason != "":
			return fmt.Errorf("%w: %s; run the command again, or raise --timeout", ctx.Err(), reason)
		case !again, ctx.Err() != nil:
			return c.Explain(c.Endpoints, err)
		}
		if text := printable.String(status.Convert(err).Message()); text != reason {
			fmt.Fprintln(c.progress, text)
			reason = text
		}
		select {
		case <-time.After(changePause):
		case <-ctx.Done():
		}
	}
}

// postponed reports whether a refused change will succeed later without the operator's help.
func postponed(err error) bool {
	return errors.Is(err, rpctypes.ErrUnhealthy) ||
		status.Code(err) == codes.FailedPrecondition && strings.Contains(err.Error(), "try again")
}
