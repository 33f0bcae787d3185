package child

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

// Profile writes a CPU profile of each member into dir, over the next d. The members serve them at addrs.
func Profile(ctx context.Context, addrs []string, d time.Duration, dir, name string) error {
	errs := make([]error, len(addrs))
	var members sync.WaitGroup
	for i, addr := range addrs {
		url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, max(1, int(d.Seconds())))
		path := filepath.Join(dir, fmt.Sprintf("%s-m%d.cpu", plain(name), i))
		members.Go(func() { errs[i] = download(ctx, url, path) })
	}
	members.Wait()
	return errors.Join(errs...)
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
