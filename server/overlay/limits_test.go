package overlay

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"althing/server/member/core"
)

// idleOverlay has peers without connections, so their queues never drain. The first ones are outbound.
func idleOverlay() *Overlay {
	o := New(Options{Env: core.Env{}.WithDefaults(), Dir: core.Dir{FS: new(memoryFS)}, MaxMessage: testMaxMessage,
		Log: slog.New(slog.DiscardHandler)})
	for slot := range Slots {
		o.table.slots[slot] = &peer{slot: slot, outbound: slot < maxOutbound}
	}
	return o
}

func TestDroppedAnswersAreCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := idleOverlay()
		p := o.table.slots[maxOutbound]
		p.queued = maxQueuedBytes
		requests := 0
		for start := time.Now(); time.Since(start) < 10*time.Second; requests++ {
			o.Send(p.slot, text("answer"))
			time.Sleep(o.charge(p, 1))
		}
		if requests > 300 {
			t.Errorf("a peer that reads nothing has made %d requests in 10 s", requests)
		}
		for range 100_000 {
			o.Send(p.slot, text("broadcast"))
		}
		if pause := o.charge(p, 1); pause > idleTimeout {
			t.Errorf("after a burst of drops, the peer is not heard for %v", pause)
		}
	})
}

func TestSlowReadersLeaveRoomForOthers(t *testing.T) {
	o := idleOverlay()
	o.queued = maxAllQueuedBytes
	for _, c := range []struct {
		slot, queued int
		want         bool
	}{
		{maxOutbound, maxAllQueuedBytes/Slots - 1, true}, {maxOutbound, maxAllQueuedBytes / Slots, false},
		{0, maxQueuedBytes - 1, true}, {0, maxQueuedBytes, false},
	} {
		o.table.slots[c.slot].queued = c.queued
		if got := o.Send(c.slot, text("block")); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// TestOnlyChecksAreCharged sends messages that take a second each, to verify or to deliver.
func TestOnlyChecksAreCharged(t *testing.T) {
	for m, want := range map[string][2]int64{"costly": {5, 25}, "queued": {39, 41}} {
		synctest.Test(t, func(t *testing.T) {
			all := startNodes(t, 2)
			time.Sleep(time.Second)
			for range 50 {
				all[1].broadcast(text(m))
			}
			time.Sleep(40 * time.Second)
			if n := all[0].received.Load() / int64(len(m)); n < want[0] || n > want[1] {
				t.Errorf("%d %s messages were handled in 40 s, want %v", n, m, want)
			}
		})
	}
}

func TestInboundPeersShareTheTimeForChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := idleOverlay()
		outbound, honest, last := o.table.slots[0], o.table.slots[maxOutbound], time.Duration(0)
		for _, p := range o.table.slots[maxOutbound+1:] {
			last = o.chargeCheck(p, time.Second) // It is within the burst of each.
		}
		if newcomer := o.firstPause(new(peer)); last < 30*time.Second || newcomer < 30*time.Second {
			t.Errorf("the last one waits %v, and a new connection %v", last, newcomer)
		}
		if pause := o.chargeCheck(honest, 100*time.Microsecond); pause > 10*time.Millisecond {
			t.Errorf("a cheap message waits %v", pause)
		}
		if pause := o.firstPause(outbound) + o.chargeCheck(outbound, time.Second); pause > 0 {
			t.Errorf("an outbound peer waits %v", pause)
		}
	})
}
