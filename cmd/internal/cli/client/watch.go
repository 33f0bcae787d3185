package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/terminal"
)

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
		`resumes at another of --endpoints without missing a change.`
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
	printed := 0
	for r := range c.Watch(ctx, w.Name, append(options, clientv3.WithRev(w.Revision))...) {
		switch err := r.Err(); {
		case ctx.Err() != nil:
			return nil
		case r.CompactRevision != 0:
			return fmt.Errorf("%w: the oldest revision that can be watched is --rev=%d", err, r.CompactRevision)
		case err != nil:
			return w.explain(err)
		}
		for _, e := range r.Events {
			if err := w.print(e, to.Out); err != nil {
				return err
			}
			if printed++; printed == w.Count {
				return nil
			}
		}
	}
	if ctx.Err() != nil {
		return nil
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
