# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a cluster that is well raises no alert, even if the members of others are not
    interval: 1m
    input_series:
      - {series: 'up{job="althing", instance="a"}', values: '1x120'}
      - {series: 'up{job="althing", instance="b"}', values: '1x120'}
      - {series: 'up{job="althing", instance="c"}', values: '1x60 0x3 1x60'} # one is upgraded
      - {series: 'up{job="something else", instance="d"}', values: '0x120'}
      - {series: 'etcd_server_has_leader{job="althing", instance="a"}', values: '1x120'}
      - {series: 'etcd_server_has_leader{job="something else", instance="d"}', values: '0x120'}
      - {series: 'etcd_server_leader_changes_seen_total{job="althing", instance="a"}', values: '1x60 2x60'}
      - {series: 'etcd_network_active_peers{job="althing", instance="a", Remote="c"}', values: '1x60 0x3 1x60'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="althing", instance="a"}', values: '100+1x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="althing", instance="a"}', values: '1000x120'}
      - {series: 'althing_disk_free_bytes{job="althing", instance="a"}', values: '1000x120'}
      - {series: 'althing_disk_reserve_bytes{job="althing", instance="a"}', values: '100x120'}
      - {series: 'grpc_server_handled_total{job="althing", instance="a", grpc_type="unary", grpc_code="OK"}', values: '0+100x120'}
      - {series: 'grpc_server_handled_total{job="althing", instance="a", grpc_type="unary", grpc_code="Unavailable"}', values: '0+1x120'}
      - {series: 'althing_proven_liars{job="althing", instance="a"}', values: '0x120'}
      - {series: 'althing_backups_total{job="althing", instance="a", result="failure"}', values: '0x60 1x60'}
      - {series: 'althing_backups_total{job="althing", instance="a", result="success"}', values: '0+1x120'}
      - {series: 'althing_continuous_backup_lag_seconds{job="althing", instance="a"}', values: '2x60 50 2x60'}
      - {series: 'althing_continuous_backup_base_failing{job="althing", instance="a"}', values: '0x60 1 0x60'}
      - {series: 'althing_continuous_backup_period_seconds{job="althing", instance="a"}', values: '2x120'}
      - {series: 'althing_certificate_renewal_timestamp_seconds{job="althing", instance="a"}', values: '100000x120'}
      - {series: 'althing_objects_members_down{job="althing", instance="a"}', values: '0x60 1x3 0x60'}
      - {series: 'althing_objects_hints{job="althing", instance="a"}', values: '0x60 9x4 0x60'}
      - {series: 'althing_clock_offset_seconds{job="althing", instance="a", To="b"}', values: '-0.9x120'}
      - {series: 'althing_objects_requests_total{job="althing", instance="a", kind="read", outcome="done"}', values: '0+100x120'}
      - {series: 'althing_objects_requests_total{job="althing", instance="a", kind="write", outcome="too_few_nodes"}', values: '0+1x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 59m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 64m
        exp_samples: [{labels: '{alertname="AlthingMemberDown"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 119m, exp_samples: []}

  - name: each kind of trouble raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="althing", instance="a"}', values: '1x120'}
      - {series: 'up{job="althing", instance="b"}', values: '1x120'}
      - {series: 'up{job="althing", instance="c"}', values: '0x120'}
      - {series: 'up{job="althing-2", instance="a"}', values: '1x120'}
      - {series: 'etcd_server_has_leader{job="althing-2", instance="a"}', values: '0x120'}
      - {series: 'etcd_network_active_peers{job="althing-2", instance="a", Remote="c"}', values: '0x120'}
      - {series: 'etcd_server_leader_changes_seen_total{job="althing-2", instance="a"}', values: '0+1x120'}
      - {series: 'etcd_server_heartbeat_send_failures_total{job="althing-2", instance="a"}', values: '0+60x120'}
      - {series: 'grpc_server_handled_total{job="althing-2", instance="a", grpc_type="unary", grpc_code="OK"}', values: '0+100x120'}
      - {series: 'grpc_server_handled_total{job="althing-2", instance="a", grpc_type="unary", grpc_code="Unavailable"}', values: '0+10x120'}
      - {series: 'consensus_latency_seconds_bucket{job="althing-2", instance="a", operation_type="write", le="0.5"}', values: '0+90x120'}
      - {series: 'consensus_latency_seconds_bucket{job="althing-2", instance="a", operation_type="write", le="1"}', values: '0+100x120'}
      - {series: 'consensus_latency_seconds_bucket{job="althing-2", instance="a", operation_type="write", le="+Inf"}', values: '0+100x120'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="althing-2", instance="a", le="0.256"}', values: '0+90x120'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="althing-2", instance="a", le="0.512"}', values: '0+100x120'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="althing-2", instance="a", le="+Inf"}', values: '0+100x120'}
      - {series: 'replication_lag_seconds{job="althing-2", instance="a", follower_id="c"}', values: '0+60x120'}
      - {series: 'etcd_debugging_server_alarms{job="althing-2", instance="a", server_id="1", alarm_type="NOSPACE"}', values: '1x120'}
      - {series: 'etcd_debugging_server_alarms{job="althing-2", instance="b", server_id="1", alarm_type="NOSPACE"}', values: '1x120'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="althing-2", instance="a"}', values: '500+4x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="althing-2", instance="a"}', values: '1000x120'}
      - {series: 'althing_disk_free_bytes{job="althing-2", instance="a"}', values: '99x120'}
      - {series: 'althing_disk_reserve_bytes{job="althing-2", instance="a"}', values: '100x120'}
      - {series: 'althing_entries_undone_total{job="althing-2", instance="a", certainty="certain"}', values: '0x100 7x20'}
      - {series: 'althing_proven_liars{job="althing-2", instance="a"}', values: '0x100 1x20'}
      - {series: 'althing_backups_total{job="althing-2", instance="a", result="failure"}', values: '0+1x120'}
      - {series: 'althing_backups_total{job="althing-2", instance="a", result="success"}', values: '3x120'}
      - {series: 'althing_continuous_backup_lag_seconds{job="althing-2", instance="a"}', values: '0+60x120'}
      - {series: 'althing_continuous_backup_base_failing{job="althing-2", instance="a"}', values: '1x120'}
      - {series: 'althing_continuous_backup_period_seconds{job="althing-2", instance="a"}', values: '2x120'}
      - {series: 'althing_certificate_renewal_timestamp_seconds{job="althing-2", instance="a"}', values: '60x120'}
      - {series: 'althing_repairs_total{job="althing-2", instance="a", part="store"}', values: '0x90 3x30'}
      - {series: 'althing_disk_stalled{job="althing-2", instance="a"}', values: '1x120'}
      - {series: 'althing_disk_degraded{job="althing-2", instance="a"}', values: '1x120'}
      - {series: 'althing_repairs_recent{job="althing-2", instance="a"}', values: '0x90 3x30'}
      - {series: 'althing_repairs_unfinished{job="althing-2", instance="a"}', values: '1x120'}
      - {series: 'althing_ranges_without_leader{job="althing-2", instance="a"}', values: '0x100 1x20'}
      - {series: 'process_open_fds{job="althing-2", instance="a"}', values: '900x120'}
      - {series: 'process_max_fds{job="althing-2", instance="a"}', values: '1000x120'}
      - {series: 'althing_objects_members_down{job="althing-2", instance="a"}', values: '0x100 2x20'}
      - {series: 'althing_objects_hints{job="althing-2", instance="a"}', values: '5x120'} # that is why
      - {series: 'althing_objects_members_down{job="althing-3", instance="a"}', values: '0x120'}
      - {series: 'althing_objects_hints{job="althing-3", instance="a"}', values: '5x120'}
      - {series: 'althing_objects_reclaim_suspended{job="althing-3", instance="a"}', values: '1x120'}
      - {series: 'althing_clock_offset_seconds{job="althing-3", instance="a", To="b"}', values: '-2x120'}
      - {series: 'althing_objects_requests_total{job="althing-3", instance="a", kind="read", outcome="done"}', values: '0+100x120'}
      - {series: 'althing_objects_requests_total{job="althing-3", instance="a", kind="write", outcome="unknown"}', values: '0+4x120'}
      - {series: 'althing_objects_requests_total{job="althing-3", instance="a", kind="write", outcome="too_few_nodes"}', values: '0+4x120'}
    promql_expr_test:
      - expr: 'count by (job, alertname) (ALERTS{alertstate="firing"})'
        eval_time: 110m
        exp_samples:
          - {labels: '{job="althing", alertname="AlthingMemberDown"}', value: 1}
          - {labels: '{job="althing", alertname="AlthingNoSpareMember"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingNoLeader"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingMembersDisconnected"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingManyElections"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingMemberOverloaded"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingRequestsFail"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingWritesSlow"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDiskSlow"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingFollowerBehind"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingAlarmRaised"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingQuotaNearlyReached"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingQuotaReachedSoon"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDiskFull"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDiskNearlyFull"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingWritesUndone"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingMemberLied"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDiskStalled"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDiskDegraded"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingDataRepaired"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingRepairsRepeat"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingRepairUnfinished"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingRangeWithoutLeader"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingBackupsFail"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingBackupLags"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingBaseBackupsFail"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingCertificateExpires"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingFewFilesLeft"}', value: 1}
          - {labels: '{job="althing-2", alertname="AlthingStoreMembersDown"}', value: 1}
          - {labels: '{job="althing-3", alertname="AlthingStoreHintsStay"}', value: 1}
          - {labels: '{job="althing-3", alertname="AlthingClocksDiffer"}', value: 1}
          - {labels: '{job="althing-3", alertname="AlthingReclaimSuspended"}', value: 1}
          - {labels: '{job="althing-3", alertname="AlthingStoreRefuses"}', value: 1}
