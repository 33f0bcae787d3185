package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/terminal"
)

// retryPause is the time before a watch that has lost its leader tries the next member.
const retryPause = time.Second

// Watch is the command althing watch.
type Watch struct {
	keyRange
	Revision int64 `name:"rev" placeholder:"N" help:"Start with the changes of this revision."`
	Count    int   `placeholder:"N" help:"Exit after this many changes."`

	clusterFlags
}

// Help describes the output.
func (*Watch) Help() string {
	return `Prints a line for each change until it is interrupted: PUT or DELETE, the revision, the key and the ` +
		`value, separated by tabs. With --output=json each line is an object. If a member fails, the watch ` +
		`resumes at another of --endpoints without missing a change.` + keyspaceHelp
}

// Run prints the changes.
func (w *Watch) Run(to *terminal.Output) error {
	options, err := w.options()
	switch {
	case err != nil:
		return err
	case w.Revision < 0:
		return terminal.Wrong("rev", w.Revision, "expected 1 or more")
	case w.Count < 0:
		return terminal.Wrong("count", w.Count, "expected 1 or more")
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	c, err := w.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		err := w.follow(ctx, c, options, to.Out)
		switch {
		case ctx.Err() != nil:
			return nil
		case !errors.Is(err, rpctypes.ErrNoLeader):
			return err
		}
		fmt.Fprintln(to.Err, "The member has no leader; retrying.")
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
}

// follow prints changes until the watch ends, and advances Revision and Count past them. A partitioned member ends the
// watch with ErrNoLeader, instead of keeping silent.
func (w *Watch) follow(ctx context.Context, c *clientv3.Client, options []clientv3.OpOption, out io.Writer) error {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	options = append(options, clientv3.WithRev(w.Revision), clientv3.WithCreatedNotify())
	for r := range c.Watch(ctx, string(w.Name), options...) {
		switch err := r.Err(); {
		case r.CompactRevision != 0:
			return fmt.Errorf("%w: the oldest revision that can be watched is --rev=%d", err, r.CompactRevision)
		case errors.Is(err, rpctypes.ErrNoLeader):
			return err
		case err != nil:
			return w.explain(err)
		case r.Created && w.Revision == 0:
			w.Revision = r.Header.Revision + 1
		}
		for _, e := range r.Events { // A response has all changes of a revision.
			if err := w.print(e, out); err != nil || w.Count == 1 {
				return err
			}
			w.Revision, w.Count = e.Kv.ModRevision+1, max(w.Count-1, 0)
		}
	}
	return errors.New("the cluster has ended the watch")
}

func (w *Watch) print(e *clientv3.Event, out io.Writer) error {
	if w.json() {
		return json.NewEncoder(out).Encode(struct {
			Type string `json:"type"`
			pair
		}{e.Type.String(), pairOf(e.Kv)})
	}
	line := fmt.Sprintf("%v\t%d\t%s", e.Type, e.Kv.ModRevision, field(e.Kv.Key))
	if e.Type == clientv3.EventTypePut {
		line += "\t" + field(e.Kv.Value)
	}
	_, err := fmt.Fprintln(out, line)
	return err
}
