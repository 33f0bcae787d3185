package telemetry

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// peers holds the per-peer metrics that events update. Peers are labeled with the member IDs that clients see.
type peers struct {
	self                   string
	roundTrips             *prometheus.HistogramVec // To
	lost                   *prometheus.CounterVec   // Local, Remote
	stateSent, stateFailed *prometheus.CounterVec   // To
	known                  []string
}

func (t *peers) begin(i instruments, self string) {
	t.self = self
	t.roundTrips = i.histograms("etcd_network_peer_round_trip_time_seconds",
		"Round-trip time of the last ping, sampled every second.", prometheus.ExponentialBuckets(.0001, 2, 16), "To")
	t.lost = i.counterVec("etcd_network_disconnected_peers_total", "Peer connections lost.",
		"Local", "Remote")
	t.stateSent = i.counterVec("etcd_network_snapshot_send_success",
		"Snapshots sent to a peer.", "To")
	t.stateFailed = i.counterVec("etcd_network_snapshot_send_failures",
		"Snapshots that could not be sent to a peer.", "To")
}

// Disconnected counts a connection to another member that was lost.
func (t *peers) Disconnected(id string) { t.lost.WithLabelValues(t.self, id).Inc() }

// StateSent counts a snapshot of the state that was sent to another member, or could not be.
func (t *peers) StateSent(id string, err error) {
	if err != nil {
		t.stateFailed.WithLabelValues(id).Inc()
		return
	}
	t.stateSent.WithLabelValues(id).Inc()
}

// RoundTrips records the last pings to all other members, and removes the series of those that have left.
// One goroutine calls it, regularly.
func (t *peers) RoundTrips(peers []Peer) {
	t.known = slices.DeleteFunc(t.known, func(id string) bool {
		left := !slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == id })
		if left {
			t.roundTrips.DeleteLabelValues(id)
			t.lost.DeleteLabelValues(t.self, id)
			t.stateSent.DeleteLabelValues(id)
			t.stateFailed.DeleteLabelValues(id)
		}
		return left
	})
	for i := range peers {
		p := &peers[i]
		if !slices.Contains(t.known, p.ID) {
			t.known = append(t.known, p.ID)
			t.lost.WithLabelValues(t.self, p.ID) // there from the beginning, at zero
			t.stateSent.WithLabelValues(p.ID)
			t.stateFailed.WithLabelValues(p.ID)
		}
		if p.Connected && p.RTT > 0 {
			t.roundTrips.WithLabelValues(p.ID).Observe(p.RTT.Seconds())
		}
	}
}
