package telemetry

// unused serves etcd's metrics of parts that Althing does not have, so that a dashboard shows 0 and not an
// error. What they count has never happened, and never will:
//
//   - The store is no B+ tree: a commit neither rebalances nor spills pages, and no index in memory pauses writes.
//   - There is no store of etcd's API version 2, and none of its snapshots. Snapshots that a lagging member receives
//     are in etcd_snap_db_save_total_duration_seconds.
//   - A member is not a gRPC proxy.
//
// etcd_server_feature_enabled is not served: Althing has none of etcd's feature gates.
func (i instruments) unused() {
	const help = "Always 0: Althing has no "
	for name, part := range map[string]string{
		"etcd_debugging_disk_backend_commit_rebalance_duration_seconds":    "B+ tree.",
		"etcd_debugging_disk_backend_commit_spill_duration_seconds":        "B+ tree.",
		"etcd_debugging_disk_backend_commit_write_duration_seconds":        "B+ tree.",
		"etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds": "in-memory index.",
		"etcd_debugging_snap_save_marshalling_duration_seconds":            "snapshots of API version 2.",
		"etcd_debugging_snap_save_total_duration_seconds":                  "snapshots of API version 2.",
		"etcd_snap_fsync_duration_seconds":                                 "snapshots of API version 2.",
	} {
		i.histogram(name, help+part, diskBuckets)
	}
	for name, part := range map[string]string{
		"etcd_debugging_store_expires_total":        "store of API version 2.",
		"etcd_debugging_store_watch_requests_total": "store of API version 2.",
		"etcd_grpc_proxy_events_coalescing_total":   "proxy.",
	} {
		i.counter(name, help+part)
	}
	for name, part := range map[string]string{
		"etcd_debugging_store_watchers":             "store of API version 2.",
		"etcd_grpc_proxy_cache_hits_total":          "proxy.",
		"etcd_grpc_proxy_cache_keys_total":          "proxy.",
		"etcd_grpc_proxy_cache_misses_total":        "proxy.",
		"etcd_grpc_proxy_watchers_coalescing_total": "proxy.",
	} {
		i.gauge(name, help+part)
	}
}
