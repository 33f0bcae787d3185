package telemetry

import "github.com/prometheus/client_golang/prometheus"

// Overlay is the part of a Sample that only a miner of an open network has.
type Overlay struct {
	Inbound, Outbound, Addresses, Banned int
	Height, Target                       uint64

	Bans, Refused, Dropped, SentBytes, ReceivedBytes uint64
}

func addOverlay(number func(kind prometheus.ValueType, name, help string, of func(*Sample) float64)) {
	const level, count = prometheus.GaugeValue, prometheus.CounterValue
	number(level, "althing_overlay_inbound_peers", "Peers in an open network that have dialed this miner.",
		func(s *Sample) float64 { return float64(s.Overlay.Inbound) })
	number(level, "althing_overlay_outbound_peers", "Peers in an open network that this miner has dialed.",
		func(s *Sample) float64 { return float64(s.Overlay.Outbound) })
	number(level, "althing_overlay_addresses", "Addresses in the address book.",
		func(s *Sample) float64 { return float64(s.Overlay.Addresses) })
	number(level, "althing_overlay_banned_hosts", "Hosts that are banned now.",
		func(s *Sample) float64 { return float64(s.Overlay.Banned) })
	number(count, "althing_overlay_bans_total", "Peers that were banned for an invalid message.",
		func(s *Sample) float64 { return float64(s.Overlay.Bans) })
	number(count, "althing_overlay_refused_total", "Inbound connections refused because of a ban or a limit.",
		func(s *Sample) float64 { return float64(s.Overlay.Refused) })
	number(count, "althing_overlay_dropped_total", "Messages dropped because a peer's queue was full.",
		func(s *Sample) float64 { return float64(s.Overlay.Dropped) })
	number(count, "althing_overlay_sent_bytes_total", "Bytes sent to peers in an open network.",
		func(s *Sample) float64 { return float64(s.Overlay.SentBytes) })
	number(count, "althing_overlay_received_bytes_total", "Bytes received from peers in an open network.",
		func(s *Sample) float64 { return float64(s.Overlay.ReceivedBytes) })
	number(level, "althing_chain_height", "Height of the last block that this miner of an open network has.",
		func(s *Sample) float64 { return float64(s.Overlay.Height) })
	number(level, "althing_chain_target_height", "Height of the best header that this miner of an open network knows.",
		func(s *Sample) float64 { return float64(s.Overlay.Target) })
}
