// Package telemetry provides a member's structured log (the journal) and its Prometheus metrics.
//
// # Journal
//
// Each line is a JSON object with the keys level, timestamp (RFC 3339, UTC), skill, node_id, term, message and
// context, which is always an object. A line about consensus also has the key event, with one of seven values:
//
//	{"timestamp":"…","level":"INFO","skill":"distributed-systems","node_id":"n1","term":42,
//	 "message":"a leader was elected","event":"leader_elected","context":{"node_id":"n3","term":42}}
//	{"timestamp":"…","level":"INFO","skill":"distributed-systems","node_id":"n1","term":42,
//	 "message":"serving clients","context":{"address":"127.0.0.1:2379"}}
//
// A Journal has one method per event, so that no other event can be written, and provides a *slog.Logger for
// free-form messages. TextHandler formats the same lines for a terminal.
//
// # Metrics
//
// Each Metrics has its own registry, so that several members can run in one process. A metric that means the same as
// one of etcd has etcd's name. docs/reference/metrics.md lists them all. Series with fixed label values exist from
// the start, at zero, and the series of a peer are removed when it leaves the cluster.
//
// A Recorder observes a node and turns its state changes into journal events and metrics.
package telemetry
