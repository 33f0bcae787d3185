package node

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/server/node/stall"
)

// stallMeters measure the node's disks; see package stall.
type stallMeters struct {
	wal, directory stall.Meter
	syncing        busyTimer // of the commit index file

	// Owned by the caller of MeasureStalls.
	durable      uint64        // LSN
	waitingSince time.Duration // since when records have waited while durable has not grown; 0 if none wait
}

// A busyTimer tells other goroutines how long an operation has been running.
type busyTimer struct{ since atomic.Int64 }

func (t *busyTimer) start(now time.Duration) { t.since.Store(int64(now)) }

func (t *busyTimer) stop(now time.Duration) (took time.Duration) {
	return now - time.Duration(t.since.Swap(0))
}

func (t *busyTimer) age(now time.Duration) time.Duration {
	if since := time.Duration(t.since.Load()); since != 0 {
		return max(0, now-since)
	}
	return 0
}

// timeWAL returns a Hooks.Synced that feeds the meter, and then calls next unless that is nil.
func (m *stallMeters) timeWAL(next func(time.Duration, int)) func(time.Duration, int) {
	return func(took time.Duration, bytes int) {
		if m.wal.Observe(took); next != nil {
			next(took, bytes)
		}
	}
}

// MeasureStalls returns the measurements since its last call. It never waits for the disk. Only one goroutine may
// call it.
func (n *Node) MeasureStalls() (s stall.Sample) {
	m, now, log := &n.stalls, n.clock(), n.log.Stats()
	durable := n.durable.Load()
	switch {
	case log.Appended <= durable:
		m.waitingSince = 0
	case durable != m.durable || m.waitingSince == 0:
		m.waitingSince = now
		n.log.Flush() // A record that nobody has flushed would look like a stall.
	default:
		s[stall.WAL].Pending = now - m.waitingSince
	}
	m.durable = durable
	s[stall.WAL] = m.wal.Read(s[stall.WAL].Pending)
	s[stall.Directory] = m.directory.Read(m.syncing.age(now))
	for g := range n.all {
		s[stall.Apply].Pending = max(s[stall.Apply].Pending, g.app.applying.age(now))
	}
	return s
}

// BroadcastStallReport sends each connected member its report, for Options.OnStallReport.
func (n *Node) BroadcastStallReport(report func(to process.ID) stall.Report) {
	for _, p := range n.transport.Peers() {
		if p.Connected {
			n.transport.Send(p.ID, frameStallReport, 0, stallReport(report(p.ID)))
		}
	}
}

// SetSilent makes the group drop its protocol messages to other members, or send them again; see stall.Silence.
func (g *Group) SetSilent(silent bool) { g.silent.Store(silent) }

// stallReport is the payload of frameStallReport. Later releases may append to it.
type stallReport stall.Report

const (
	flagStalled byte = 1 << iota
	flagDegraded
	flagAbstains
	flagNeedsRecipient
)

func (r stallReport) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(r.Latency))
	return append(b, wire.Flag(r.Stalled, flagStalled)|wire.Flag(r.Degraded, flagDegraded)|
		wire.Flag(r.Abstains, flagAbstains)|wire.Flag(r.NeedsRecipient, flagNeedsRecipient)), nil
}

func (n *Node) handleStallReport(from process.ID, payload []byte) error {
	d := newFrameDecoder(payload)
	latency, flags := time.Duration(d.Uint()), d.Byte()
	if d.Bad || latency < 0 {
		return errFrame
	}
	n.o.OnStallReport(from, stall.Report{Latency: latency, Stalled: flags&flagStalled != 0,
		Degraded: flags&flagDegraded != 0, Abstains: flags&flagAbstains != 0,
		NeedsRecipient: flags&flagNeedsRecipient != 0})
	return nil
}
