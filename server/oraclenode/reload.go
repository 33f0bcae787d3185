package oraclenode

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"althing/oracle/feeds"
	"althing/process"
	"althing/protocol/ocr"
	"althing/server/oraclenode/fetch"
)

// An Update is a configuration that is to replace the current one, with a fetcher of its documents.
type Update struct {
	Config  *feeds.Config
	Fetcher *fetch.Fetcher
}

// config returns the current configuration. Any goroutine may call it; do not change the result.
func (o *operator) config() *feeds.Config { return o.current.Load() }

// reloadable returns an error if the step from one configuration to the next needs a restart.
func reloadable(old, next *feeds.Config) error {
	const restart = ", which needs a restart"
	switch {
	case next.Network.Name() != old.Network.Name():
		return fmt.Errorf("the network changes from %s to %s"+restart, old.Network.Name(), next.Network.Name())
	case !reflect.DeepEqual(next.Network, old.Network):
		return errors.New("the operators' names or keys change" + restart)
	case next.Epoch != old.Epoch:
		return fmt.Errorf("the epoch changes from %d to %d"+restart, old.Epoch, next.Epoch)
	case next.Period != old.Period:
		return fmt.Errorf("the period changes from %v to %v"+restart, old.Period, next.Period)
	}
	if len(old.Targets) == 0 {
		return nil
	}
	before := map[string]*feeds.Feed{}
	for i := range old.Feeds {
		before[old.Feeds[i].Name] = &old.Feeds[i]
	}
	for i := range next.Feeds {
		if f, was := &next.Feeds[i], before[next.Feeds[i].Name]; was != nil &&
			(was.Unit != f.Unit || was.Decimals != f.Decimals) {
			return fmt.Errorf("the unit or the decimals of %s change, on which the consumers of its contract rely: "+
				"add a feed with another name", f.Name)
		}
	}
	return nil
}

// load reads the configuration on each request, beside the rounds, and passes on those that can be applied.
func (o *operator) load(ctx context.Context, updates chan<- Update) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.Reload:
		}
		u, err := o.Load()
		if err == nil {
			err = reloadable(o.config(), u.Config)
		}
		if err != nil {
			o.refuseReload(err)
			continue
		}
		select {
		case <-ctx.Done():
		case updates <- u:
		}
	}
}

func (o *operator) refuseReload(why error) {
	o.Log.Warn("refused to reload the configuration; the previous one stays in use", "why", why)
}

// apply switches to a configuration. It runs between two observations, so each of those sees only one.
func (o *operator) apply(ctx context.Context, u Update) {
	old := o.config()
	o.reports.track(old, u.Config) // the protocol may have reports of the new feeds already
	// Without a deadline, the command fails only if it is refused or the operator stops.
	if _, err := o.node.Leaderless(storeID).Do(ctx, process.Command, ocr.Reconfigure(u.Config.Rules())); err != nil {
		o.reports.track(old)
		o.refuseReload(err)
		return
	}
	o.reports.track(u.Config)
	// The old fetcher has open connections, and the answers of sources that are not asked in each round.
	if !reflect.DeepEqual(old.Documents, u.Config.Documents) || !reflect.DeepEqual(old.Allow, u.Config.Allow) {
		u.Fetcher.Inherit(o.Fetcher)
		o.Fetcher.Close()
		o.Fetcher = u.Fetcher
	}
	o.current.Store(u.Config)
	o.samples.track(u.Config, uint64(time.Now().UnixMilli()))
	o.setPeers()
	o.Log.Info("reloaded the configuration", "feeds", len(u.Config.Feeds))
}
