// Package localcluster runs a whole cluster on one machine, for althing up. A Layout records the members and their
// ports. They run in this process or as supervised child processes, beside a dashboard that can inject faults.
package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"althing/process"
)

// readyTimeout is how long a cluster may take to become ready before that is reported.
const readyTimeout = 30 * time.Second

// A Cluster runs the members of a layout.
type Cluster struct {
	*Layout
	Dir      string           // holds the layout and the members' data directories
	Protocol process.Protocol // the one that the layout names
	Out, Log io.Writer        // for progress reports, and for the members' logs
	// Started is called with the URL of the dashboard once the members have been started.
	Started func(dashboardURL string)

	mu sync.Mutex // guards Founded and each member's Removed
}

// markFounded records that all members have been started. From then on, a missing data directory means lost data.
func (c *Cluster) markFounded() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Founded {
		return nil
	}
	c.Founded = true
	return c.Save(c.Dir)
}

// reportReady prints when all members are ready, or which one is not.
func (c *Cluster) reportReady(ctx context.Context) {
	// With proof of work, a member is ready only after a request has been confirmed.
	limit := readyTimeout + 4*time.Duration(c.Confirmations)*c.BlockTime
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	errs := make([]error, len(c.Members))
	var group sync.WaitGroup
	for i := range c.Members {
		if !c.removed(i) {
			group.Go(func() { errs[i] = awaitReady(ctx, c.Members[i].Metrics) })
		}
	}
	group.Wait()
	for i, err := range errs {
		if err != nil {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				fmt.Fprintf(c.Out, "Member %s is not ready after %v: %v\n", c.Members[i].Name, limit, err)
			}
			return
		}
	}
	fmt.Fprintf(c.Out, "Ready after %v.\n", time.Since(began).Round(10*time.Millisecond))
}

// awaitReady polls a member until it is ready. If ctx ends first, it returns the member's last error.
func awaitReady(ctx context.Context, address string) error {
	for {
		err := checkReady(ctx, address)
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return err
		}
	}
}

func checkReady(ctx context.Context, address string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}
