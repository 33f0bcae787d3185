package member

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"althing/server/kv"
)

const (
	// diskCheckPace is how much a check reads, in bytes a second: clients must not notice it.
	diskCheckPace = 8 << 20
	// diskCheckTime is about the longest time that a check takes, in seconds: a large store is read faster. What the
	// store removes meanwhile takes space until the check ends.
	diskCheckTime = 3600
)

// checkDisk reads the files of the store now and then. Without it, damage of data that nobody reads is found when
// they are needed: for example when another member has failed.
//
// A member that finds damage goes on. A mistake in the check would end all members within a short time.
func (m *Member) checkDisk(ctx context.Context) {
	every := m.c.CheckDiskEvery
	if every <= 0 {
		return
	}
	// Not all members read simultaneously, and one that is started often gets its turn, too.
	for wait := rand.N(every); ; wait = every {
		pause := time.NewTimer(wait)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return
		}
		began := time.Now()
		total, _ := m.server.Size()
		switch err := m.verify(ctx, max(diskCheckPace, total/diskCheckTime)); {
		case ctx.Err() != nil, errors.Is(err, context.Canceled): // another state was loaded meanwhile
		case errors.Is(err, kv.ErrDamaged):
			m.log.Error("this member serves damaged data: stop it, and replace it", "error", m.explain(err))
		case err != nil:
			m.log.Warn("could not check the files of the store", "error", m.explain(err), "next try in", every.String())
		default:
			m.log.Info("checked the files of the store", "took", time.Since(began).Round(time.Millisecond).String())
		}
	}
}

// verify is Store.Verify, unless the disk is nearly full or gets so.
func (m *Member) verify(ctx context.Context, pace int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		var err error
		for _, s := range m.stores() {
			// A range may leave this member meanwhile, or be split.
			if failed := s.Verify(ctx, pace); s == m.store || errors.Is(failed, kv.ErrDamaged) {
				err = errors.Join(err, failed)
			}
		}
		done <- err
	}()
	tick := time.NewTicker(spaceInterval)
	defer tick.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-tick.C:
			if m.room.low.Load() {
				cancel()
				<-done
				return errNoRoom
			}
		}
	}
}

var errNoRoom = errors.New("the disk is nearly full, and a check keeps files that the store does not need any more")
