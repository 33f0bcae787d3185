package member

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"althing/server/kv"
	"althing/server/member/deploy"
)

const (
	// diskCheckPace is how much a check reads, in bytes per second: clients must not notice it.
	diskCheckPace = 8 << 20
	// diskCheckTime is about the longest time that a check takes, in seconds: a large store is read faster. What the
	// store removes meanwhile takes space until the check ends.
	diskCheckTime = 3600
)

// A scrubber periodically reads all files of the stores. Without it, corruption of cold data would be found only when
// they are needed, for example after another member has failed.
//
// A damaged store is replaced if peers can refill it. If they cannot, the member keeps running, because most of its
// data are intact.
type scrubber struct {
	host    *deploy.Host
	every   time.Duration      // 0: never
	stores  func() []*kv.Store // beside that of host
	lowDisk func() bool
	advice  *advisor
}

func (s *scrubber) run(ctx context.Context) {
	h := s.host
	every := s.every
	if every <= 0 {
		return
	}
	// The random first delay staggers the members, and gives one that restarts often its turn.
	for wait := rand.N(every); h.Sleep(ctx, wait); wait = every {
		began := h.Clock.Now()
		scrubIdentity(h)
		scrubLog(ctx, h)
		total, _ := h.Server.Size()
		switch err := s.verify(ctx, max(diskCheckPace, total/diskCheckTime)); {
		case ctx.Err() != nil, errors.Is(err, context.Canceled): // A snapshot has replaced the store.
		case errors.Is(err, errCondemned): // The repair reports it.
			return
		case errors.Is(err, kv.ErrDamaged):
			h.Log.Error("this member serves damaged data: stop it, and replace it", "error", s.advice.explain(err))
		case err != nil:
			h.Log.Warn("could not check the files of the store", "error", s.advice.explain(err),
				"next try in", every.String())
		default:
			h.Log.Info("checked the files of the store", "took", h.Since(began).Round(time.Millisecond).String())
		}
	}
}

// verify is Store.Verify, unless the disk is nearly full or becomes so.
func (s *scrubber) verify(ctx context.Context, pace int64) error {
	h := s.host
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		var err error
		records := h.Repairs.Opened(deploy.DataDir)
		for _, store := range s.all(records) {
			failed := store.Verify(ctx, pace)
			damaged := errors.Is(failed, kv.ErrDamaged)
			if damaged && h.Repairs.Repairable(store) {
				store.Condemn(failed)
				err = errCondemned
				break
			}
			// Other errors of a range do not count: it may leave this member meanwhile, or be split.
			if damaged || store == deploy.Checkable(h.Store) || store == records {
				err = errors.Join(err, failed)
			}
		}
		done <- err
	}()
	ticks, stop := h.Clock.Tick(spaceInterval)
	defer stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticks:
			if s.lowDisk() {
				cancel()
				<-done
				return errNoRoom
			}
		}
	}
}

// all returns the stores to check. records are those of a leaderless store, or nil.
func (s *scrubber) all(records deploy.Checkable) []deploy.Checkable {
	all := []deploy.Checkable{s.host.Store}
	for _, store := range s.stores() {
		all = append(all, store)
	}
	if records != nil {
		all = append(all, records)
	}
	return all
}

var errCondemned = errors.New("a store is damaged, and will be replaced")

var errNoRoom = errors.New("the disk is nearly full, and a check keeps files that the store does not need any more")
