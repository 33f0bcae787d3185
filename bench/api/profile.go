package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"althing/internal/load"
)

// run gives the cluster a load. If profiles are asked for, each member writes one of its CPU time from the first second of
// the load on: what is done before, such as filling the store, is left out.
func (c *Cluster) run(ctx context.Context, name string, l load.Options, o Options) (*load.Report, error) {
	l.PIDs, l.Duration, l.Warmup = c.PIDs(), o.Measure, o.Warm
	if o.Profile == "" {
		return load.Run(ctx, l, nil)
	}
	errs := make([]error, len(c.profiles))
	var members sync.WaitGroup
	begin := sync.OnceFunc(func() {
		for i, addr := range c.profiles {
			url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, max(1, int(o.Measure.Seconds())))
			path := filepath.Join(o.Profile, fmt.Sprintf("%s-m%d.cpu", plain(c.name+"-"+name), i))
			members.Go(func() { errs[i] = download(ctx, url, path) })
		}
	})
	report, err := load.Run(ctx, l, func(load.Progress) { begin() })
	members.Wait()
	return report, errors.Join(err, errors.Join(errs...))
}

// plain returns a name without what files do not have in theirs.
func plain(name string) string { return strings.NewReplacer("/", "-", " ", "-", ",", "").Replace(name) }

func download(ctx context.Context, url, path string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return fmt.Errorf("get a profile: %w", err)
	}
	defer a.Body.Close()
	if a.StatusCode != http.StatusOK {
		return fmt.Errorf("get a profile: %s", a.Status)
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, a.Body)
	return errors.Join(err, f.Close())
}
