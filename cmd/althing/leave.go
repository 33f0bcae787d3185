package main

import (
	"context"
	"fmt"
	"time"

	"althing/internal/terminal"
)

// A removeCommand removes a member, and waits until its data are at the others where that is needed.
type removeCommand struct {
	Member  string        `arg:""`
	Timeout time.Duration `default:"1h"`

	memberFlags
}

// Run removes the member.
func (r *removeCommand) Run(to *terminal.Output) error {
	return r.run(r.Timeout, to, func(ctx context.Context, c *memberClient) error {
		old, err := memberNamed(r.Member, c.members)
		if err == nil && old == nil {
			err = fmt.Errorf("there is no member %s, only %s", r.Member, listed(c.members))
		}
		if err != nil {
			return err
		}
		if err := c.remove(ctx, old); err != nil {
			return fmt.Errorf("remove member %s: %w", r.Member, err)
		}
		fmt.Fprintf(to.Err, "Removed member %x. It stops, and its data directory can be deleted.\n", old.ID)
		return nil
	})
}
