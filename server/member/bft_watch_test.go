package member

import (
	"context"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// The proxy resumes its watch at each member that restarts. It must not do so from before the progress it has reported.
func TestProxyWatchSurvivesCompactionAndRestarts(t *testing.T) {
	t.Parallel()
	configs := make([]Config, 4)
	seats, members := startBFT(t, func(i int, c *Config) { configs[i] = *c })
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{startProxy(t, seats, nil)}, Logger: zap.NewNop()})
	must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	put := func(at *clientv3.Client, key string) (revision int64) {
		eventually(t, "put", func(ctx context.Context) error {
			r, err := at.Put(ctx, key, "")
			if err == nil {
				revision = r.Header.Revision
			}
			return err
		})
		return revision
	}
	watch := client.Watch(ctx, "quiet", clientv3.WithCreatedNotify())
	<-watch
	put(client, "busy")
	revision := put(client, "busy")
	must(t, client.RequestProgress(ctx))
	if r := <-watch; !r.IsProgressNotify() || r.Header.Revision < revision {
		t.Fatalf("got %+v, want progress up to revision %d", r, revision)
	}
	_, err = client.Compact(ctx, revision)
	must(t, err)
	for i := 1; i < len(seats); i++ { // The one that remains is too few to confirm an event.
		must(t, members[i].Close())
		_, err := seats[i].start(t, func(c *Config) { c.Protocol, c.Mode = configs[i].Protocol, configs[i].Mode })
		must(t, err)
		put(seats[i].dial(t, nil), "busy")
	}
	put(client, "quiet")
	if r := <-watch; len(r.Events) == 0 {
		t.Errorf("got no event, but error %v and compaction at %d", r.Err(), r.CompactRevision)
	}
}
