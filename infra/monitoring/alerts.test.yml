# Run by check.sh: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: a healthy system is silent, while it starts, works and restarts silo by silo
    interval: 15s
    input_series:
      - { series: 'up{job="multidc", location="east", instance="east-1"}', values: '1x40 0x6 1x200' }
      - { series: 'multidc_shard_unavailable{instance="east-1"}', values: '9x3 0x240' }
      - { series: 'multidc_link_up{instance="east-1", datacenter="west", gateway="1"}', values: '0 1x100 0x10 1x130' }
      - { series: 'multidc_link_up{instance="east-1", datacenter="west", gateway="2"}', values: '0 1x240' }
      - { series: 'multidc_datacenter_dispensable{instance="east-1", datacenter="west"}', values: '0x3 1x40 0x15 1x180' }
      - { series: 'multidc_datacenter_behind{instance="east-1", datacenter="west"}', values: '0x40 200000x10 300x190' }
      - { series: 'multidc_raft_leaderships_won_total{instance="east-1"}', values: '0 9x40 27x200' }
      - { series: 'multidc_replica_running{instance="east-1", role="leader"}', values: '0 9x240' }
      - { series: 'multidc_store_flush_duration_seconds_bucket{instance="east-1", le="0.1"}', values: '0+100x240' }
      - { series: 'multidc_store_flush_duration_seconds_bucket{instance="east-1", le="+Inf"}', values: '0+100x240' }
      - { series: 'multidc_store_disk_free_bytes{instance="east-1"}', values: '20e9x240' }
      - { series: 'multidc_store_disk_size_bytes{instance="east-1"}', values: '100e9x240' }
      - { series: 'multidc_store_health{instance="east-1"}', values: '0x240' }
      - { series: 'multidc_replica_rollbacks_total{instance="east-1"}', values: '0x240' }
      - { series: 'multidc_silo_membership_losses_total{instance="east-1"}', values: '0x240' }
      - { series: 'multidc_replica_requests_refused_total{instance="east-1"}', values: '0x240' }
      - { series: 'multidc_client_requests_refused_total{instance="east-1"}', values: '0x240' }
      - { series: 'multidc_tls_time_left_seconds{instance="east-1", certificate="own"}', values: '3000000x240' }
      - { series: 'multidc_backup_newest_timestamp_seconds{folder="/backup"}', values: '0x240' }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 1h, exp_samples: [] }

  - name: all silos are lost, their targets are removed, or they all wait to start
    interval: 15s
    input_series:
      - { series: 'up{job="multidc-east", system="killed", instance="1"}', values: '1x8 0x20 1x10' }
      - { series: 'up{job="multidc-west", system="killed", instance="2"}', values: '1x4 0x34' }
      - { series: 'multidc_replica_running{system="killed", instance="1", role="leader"}', values: '9x8 stale _x20 9x10' }
      - { series: 'multidc_replica_running{system="killed", instance="2", role="follower"}', values: '9x4 stale' }
      # A web app that still answers is no silo.
      - { series: 'up{job="multidc-apps", system="killed", instance="app"}', values: '1x40' }
      - { series: 'up{job="multidc", system="removed", instance="3"}', values: '1x8 stale' }
      - { series: 'multidc_replica_running{system="removed", instance="3", role="leader"}', values: '9x8 stale' }
      - { series: 'up{job="multidc", system="waiting", instance="4"}', values: '1x40' }
      - { series: 'multidc_replica_running{system="waiting", instance="4", role="leader"}', values: '9x8 0x20 9x10' }
      - { series: 'up{job="multidc", system="well", instance="5"}', values: '1x40' }
      - { series: 'multidc_replica_running{system="well", instance="5", role="follower"}', values: '9x40' }
    alert_rule_test:
      - { alertname: MultiDcSystemDown, eval_time: 3m, exp_alerts: [] }
      - alertname: MultiDcSystemDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, system: killed }
            exp_annotations: &down
              summary: no reachable silo is running a replica
              runbook: docs/alerts.md#multidcsystemdown
          - { exp_labels: { severity: critical, system: removed }, exp_annotations: *down }
          - { exp_labels: { severity: critical, system: waiting }, exp_annotations: *down }
      - alertname: MultiDcSystemDown
        eval_time: 9m
        exp_alerts:
          - { exp_labels: { severity: critical, system: removed }, exp_annotations: *down }

  - name: Prometheus knows no silo at all
    interval: 15s
    input_series:
      - { series: 'up{job="node"}', values: '1x10' }
    alert_rule_test:
      - alertname: MultiDcSystemDown
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: *down }

  - name: shards without a leader
    interval: 15s
    input_series:
      # The second silo is cut off from the others after a minute, and sees no leaders. That alone is no alert.
      - { series: 'multidc_shard_unavailable{instance="east-1"}', values: '0x20 2x10 0x10' }
      - { series: 'multidc_shard_unavailable{instance="west-1"}', values: '0x4 9x40' }
    alert_rule_test:
      - { alertname: MultiDcShardUnavailable, eval_time: 5m, exp_alerts: [] }
      - alertname: MultiDcShardUnavailable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 2 shards have no leader and are unavailable
              runbook: docs/alerts.md#multidcshardunavailable
      - { alertname: MultiDcShardUnavailable, eval_time: 9m, exp_alerts: [] }

  - name: a lost datacenter
    interval: 15s
    input_series:
      - { series: 'multidc_link_up{system="shop", instance="east-1", datacenter="north", gateway="1"}', values: '1x4 0x40' }
      - { series: 'multidc_link_up{system="shop", instance="east-1", datacenter="north", gateway="2"}', values: '1x4 0x40' }
      - { series: 'multidc_link_up{system="shop", instance="west-1", datacenter="north", gateway="1"}', values: '1x4 0x40' }
      - { series: 'multidc_link_up{system="shop", instance="east-1", datacenter="west", gateway="1"}', values: '1x44' }
      - { series: 'multidc_datacenter_dispensable{system="shop", instance="east-1", datacenter="west"}', values: '1x4 0x40' }
      - { series: 'multidc_datacenter_dispensable{system="shop", instance="east-1", datacenter="north"}', values: '1x44' }
      - { series: 'up{job="multidc-north", system="shop", location="north", instance="north-1"}', values: '1x4 0x40' }
      # Another system, whose datacenter has the same name.
      - { series: 'multidc_link_up{system="test", instance="test-1", datacenter="north", gateway="1"}', values: '1x44' }
    alert_rule_test:
      - alertname: MultiDcDatacenterUnreachable
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, system: shop, datacenter: north }
            exp_annotations:
              summary: no other datacenter can reach north
              runbook: docs/alerts.md#multidcdatacenterunreachable
      - { alertname: MultiDcSiloDown, eval_time: 2m, exp_alerts: [] }
      - alertname: MultiDcSiloDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, job: multidc-north, system: shop, location: north, datacenter: north, instance: north-1 }
            exp_annotations:
              summary: the silo north-1 is not responding
              runbook: docs/alerts.md#multidcsilodown
      - alertname: MultiDcLossNotSurvivable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, system: shop, datacenter: west }
            exp_annotations:
              summary: if west is lost now, shards become unavailable
              runbook: docs/alerts.md#multidclossnotsurvivable

  - name: a replica that does not catch up
    interval: 15s
    input_series:
      - { series: 'multidc_datacenter_behind{instance="east-1", datacenter="west"}', values: '200x4 20000x40' }
      - { series: 'multidc_datacenter_behind{instance="west-1", datacenter="west"}', values: '200x4 30000x40' }
      # It does not reach the leader.
      - { series: 'multidc_datacenter_behind{instance="north-1", datacenter="west"}', values: '0x44' }
    alert_rule_test:
      - { alertname: MultiDcReplicasBehind, eval_time: 5m, exp_alerts: [] }
      - alertname: MultiDcReplicasBehind
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, datacenter: west }
            exp_annotations:
              summary: a replica in west is 30000 log entries behind
              runbook: docs/alerts.md#multidcreplicasbehind

  - name: leaders that change all the time
    interval: 15s
    input_series:
      - { series: 'multidc_raft_leaderships_won_total{instance="east-1"}', values: '0x4 0+1x116' }
      - { series: 'multidc_replica_running{instance="east-1", role="leader"}', values: '9x120' }
      - { series: 'multidc_replica_running{instance="east-1", role="follower"}', values: '18x120' }
    alert_rule_test:
      - { alertname: MultiDcManyElections, eval_time: 9m, exp_alerts: [] }
      - alertname: MultiDcManyElections
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 115 elections in 30 minutes
              runbook: docs/alerts.md#multidcmanyelections

  - name: a slow disk
    interval: 15s
    input_series:
      - { series: 'multidc_store_flush_duration_seconds_bucket{instance="east-1", le="0.1"}', values: '0+90x80' }
      - { series: 'multidc_store_flush_duration_seconds_bucket{instance="east-1", le="0.5"}', values: '0+100x80' }
      - { series: 'multidc_store_flush_duration_seconds_bucket{instance="east-1", le="+Inf"}', values: '0+100x80' }
    alert_rule_test:
      - alertname: MultiDcSlowFlushes
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, instance: east-1 }
            exp_annotations:
              summary: the disk of east-1 takes 0.5 s for a flush
              runbook: docs/alerts.md#multidcslowflushes

  - name: a disk that gets full, until the store refuses writes
    interval: 15s
    input_series:
      - { series: 'multidc_store_disk_free_bytes{instance="east-1"}', values: '20e9x4 8e9x30 1e7x10' }
      - { series: 'multidc_store_disk_size_bytes{instance="east-1"}', values: '100e9x44' }
      - { series: 'multidc_store_health{instance="east-1"}', values: '0x34 1x10' }
    alert_rule_test:
      - { alertname: MultiDcStoreUnusable, eval_time: 8m, exp_alerts: [] }
      - alertname: MultiDcDiskNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, instance: east-1 }
            exp_annotations:
              summary: the disk of east-1 has 8% left
              runbook: docs/alerts.md#multidcdisknearlyfull
      - alertname: MultiDcStoreUnusable
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, instance: east-1 }
            exp_annotations:
              summary: the store of east-1 cannot accept writes (health 1)
              runbook: docs/alerts.md#multidcstoreunusable

  - name: a disk near a large reserve
    interval: 15s
    input_series:
      - { series: 'multidc_store_disk_free_bytes{instance="east-1"}', values: '30e9x40' }
      - { series: 'multidc_store_disk_reserve_bytes{instance="east-1"}', values: '20e9x40' }
      - { series: 'multidc_store_disk_size_bytes{instance="east-1"}', values: '100e9x40' }
    alert_rule_test:
      - alertname: MultiDcDiskNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, instance: east-1 }
            exp_annotations:
              summary: the disk of east-1 has 30% left
              runbook: docs/alerts.md#multidcdisknearlyfull

  - name: the first event counts, and is forgotten later
    interval: 15s
    input_series:
      - { series: 'multidc_replica_requests_refused_total{instance="east-1"}', values: '0x4 1x300' }
      - { series: 'multidc_client_requests_refused_total{instance="west-1"}', values: '0x4 1x300' }
      - { series: 'multidc_replica_rollbacks_total{instance="east-1"}', values: '0x4 1x300' }
      # A silo that had counted one, was restarted, and counts one again.
      - { series: 'multidc_silo_membership_losses_total{instance="east-1"}', values: '1x250 0x4 1x40' }
    alert_rule_test:
      - alertname: MultiDcOverloaded
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: east-1 }
            exp_annotations:
              summary: east-1 is overloaded and has rejected requests
              runbook: docs/alerts.md#multidcoverloaded
          - exp_labels: { severity: warning, instance: west-1 }
            exp_annotations:
              summary: west-1 is overloaded and has rejected requests
              runbook: docs/alerts.md#multidcoverloaded
      - { alertname: MultiDcOverloaded, eval_time: 7m, exp_alerts: [] }
      - alertname: MultiDcStoreRolledBack
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, instance: east-1 }
            exp_annotations:
              summary: east-1 has detected a rolled-back store
              runbook: docs/alerts.md#multidcstorerolledback
      - { alertname: MultiDcStoreRolledBack, eval_time: 65m, exp_alerts: [] }
      - { alertname: MultiDcMembershipLost, eval_time: 60m, exp_alerts: [] }
      - alertname: MultiDcMembershipLost
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: critical, instance: east-1 }
            exp_annotations:
              summary: the membership table of east-1 has lost its entries
              runbook: docs/alerts.md#multidcmembershiplost

  - name: memory that stays near its limit, and a short peak
    interval: 15s
    input_series:
      - { series: 'multidc_process_memory_resident_bytes{instance="east-1"}', values: '970x30' }
      - { series: 'multidc_process_memory_resident_bytes{instance="east-2"}', values: '900x20 970x9' }
      - { series: 'multidc_process_memory_limit_bytes{instance="east-1"}', values: '1000x30' }
      - { series: 'multidc_process_memory_limit_bytes{instance="east-2"}', values: '1000x30' }
    alert_rule_test:
      - alertname: MultiDcMemoryNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: east-1 }
            exp_annotations:
              summary: east-1 uses 97% of its memory limit
              runbook: docs/alerts.md#multidcmemorynearlyfull

  - name: certificates that end soon
    interval: 15s
    input_series:
      - { series: 'multidc_tls_time_left_seconds{location="east", instance="east-1", certificate="own"}', values: '864000x10' }
      - { series: 'multidc_tls_time_left_seconds{location="east", instance="east-2", certificate="own"}', values: '31536000x10' }
      - { series: 'multidc_tls_time_left_seconds{location="east", instance="east-1", certificate="ca"}', values: '31536000x10' }
    alert_rule_test:
      - alertname: MultiDcCertificateEnds
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, location: east, certificate: own }
            exp_annotations:
              summary: a certificate of east (own) expires in 10d 0h 0m 0s
              runbook: docs/alerts.md#multidccertificateends

  - name: new connections fail because of a certificate, and briefly because of the network
    interval: 1m
    input_series:
      - { series: 'multidc_link_at_risk{location="east", instance="east-1", cause="certificate"}', values: '0 2x5 0x5' }
      - { series: 'multidc_link_at_risk{location="east", instance="east-1", cause="network"}', values: '0 0 0 1 0x8' }
    alert_rule_test:
      - { alertname: MultiDcLinkAtRisk, eval_time: 2m, exp_alerts: [] }
      - alertname: MultiDcLinkAtRisk
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, location: east, cause: certificate }
            exp_annotations:
              summary: 'a silo of east could not reconnect after a restart (cause: certificate)'
              runbook: docs/alerts.md#multidclinkatrisk
      - { alertname: MultiDcLinkAtRisk, eval_time: 8m, exp_alerts: [] }

  - name: the last point gets too old, and then nobody writes backups
    interval: 1m
    input_series:
      - { series: 'multidc_backup_point_age_seconds{instance="east-1", keyspace="orders"}', values: '0+60x15' }
      - { series: 'multidc_backup_point_age_limit_seconds{instance="east-1", keyspace="orders"}', values: '600x15' }
      - { series: 'multidc_backup_writer{instance="east-1"}', values: '1x15 0x15' }
      - { series: 'multidc_backup_writer{instance="west-1"}', values: '0x31' }
    alert_rule_test:
      - { alertname: MultiDcBackupPointTooOld, eval_time: 10m, exp_alerts: [] }
      - { alertname: MultiDcNoBackupWriter, eval_time: 15m, exp_alerts: [] }
      - alertname: MultiDcBackupPointTooOld
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, keyspace: orders }
            exp_annotations:
              summary: the backup of orders is behind by 15m 0s
              runbook: docs/alerts.md#multidcbackuppointtooold
      - alertname: MultiDcNoBackupWriter
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: no silo is writing backups
              runbook: docs/alerts.md#multidcnobackupwriter

  - name: a backup is damaged, and another one is not verified in time
    interval: 1m
    input_series:
      - { series: 'multidc_backup_damaged{instance="east-1", keyspace="orders"}', values: '0x5 1x15' }
      - { series: 'multidc_backup_verified_age_seconds{instance="east-1", keyspace="carts"}', values: '3600+60x20' }
      - { series: 'multidc_backup_verified_age_limit_seconds{instance="east-1", keyspace="carts"}', values: '3900x20' }
    alert_rule_test:
      - { alertname: MultiDcBackupDamaged, eval_time: 5m, exp_alerts: [] }
      - { alertname: MultiDcBackupNotVerified, eval_time: 15m, exp_alerts: [] }
      - alertname: MultiDcBackupDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, keyspace: orders }
            exp_annotations:
              summary: a backup of orders is damaged
              runbook: docs/alerts.md#multidcbackupdamaged
      - alertname: MultiDcBackupNotVerified
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, keyspace: carts }
            exp_annotations:
              summary: no restore point of carts from the last 1h 20m 0s is verified
              runbook: docs/alerts.md#multidcbackupnotverified

  - name: no backup for more than 26 hours
    interval: 15s
    input_series:
      # Time begins at 0 here, so this backup is 93,500 seconds old at first. 26 hours are 93,600.
      - { series: 'multidc_backup_newest_timestamp_seconds{instance="east-1", folder="/backup"}', values: '-93500x20' }
    alert_rule_test:
      - { alertname: MultiDcBackupTooOld, eval_time: 1m, exp_alerts: [] }
      - alertname: MultiDcBackupTooOld
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, folder: /backup }
            exp_annotations:
              summary: the newest backup in /backup is 1d 2h 0m 20s old
              runbook: docs/alerts.md#multidcbackuptooold

  - name: one subscriber of a stream is stuck, and others are absent
    interval: 1m
    input_series:
      - { series: 'multidc_orleans_streams_lag_seconds{instance="shop-1", provider="events"}', values: '0+60x15 0x5' }
      - { series: 'multidc_orleans_streams_lag_seconds{instance="shop-2", provider="events"}', values: '1x20' }
      - { series: 'multidc_orleans_streams_absent{instance="shop-1", provider="events"}', values: '0x20' }
      - { series: 'multidc_orleans_streams_absent{instance="shop-2", provider="events"}', values: '3x15 0x5' }
    alert_rule_test:
      - { alertname: MultiDcStreamLagging, eval_time: 10m, exp_alerts: [] }
      - { alertname: MultiDcStreamSubscriberAbsent, eval_time: 9m, exp_alerts: [] }
      - alertname: MultiDcStreamLagging
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: a subscriber of stream provider events is 12m 0s behind
              runbook: docs/alerts.md#multidcstreamlagging
      - alertname: MultiDcStreamSubscriberAbsent
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: 3 streams of provider events have events for an absent subscriber
              runbook: docs/alerts.md#multidcstreamsubscriberabsent
      - { alertname: MultiDcStreamLagging, eval_time: 17m, exp_alerts: [] }
      - { alertname: MultiDcStreamSubscriberAbsent, eval_time: 17m, exp_alerts: [] }

  - name: a deadline keeps failing in the shards of one silo, until it is cancelled
    interval: 1m
    input_series:
      - { series: 'multidc_orleans_deadlines_overdue_seconds{instance="shop-1"}', values: '0+60x12 0x3' }
      - { series: 'multidc_orleans_deadlines_overdue_seconds{instance="shop-2"}', values: '0x16' }
    alert_rule_test:
      - { alertname: MultiDcDeadlineOverdue, eval_time: 10m, exp_alerts: [] }
      - alertname: MultiDcDeadlineOverdue
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: a deadline of a grain is 12m 0s late
              runbook: docs/alerts.md#multidcdeadlineoverdue
      - { alertname: MultiDcDeadlineOverdue, eval_time: 14m, exp_alerts: [] }

  - name: subscriptions wait at failing events in two silos, until the cause is fixed
    interval: 1m
    input_series:
      - { series: 'multidc_orleans_streams_blocked{instance="shop-1", provider="events"}', values: '0 1x5 0x3' }
      - { series: 'multidc_orleans_streams_blocked{instance="shop-2", provider="events"}', values: '0 2x5 0x3' }
    alert_rule_test:
      - { alertname: MultiDcStreamSubscriptionBlocked, eval_time: 2m, exp_alerts: [] }
      - alertname: MultiDcStreamSubscriptionBlocked
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: 3 subscriptions of stream provider events wait at an event that keeps failing
              runbook: docs/alerts.md#multidcstreamsubscriptionblocked
      - { alertname: MultiDcStreamSubscriptionBlocked, eval_time: 8m, exp_alerts: [] }

  - name: events are parked and missed, first as new counters and again after 80 minutes
    interval: 1m
    input_series:
      - { series: 'multidc_orleans_streams_parked_total{instance="shop-1", provider="events"}', values: '_x5 1x75 2x5' }
      - { series: 'multidc_orleans_streams_gaps_total{instance="shop-1", provider="events"}', values: '_x5 1x75 2x5' }
    alert_rule_test:
      - { alertname: MultiDcStreamEventsParked, eval_time: 4m, exp_alerts: [] }
      - alertname: MultiDcStreamEventsParked
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: stream provider events has parked events
              runbook: docs/alerts.md#multidcstreameventsparked
      - { alertname: MultiDcStreamEventsParked, eval_time: 70m, exp_alerts: [] }
      - alertname: MultiDcStreamEventsParked
        eval_time: 83m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: stream provider events has parked events
              runbook: docs/alerts.md#multidcstreameventsparked
      - { alertname: MultiDcStreamEventsMissed, eval_time: 4m, exp_alerts: [] }
      - alertname: MultiDcStreamEventsMissed
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: a subscriber of stream provider events has missed deleted events
              runbook: docs/alerts.md#multidcstreameventsmissed
      - { alertname: MultiDcStreamEventsMissed, eval_time: 70m, exp_alerts: [] }
      - alertname: MultiDcStreamEventsMissed
        eval_time: 83m
        exp_alerts:
          - exp_labels: { severity: warning, provider: events }
            exp_annotations:
              summary: a subscriber of stream provider events has missed deleted events
              runbook: docs/alerts.md#multidcstreameventsmissed

  - name: a lasting or recurring slowness is reported with its cause, but a single short one is not
    interval: 15s
    input_series:
      - { series: 'multidc_silo_degraded{instance="lasting", cause="disk"}', values: '0x3 1x20 0x30' }
      - { series: 'multidc_silo_recovering{instance="lasting", cause="disk"}', values: '0x24 1 1 0x28' }
      - { series: 'multidc_silo_degraded{instance="lasting", cause="network"}', values: '0x55' }
      - { series: 'multidc_silo_recovering{instance="lasting", cause="network"}', values: '0x55' }
      - { series: 'multidc_silo_degraded{instance="recurring", cause="network"}', values: '0x3 1 0x6 1 0x42' }
      - { series: 'multidc_silo_recovering{instance="recurring", cause="network"}', values: '0x4 1x6 0 1x7 0x34' }
      - { series: 'multidc_silo_degraded{instance="once", cause="process"}', values: '0x7 1 0x46' }
      - { series: 'multidc_silo_recovering{instance="once", cause="process"}', values: '0x8 1x7 0x38' }
    alert_rule_test:
      - { alertname: MultiDcSiloDegraded, eval_time: 3m, exp_alerts: [] }
      - alertname: MultiDcSiloDegraded
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, instance: lasting, cause: disk }
            exp_annotations:
              summary: 'lasting is degraded: its disk is slow'
              runbook: docs/alerts.md#multidcsilodegraded
          - exp_labels: { severity: warning, instance: recurring, cause: network }
            exp_annotations:
              summary: 'recurring is degraded: its network is slow'
              runbook: docs/alerts.md#multidcsilodegraded
      - { alertname: MultiDcSiloDegraded, eval_time: 8m, exp_alerts: [] }

  - name: a store hangs
    interval: 15s
    input_series:
      - { series: 'multidc_store_hung{instance="east-1"}', values: '0x3 1x8 0x10' }
    alert_rule_test:
      - { alertname: MultiDcStoreHung, eval_time: 90s, exp_alerts: [] }
      - alertname: MultiDcStoreHung
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, instance: east-1 }
            exp_annotations:
              summary: the store of east-1 is not responding
              runbook: docs/alerts.md#multidcstorehung
      - { alertname: MultiDcStoreHung, eval_time: 4m, exp_alerts: [] }

  - name: other clusters cannot reach a silo with global grains
    interval: 15s
    input_series:
      - { series: 'multidc_orleans_global_unreachable{instance="shop-1"}', values: '_x4 1x12 0x10' }
    alert_rule_test:
      - { alertname: MultiDcGlobalGrainsUnreachable, eval_time: 2m, exp_alerts: [] }
      - alertname: MultiDcGlobalGrainsUnreachable
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, instance: shop-1 }
            exp_annotations:
              summary: shop-1 has given up its global grains, because no other cluster can reach it
              runbook: docs/alerts.md#multidcglobalgrainsunreachable
      - { alertname: MultiDcGlobalGrainsUnreachable, eval_time: 5m, exp_alerts: [] }
