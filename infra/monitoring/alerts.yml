# Alerts of MultiDc for Prometheus. docs/alerts.md says what each one means, and what to do.
#
# "system" and "location" are labels of the targets: see prometheus.yml. Counters are 0 from the start, so increase() sees their first event.
groups:
  - name: multidc
    rules:
      # All other critical rules need a silo that answers. This one needs only Prometheus: it fires if no silo reports a running replica.
      # Service discovery removes dead targets, so a system counts for a day after its last one. After that, only the loss of all counts.
      - alert: MultiDcSystemDown
        expr: >-
          (count by (system) (count_over_time(up{job=~"multidc.*"}[1d])) unless sum by (system) (multidc_replica_running) > 0)
          or absent_over_time(up{job=~"multidc.*"}[1d])
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'no reachable silo is running a replica'
          runbook: docs/alerts.md#multidcsystemdown

      # A silo that is cut off sees no leaders elsewhere. So the silo that sees the fewest problems decides, here and below.
      - alert: MultiDcShardUnavailable
        expr: min by (system) (multidc_shard_unavailable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} shards have no leader and are unavailable'
          runbook: docs/alerts.md#multidcshardunavailable

      # Sooner than what follows from it, so that alertmanager.yml can hold that back.
      - alert: MultiDcDatacenterUnreachable
        expr: max by (system, datacenter) (multidc_link_up) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'no other datacenter can reach {{ $labels.datacenter }}'
          runbook: docs/alerts.md#multidcdatacenterunreachable

      - alert: MultiDcSiloDown
        expr: up{job=~"multidc.*"} == 0
        for: 2m
        labels: { severity: warning, datacenter: '{{ $labels.location }}' }
        annotations:
          summary: 'the silo {{ $labels.instance }} is not responding'
          runbook: docs/alerts.md#multidcsilodown

      - alert: MultiDcLossNotSurvivable
        expr: max by (system, datacenter) (multidc_datacenter_dispensable) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'if {{ $labels.datacenter }} is lost now, shards become unavailable'
          runbook: docs/alerts.md#multidclossnotsurvivable

      # Who does not reach a leader or a replica reports too little, never too much. So here the greatest number counts.
      - alert: MultiDcReplicasBehind
        expr: max by (system, datacenter) (multidc_datacenter_behind) > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a replica in {{ $labels.datacenter }} is {{ $value }} log entries behind'
          runbook: docs/alerts.md#multidcreplicasbehind

      # A rolling restart of all silos elects each leader about twice.
      - alert: MultiDcManyElections
        expr: >-
          sum by (system) (increase(multidc_raft_leaderships_won_total[30m]))
          > 4 * sum by (system) (multidc_replica_running{role="leader"})
        labels: { severity: warning }
        annotations:
          summary: '{{ printf "%.0f" $value }} elections in 30 minutes'
          runbook: docs/alerts.md#multidcmanyelections

      # A silo recovers within two minutes, so this ignores a single short fault, but finds one that keeps returning.
      - alert: MultiDcSiloDegraded
        expr: max_over_time(multidc_silo_degraded[1m]) + multidc_silo_recovering > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is degraded: its {{ $labels.cause }} is slow'
          runbook: docs/alerts.md#multidcsilodegraded

      - alert: MultiDcSlowFlushes
        expr: >-
          histogram_quantile(0.99,
          sum by (system, location, instance, le) (rate(multidc_store_flush_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'the disk of {{ $labels.instance }} takes {{ printf "%.1f" $value }} s for a flush'
          runbook: docs/alerts.md#multidcslowflushes

      - alert: MultiDcDiskNearlyFull
        expr: >-
          multidc_store_disk_free_bytes / multidc_store_disk_size_bytes < 0.1
          or (multidc_store_disk_free_bytes < 2 * multidc_store_disk_reserve_bytes) / multidc_store_disk_size_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left'
          runbook: docs/alerts.md#multidcdisknearlyfull

      - alert: MultiDcStoreUnusable
        expr: multidc_store_health > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'the store of {{ $labels.instance }} cannot accept writes (health {{ $value }})'
          runbook: docs/alerts.md#multidcstoreunusable

      - alert: MultiDcStoreHung
        expr: multidc_store_hung > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'the store of {{ $labels.instance }} is not responding'
          runbook: docs/alerts.md#multidcstorehung

      - alert: MultiDcStoreRolledBack
        expr: increase(multidc_replica_rollbacks_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has detected a rolled-back store'
          runbook: docs/alerts.md#multidcstorerolledback

      - alert: MultiDcMembershipLost
        expr: increase(multidc_silo_membership_losses_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: 'the membership table of {{ $labels.instance }} has lost its entries'
          runbook: docs/alerts.md#multidcmembershiplost

      - alert: MultiDcMemoryNearlyFull
        expr: multidc_process_memory_resident_bytes / multidc_process_memory_limit_bytes > 0.95
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit'
          runbook: docs/alerts.md#multidcmemorynearlyfull

      - alert: MultiDcOverloaded
        expr: >-
          increase(multidc_replica_requests_refused_total[5m]) > 0
          or increase(multidc_client_requests_refused_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is overloaded and has rejected requests'
          runbook: docs/alerts.md#multidcoverloaded

      - alert: MultiDcCertificateEnds
        expr: min by (system, location, certificate) (multidc_tls_time_left_seconds) < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'a certificate of {{ $labels.location }} ({{ $labels.certificate }}) expires in {{ $value | humanizeDuration }}'
          runbook: docs/alerts.md#multidccertificateends

      - alert: MultiDcLinkAtRisk
        expr: max by (system, location, cause) (multidc_link_at_risk) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'a silo of {{ $labels.location }} could not reconnect after a restart (cause: {{ $labels.cause }})'
          runbook: docs/alerts.md#multidclinkatrisk

      # A silo that has just taken over may know an old point at first.
      - alert: MultiDcBackupPointTooOld
        expr: max by (system, keyspace) (multidc_backup_point_age_seconds > multidc_backup_point_age_limit_seconds)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'the backup of {{ $labels.keyspace }} is behind by {{ $value | humanizeDuration }}'
          runbook: docs/alerts.md#multidcbackuppointtooold

      - alert: MultiDcBackupDamaged
        expr: max by (system, keyspace) (multidc_backup_damaged) == 1
        labels: { severity: warning }
        annotations:
          summary: 'a backup of {{ $labels.keyspace }} is damaged'
          runbook: docs/alerts.md#multidcbackupdamaged

      - alert: MultiDcBackupNotVerified
        expr: max by (system, keyspace) (multidc_backup_verified_age_seconds > multidc_backup_verified_age_limit_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'no restore point of {{ $labels.keyspace }} from the last {{ $value | humanizeDuration }} is verified'
          runbook: docs/alerts.md#multidcbackupnotverified

      - alert: MultiDcNoBackupWriter
        expr: max by (system) (multidc_backup_writer) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: no silo is writing backups
          runbook: docs/alerts.md#multidcnobackupwriter

      # From backup-age.sh. 26 hours, because a nightly backup may take long.
      - alert: MultiDcBackupTooOld
        expr: time() - max by (system, folder) (multidc_backup_newest_timestamp_seconds) > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: 'the newest backup in {{ $labels.folder }} is {{ $value | humanizeDuration }} old'
          runbook: docs/alerts.md#multidcbackuptooold

      # The application's silos report the metrics of global grains and streams.
      - alert: MultiDcGlobalGrainsUnreachable
        expr: multidc_orleans_global_unreachable > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has given up its global grains, because no other cluster can reach it'
          runbook: docs/alerts.md#multidcglobalgrainsunreachable

      - alert: MultiDcDeadlineOverdue
        expr: max by (system, job) (multidc_orleans_deadlines_overdue_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a deadline of a grain is {{ $value | humanizeDuration }} late'
          runbook: docs/alerts.md#multidcdeadlineoverdue

      - alert: MultiDcStreamLagging
        expr: max by (system, job, provider) (multidc_orleans_streams_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a subscriber of stream provider {{ $labels.provider }} is {{ $value | humanizeDuration }} behind'
          runbook: docs/alerts.md#multidcstreamlagging

      - alert: MultiDcStreamSubscriptionBlocked
        expr: sum by (system, job, provider) (multidc_orleans_streams_blocked) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} subscriptions of stream provider {{ $labels.provider }} wait at an event that keeps failing'
          runbook: docs/alerts.md#multidcstreamsubscriptionblocked

      # Such a stream becomes inactive, and then no longer reports its lag.
      - alert: MultiDcStreamSubscriberAbsent
        expr: max by (system, job, provider) (multidc_orleans_streams_absent) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} streams of provider {{ $labels.provider }} have events for an absent subscriber'
          runbook: docs/alerts.md#multidcstreamsubscriberabsent

      # An exporter may create the next two counters only with their first event, which increase() would miss.
      - alert: MultiDcStreamEventsParked
        expr: >-
          sum by (system, job, provider) (
            increase(multidc_orleans_streams_parked_total[1h]) > 0
            or (multidc_orleans_streams_parked_total > 0 unless last_over_time(multidc_orleans_streams_parked_total[1d] offset 1h)))
        labels: { severity: warning }
        annotations:
          summary: 'stream provider {{ $labels.provider }} has parked events'
          runbook: docs/alerts.md#multidcstreameventsparked

      - alert: MultiDcStreamEventsMissed
        expr: >-
          sum by (system, job, provider) (
            increase(multidc_orleans_streams_gaps_total[1h]) > 0
            or (multidc_orleans_streams_gaps_total > 0 unless last_over_time(multidc_orleans_streams_gaps_total[1d] offset 1h)))
        labels: { severity: warning }
        annotations:
          summary: 'a subscriber of stream provider {{ $labels.provider }} has missed deleted events'
          runbook: docs/alerts.md#multidcstreameventsmissed
