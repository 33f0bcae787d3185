package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/terminal"
)

// A removeCommand removes a member, and waits until its data are at the others where that is needed.
type removeCommand struct {
	Member    string        `arg:""`
	Endpoints []string      `default:"http://localhost:2379" placeholder:"URL"`
	Timeout   time.Duration `default:"1h"`

	tlsFlags
}

// Run removes the member.
func (r *removeCommand) Run(to *terminal.Output) error {
	if r.Timeout <= 0 {
		return terminal.Wrong("timeout", r.Timeout, "expected more than 0")
	}
	config, err := r.tls()
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: r.Endpoints, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		return terminal.Usage(err)
	}
	return errors.Join(r.remove(ctx, client, to), client.Close())
}

func (r *removeCommand) remove(ctx context.Context, client *clientv3.Client, to *terminal.Output) error {
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("read the member list: %w", err)
	}
	old, err := memberNamed(r.Member, list.Members)
	if err == nil && old == nil {
		err = fmt.Errorf("there is no member %s, only %s", r.Member, listed(list.Members))
	}
	if err != nil {
		return err
	}
	for said := ""; ; {
		_, err := client.MemberRemove(ctx, old.ID)
		if err == nil {
			fmt.Fprintf(to.Err, "Removed member %x. It stops, and its data directory can be deleted.\n", old.ID)
			return nil
		}
		if status.Code(err) != codes.FailedPrecondition {
			return fmt.Errorf("remove member %s: %w", r.Member, err)
		}
		if text := status.Convert(err).Message(); text != said {
			fmt.Fprintln(to.Err, printable(text))
			said = text
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return fmt.Errorf("remove member %s: %w", r.Member, ctx.Err())
		}
	}
}
