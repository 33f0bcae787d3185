package serve

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"althing/process"
)

type fakeStart struct {
	founds, quorum, all bool
	leader              process.ID
}

func (f *fakeStart) Founds() bool                { return f.founds }
func (f *fakeStart) Reaches() (quorum, all bool) { return f.quorum, f.all }
func (f *fakeStart) Status() (process.Status, <-chan struct{}) {
	return process.Status{Leader: f.leader}, nil
}

// The service manager hears READY when the member is listed, and earlier only if waiting could keep the manager from
// starting the missing members.
func TestReadyNotification(t *testing.T) {
	const listedAfter, stalled = time.Hour, maxStalledIntervals * extendInterval
	for name, c := range map[string]struct {
		m    fakeStart
		want time.Duration
	}{
		"first founder":                     {fakeStart{founds: true}, founderQuorumTimeout},
		"first founder with a fixed leader": {fakeStart{founds: true, leader: 1}, founderQuorumTimeout},
		"founder that may need the last":    {fakeStart{founds: true, quorum: true, leader: 1}, stalled},
		"last founder":                      {fakeStart{founds: true, quorum: true, all: true, leader: 1}, listedAfter},
		"member that catches up":            {fakeStart{quorum: true, leader: 1}, listedAfter},
		"restart without a leader":          {fakeStart{}, stalled},
		"restart with a fixed leader":       {fakeStart{leader: 1}, stalled},
	} {
		synctest.Test(t, func(t *testing.T) { // Time is virtual here.
			n := &notifier{listed: make(chan struct{})}
			defer time.AfterFunc(listedAfter, func() { close(n.listed) }).Stop()
			began := time.Now()
			ok := n.awaitReady(context.Background(), &c.m, time.Tick(extendInterval), func() {})
			if took := time.Since(began); !ok || took != c.want {
				t.Errorf("%s: ready %v after %v, want after %v", name, ok, took, c.want)
			}
		})
	}
}
