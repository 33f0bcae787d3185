# Alert rules for Prometheus. They are for all scrape jobs whose name contains "althing": one job is one cluster.
# docs/operating/monitoring.md says how to set them up.
groups:
  - name: althing-availability
    rules:
      - alert: AlthingMemberDown
        expr: up{job=~".*althing.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the member at {{ $labels.instance }} does not answer"
          description: Start it again. If its data are lost, replace it with "althing member replace".

      - alert: AlthingNoLeader
        expr: etcd_server_has_leader{job=~".*althing.*"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} knows no leader and accepts no writes"
          description: A quorum of the voters must run and reach one another. Its log names those that it cannot reach.

      - alert: AlthingNoSpareMember
        expr: |
          sum by (job) (up{job=~".*althing.*"}) < count by (job) (up{job=~".*althing.*"})
            and
          sum by (job) (up{job=~".*althing.*"}) <= floor(count by (job) (up{job=~".*althing.*"}) / 2) + 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: if one more member fails, the cluster accepts no writes"
          description: "{{ $value }} members answer. Start the others again, or replace them."

      - alert: AlthingMembersDisconnected
        expr: |
          etcd_network_active_peers{job=~".*althing.*"} == 0
            unless on (job)
          up{job=~".*althing.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} cannot reach member {{ $labels.Remote }}"
          description: All members answer Prometheus, but these two have no connection. Check the network between their
            peer URLs, and their certificates. A member that was added and never started is named here, too.

      - alert: AlthingManyElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*althing.*"}[15m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanize }} leader changes in 15 minutes"
          description: Each one pauses writes briefly. The usual causes are a slow disk, too little CPU time and a slow
            network. With slow links, raise --heartbeat-interval and --election-timeout.

      - alert: AlthingMemberOverloaded
        expr: rate(etcd_server_heartbeat_send_failures_total{job=~".*althing.*"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the leader at {{ $labels.instance }} sends its heartbeats late"
          description: It has too little CPU time. If it gets worse, the other members elect another leader.

  - name: althing-requests
    rules:
      - alert: AlthingRequestsFail
        expr: |
          sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{job=~".*althing.*",grpc_type="unary",grpc_code=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted"}[5m]))
            /
          sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{job=~".*althing.*",grpc_type="unary"}[5m]))
            > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of the {{ $labels.grpc_method }} RPCs at {{ $labels.instance }} fail"
          description: The panel "Failed RPCs" of the dashboard shows the codes, and the log of the member the causes.

      - alert: AlthingWritesSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(consensus_latency_seconds_bucket{job=~".*althing.*",operation_type="write"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the p99 write latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: A write waits for the disks of a quorum of the members, and for the network between them. The
            dashboard shows both.

      - alert: AlthingDiskSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*althing.*"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the p99 WAL fsync latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: Put the data directory on a dedicated disk.

      - alert: AlthingFollowerBehind
        expr: replication_lag_seconds{job=~".*althing.*"} > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: member {{ $labels.follower_id }} is {{ $value | humanizeDuration }} behind the leader"
          description: It is down, or its disk or network is too slow. Until it catches up, the cluster tolerates one failure fewer.

  - name: althing-store # of clusters with --protocol=dynamo
    rules:
      - alert: AlthingStoreMembersDown
        expr: max by (job) (althing_objects_members_down{job=~".*althing.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} members of the Dynamo-style store are unreachable from a peer"
          description: Writes continue with sloppy quorums. "althing ring" shows which they are. Start them again, or
            replace them.

      - alert: AlthingStoreHintsStay
        expr: |
          min_over_time(althing_objects_hints{job=~".*althing.*"}[30m]) > 0
            unless on (job)
          max by (job) (max_over_time(althing_objects_members_down{job=~".*althing.*"}[30m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} holds {{ $value }} hints that hinted handoff does not deliver"
          description: All members are up, yet these writes are missing from some of their replicas. Check the logs and
            the disks of the members.

      - alert: AlthingClocksDiffer
        expr: abs(althing_clock_offset_seconds{job=~".*althing.*"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the clock of member {{ $labels.To }} differs from that of {{ $labels.instance }} by {{ $value | humanizeDuration }}"
          description: Last-write-wins resolution uses these clocks, so the wrong write may win. Synchronize them with NTP.

      - alert: AlthingReclaimSuspended
        expr: max by (job) (althing_objects_reclaim_suspended{job=~".*althing.*"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the space of expired keys is not being reclaimed"
          description: A member is unreachable, has a wrong clock or is still handing off keys. The members' logs name it.

      - alert: AlthingStoreRefuses
        expr: |
          sum by (job, instance) (rate(althing_objects_requests_total{job=~".*althing.*",outcome=~"too_few_nodes|unknown"}[5m]))
            /
          sum by (job, instance) (rate(althing_objects_requests_total{job=~".*althing.*"}[5m]))
            > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of the requests to the store at {{ $labels.instance }} reach no quorum"
          description: Start the other members. Until then, requests with smaller quorums (r, w, pr, pw, dw) succeed.

  - name: althing-space
    rules:
      - alert: AlthingAlarmRaised
        expr: max by (job, server_id, alarm_type) (etcd_debugging_server_alarms{job=~".*althing.*"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: member {{ $labels.server_id }} has raised the alarm {{ $labels.alarm_type }}"
          description: With NOSPACE, puts are refused until keys are deleted and compacted, or the quota is raised. With CORRUPT,
            all requests are refused. "etcdctl alarm disarm" clears the alarm.

      - alert: AlthingQuotaNearlyReached
        expr: |
          etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*althing.*"} > 0.8 * etcd_server_quota_backend_bytes{job=~".*althing.*"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: keys and values at {{ $labels.instance }} take more than 80% of the quota"
          description: At 100%, puts are refused. Delete keys and compact, or raise --quota-backend-bytes.

      - alert: AlthingQuotaReachedSoon
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*althing.*"}[1h], 4 * 3600) > etcd_server_quota_backend_bytes{job=~".*althing.*"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: at this rate, {{ $labels.instance }} reaches its quota within four hours"
          description: Old revisions count until they are compacted. --auto-compaction-retention does that regularly.

      - alert: AlthingDiskFull
        expr: althing_disk_free_bytes{job=~".*althing.*"} < althing_disk_reserve_bytes{job=~".*althing.*"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: only {{ $value | humanize1024 }}B are free on the disk of {{ $labels.instance }}"
          description: Another member leads while it has room. When there is none, writes are refused until you free some space.

      - alert: AlthingDiskNearlyFull
        expr: althing_disk_free_bytes{job=~".*althing.*"} < 3 * althing_disk_reserve_bytes{job=~".*althing.*"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: only {{ $value | humanize1024 }}B are free on the disk of {{ $labels.instance }}"
          description: Soon writes will be refused. Free some space, or give the member a larger disk.

  - name: althing-safety
    rules:
      - alert: AlthingWritesUndone
        expr: increase(althing_entries_undone_total{job=~".*althing.*",certainty=~"certain|unlisted"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: acknowledged writes were rolled back"
          description: >-
            Some protocols allow that when members fail. The log of {{ $labels.instance }} names the keys, unless their
            blocks were pruned.

      - alert: AlthingMemberLied
        expr: althing_proven_liars{job=~".*althing.*"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has equivocation evidence against {{ $value }} Byzantine members"
          description: Run "althing evidence" on its data directory to identify them, and inspect their machines. The alert ends
            when you remove the files.

      - alert: AlthingDiskDamaged
        expr: althing_disk_damaged{job=~".*althing.*"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the data of {{ $labels.instance }} are damaged"
          description: Stop the member, and replace it. Its log has the command.

      - alert: AlthingDiskStalled
        expr: althing_disk_stalled{job=~".*althing.*"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.instance }} does not respond"
          description: The member counts as failed until it does. Check the device, or replace the member.

      - alert: AlthingDiskDegraded
        expr: althing_disk_degraded{job=~".*althing.*"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.instance }} is much slower than the others"
          description: The member avoids leading. Check the device and what else uses it.

      - alert: AlthingDataRepaired
        expr: increase(althing_repairs_total{job=~".*althing.*"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has repaired corrupted data ({{ $labels.part }})"
          description: Its log has the details. Check the kernel log and the disk's SMART data.

      - alert: AlthingRepairsRepeat
        expr: althing_repairs_recent{job=~".*althing.*"} >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} needed {{ $value }} repairs within 30 days"
          description: Replace its disk.

      - alert: AlthingRepairUnfinished
        expr: althing_repairs_unfinished{job=~".*althing.*"} > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has not finished repairing corrupted data"
          description: Start all members that are down. althing doctor says what the repair waits for.

      - alert: AlthingRangeWithoutLeader
        expr: min by (job) (althing_ranges_without_leader{job=~".*althing.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} ranges have no leader, so their keys are not served"
          description: althing ranges shows which, and their members. Start those.

      - alert: AlthingBackupsFail
        expr: |
          increase(althing_backups_total{job=~".*althing.*",result="failure"}[30m]) > 0
            unless on (job, instance)
          increase(althing_backups_total{job=~".*althing.*",result="success"}[30m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} cannot write its backups"
          description: Its log says why. The directory is that of --backup-dir.

      - alert: AlthingBackupLags
        expr: |
          min by (job) (
            althing_continuous_backup_lag_seconds{job=~".*althing.*"}
              - 2 * althing_continuous_backup_period_seconds{job=~".*althing.*"}
          ) > 30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the continuous backup is behind, and a restore would lose recent writes"
          description: The members' logs say why. Check that they reach --backup-url, and may write there.

      - alert: AlthingBaseBackupsFail
        expr: max by (job) (max_over_time(althing_continuous_backup_base_failing{job=~".*althing.*"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: base backups fail, so the continuous backup grows and takes longer to restore"
          description: The members' logs say why.

      - alert: AlthingCertificateExpires
        expr: time() > althing_certificate_renewal_timestamp_seconds{job=~".*althing.*"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a certificate in {{ $labels.file }} at {{ $labels.instance }} will soon expire, or has expired"
          description: Replace the file. The member reads it again for each connection, but a trusted CA only at its start.

      - alert: AlthingFewFilesLeft
        expr: process_open_fds{job=~".*althing.*"} > 0.6 * process_max_fds{job=~".*althing.*"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} uses {{ $value }} file descriptors, and will soon refuse new clients"
          description: Raise the limit (LimitNOFILE of the service), or find out which clients open so many connections.
