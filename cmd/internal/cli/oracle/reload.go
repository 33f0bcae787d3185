package oracle

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/oraclenode"
	"althing/server/oraclenode/fetch"
)

// reload reads the file again for the operator with a name, which listens as the addresses say.
func (s *serveCommand) reload(name string, signer evm.Address, listening feeds.Addresses) (u oraclenode.Update,
	err error) {
	if u.Config, err = s.network(); err != nil {
		return u, err
	}
	if err := cmp.Or(s.check(u.Config), s.checkSigner(u.Config, name, signer)); err != nil {
		return u, err
	}
	own, listed := u.Config.Addresses[name]
	if listed && (s.ListenPeer == "" && own.Peer != listening.Peer || s.ListenAPI == "" && own.API != listening.API) {
		return u, badFile(s.Config, "an address on which this operator listens changes, which needs a restart")
	}
	if u.Fetcher, err = fetch.New(u.Config, os.Getenv); err != nil {
		return u, badFile(s.Config, "%w", err)
	}
	return u, nil
}

// hangups returns a channel that receives SIGHUP until ctx ends. Signals that arrive during a reload count as one.
func hangups(ctx context.Context) chan os.Signal {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	context.AfterFunc(ctx, func() { signal.Stop(signals) })
	return signals
}

// reloadOnChange makes operators that have not started yet reload on SIGHUP, and when their file changes.
func reloadOnChange(ctx context.Context, file string, operators []oraclenode.Options) {
	requests := make([]chan os.Signal, len(operators))
	for i := range operators {
		requests[i] = hangups(ctx)
		operators[i].Reload = requests[i]
	}
	go func() {
		var seen os.FileInfo // none at first: the file may have changed since it was read
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			now, err := os.Stat(file)
			if err != nil || seen != nil && unchanged(seen, now) {
				continue
			}
			seen = now
			for _, r := range requests {
				select {
				case r <- syscall.SIGHUP:
				default: // one is waiting already
				}
			}
		}
	}()
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
