package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/flagutil"
	"althing/internal/terminal"
)

// maxValueBytes bounds a value on standard input. The cluster's own limit, --max-request-bytes, is usually lower.
const maxValueBytes = 64 << 20

var errEmptyKey = terminal.Usage(errors.New("expected a key that is not empty"))

// keyspaceHelp ends the help of each command for keys.
const keyspaceHelp = `

Put -- before a key or value that starts with a dash. These commands use the etcd API. In a Dynamo-style or ` +
	`consortium cluster, its keys are separate from those of the Riak, Redis and transaction APIs.`

// keyRange selects one key, or all keys with a prefix.
type keyRange struct {
	Name   flagutil.Bytes `arg:"" name:"key" help:"The key, or with --prefix the start of the keys."`
	Prefix bool           `help:"Select all keys that start with the argument."`
}

func (k *keyRange) options() ([]clientv3.OpOption, error) {
	switch {
	case k.Prefix:
		return []clientv3.OpOption{clientv3.WithPrefix()}, nil
	case k.Name == "":
		return nil, errEmptyKey
	}
	return nil, nil
}

// Get is the command althing get.
type Get struct {
	keyRange
	Revision int64 `name:"rev" placeholder:"N" help:"Read at this past revision."`
	Limit    int64 `placeholder:"N" help:"Print at most this many keys."`

	clusterFlags
}

// Help describes the output.
func (*Get) Help() string {
	return `Prints the value and a newline, and exits with 1 if the key does not exist. With --prefix it prints a ` +
		`line for each key, with a tab between key and value.` + keyspaceHelp
}

// Run reads the keys.
func (g *Get) Run(to *terminal.Output) error {
	options, err := g.options()
	switch {
	case err != nil:
		return err
	case g.Revision < 0:
		return terminal.Wrong("rev", g.Revision, "expected 1 or more")
	case g.Limit < 0:
		return terminal.Wrong("limit", g.Limit, "expected 1 or more")
	}
	options = append(options, clientv3.WithRev(g.Revision), clientv3.WithLimit(g.Limit))
	r, err := request(&g.clusterFlags, func(ctx context.Context, c *clientv3.Client) (*clientv3.GetResponse, error) {
		return c.Get(ctx, string(g.Name), options...)
	})
	if err != nil {
		return err
	}
	if err := g.print(r, to); err != nil || g.Prefix || len(r.Kvs) > 0 {
		return err
	}
	return fmt.Errorf("there is no key %q", g.Name)
}

func (g *Get) print(r *clientv3.GetResponse, to *terminal.Output) error {
	if g.json() {
		pairs := make([]pair, len(r.Kvs))
		for i, kv := range r.Kvs {
			pairs[i] = pairOf(kv)
		}
		return to.JSON(struct {
			Revision int64  `json:"revision"`
			Count    int64  `json:"count"` // includes the keys beyond the limit
			Pairs    []pair `json:"kvs"`
		}{r.Header.Revision, r.Count, pairs})
	}
	for _, kv := range r.Kvs {
		line := field(kv.Key) + "\t" + field(kv.Value)
		if !g.Prefix {
			line = value(kv.Value, to.Out)
		}
		if _, err := fmt.Fprintln(to.Out, line); err != nil {
			return err
		}
	}
	if r.More {
		fmt.Fprintf(to.Err, "%d of %d keys\n", len(r.Kvs), r.Count)
	}
	return nil
}

// Put is the command althing put.
type Put struct {
	Name  flagutil.Bytes  `arg:"" name:"key" help:"The key."`
	Value *flagutil.Bytes `arg:"" optional:"" help:"The value. Without it, the value is read from standard input."`

	clusterFlags
}

// Help describes the guarantee.
func (*Put) Help() string { return `Returns when the cluster has committed the write.` + keyspaceHelp }

// Run writes the key.
func (p *Put) Run(to *terminal.Output) error {
	if p.Name == "" {
		return errEmptyKey
	}
	value, err := p.value(os.Stdin)
	if err != nil {
		return err
	}
	r, err := write(&p.clusterFlags, func(ctx context.Context, c *clientv3.Client) (*clientv3.PutResponse, error) {
		return c.Put(ctx, string(p.Name), value)
	})
	if err != nil {
		return err
	}
	if p.json() {
		return to.JSON(map[string]int64{"revision": r.Header.Revision})
	}
	_, err = fmt.Fprintf(to.Out, "OK, revision %d\n", r.Header.Revision)
	return err
}

func (p *Put) value(stdin *os.File) (string, error) {
	if p.Value != nil {
		return string(*p.Value), nil
	}
	if terminal.Interactive(stdin) {
		return "", terminal.Usage(errors.New("expected a value, as an argument or from a pipe or file"))
	}
	b, err := io.ReadAll(io.LimitReader(stdin, maxValueBytes+1))
	if err == nil && len(b) > maxValueBytes {
		err = terminal.Usage(fmt.Errorf("the value exceeds %d MiB", maxValueBytes>>20))
	}
	return string(b), err
}

// Del is the command althing del.
type Del struct {
	keyRange
	clusterFlags
}

// Help describes the output.
func (*Del) Help() string { return `Prints the number of deleted keys, which may be 0.` + keyspaceHelp }

// Run deletes the keys.
func (d *Del) Run(to *terminal.Output) error {
	options, err := d.options()
	if err != nil || d.Name == "" { // An unset shell variable must not delete every key.
		return errEmptyKey
	}
	r, err := write(&d.clusterFlags, func(ctx context.Context, c *clientv3.Client) (*clientv3.DeleteResponse, error) {
		return c.Delete(ctx, string(d.Name), options...)
	})
	if err != nil {
		return err
	}
	if d.json() {
		return to.JSON(map[string]int64{"deleted": r.Deleted, "revision": r.Header.Revision})
	}
	_, err = fmt.Fprintf(to.Out, "%d deleted, revision %d\n", r.Deleted, r.Header.Revision)
	return err
}
