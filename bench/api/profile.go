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
	"time"
)

// profile has each member write a CPU profile while a load is measured, and returns what waits for them. It does
// nothing in a cluster whose members serve no profiles.
func (c *Cluster) profile(ctx context.Context, load string, o Options) (wait func() error) {
	if o.Profile == "" {
		return func() error { return nil }
	}
	prefix := filepath.Join(o.Profile, plain(c.name+"-"+load))
	errs := make([]error, len(c.profiles))
	var members sync.WaitGroup
	for i, addr := range c.profiles {
		members.Go(func() {
			select {
			case <-time.After(o.Warm):
				url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, max(1, int(o.Measure.Seconds())))
				errs[i] = download(ctx, url, fmt.Sprintf("%s-m%d.cpu", prefix, i))
			case <-ctx.Done():
			}
		})
	}
	return func() error {
		members.Wait()
		return errors.Join(errs...)
	}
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
