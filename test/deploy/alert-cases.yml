# For `promtool test rules`. Every alert is silent at 30 minutes and fires at 60.
rule_files: [../../examples/deploy/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="lograft",instance="a"}
        values: 1x30 0x30
    alert_rule_test:
      - { alertname: LograftNodeDown, eval_time: 30m }
      - alertname: LograftNodeDown
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: critical }
            exp_annotations:
              summary: a cannot be scraped.
  - interval: 1m
    input_series:
      - series: lograft_leaderless_partitions{job="lograft",instance="a"}
        values: 0x30 2x30
    alert_rule_test:
      - { alertname: LograftLeaderlessPartitions, eval_time: 30m }
      - alertname: LograftLeaderlessPartitions
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: critical }
            exp_annotations:
              summary: a sees partitions without a leader. Run lograft doctor.
  - interval: 1m
    input_series:
      - series: lograft_under_replicated_partitions{job="lograft",instance="a"}
        values: 0x25 3x35
    alert_rule_test:
      - { alertname: LograftUnderReplicatedPartitions, eval_time: 30m }
      - alertname: LograftUnderReplicatedPartitions
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: a leads partitions with a replica that is not in sync.
  - interval: 1m
    input_series:
      - series: lograft_failed_replicas{job="lograft",instance="a"}
        values: 0x30 1x30
    alert_rule_test:
      - { alertname: LograftFailedReplicas, eval_time: 30m }
      - alertname: LograftFailedReplicas
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: critical }
            exp_annotations:
              summary: a has replicas that have stopped. Check its disk.
  - interval: 1m
    input_series:
      - series: lograft_damaged_replicas{job="lograft",instance="a"}
        values: 0x25 1x35
    alert_rule_test:
      - { alertname: LograftCorruptReplicas, eval_time: 30m }
      - alertname: LograftCorruptReplicas
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: critical }
            exp_annotations:
              summary: a has corrupt batches that it could not repair.
  - interval: 1m
    input_series:
      - series: lograft_elections_total{job="lograft",instance="a",reason="transfer"}
        values: 0+5x60
      - series: lograft_elections_total{job="lograft",instance="a",reason="timeout"}
        values: 0x30 0+1x30
    alert_rule_test:
      - { alertname: LograftFrequentElections, eval_time: 30m }
      - alertname: LograftFrequentElections
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: a keeps winning unplanned elections. Check the network.
  - interval: 1m
    input_series:
      - series: lograft_sync_duration_seconds_bucket{job="lograft",instance="a",le="0.5"}
        values: 0+10x30 300x30
      - series: lograft_sync_duration_seconds_bucket{job="lograft",instance="a",le="1"}
        values: 0+10x60
      - series: lograft_sync_duration_seconds_bucket{job="lograft",instance="a",le="+Inf"}
        values: 0+10x60
    alert_rule_test:
      - { alertname: LograftSlowDisk, eval_time: 30m }
      - alertname: LograftSlowDisk
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: Syncs on a take more than 500 ms.
  - interval: 1m
    input_series:
      - series: lograft_event_loop_active_seconds_total{job="lograft",instance="a",thread="shard-0"}
        values: 0+30x30 958+58x30
    alert_rule_test:
      - { alertname: LograftThreadSaturated, eval_time: 30m }
      - alertname: LograftThreadSaturated
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: A thread of a is over 90% busy. Add shards or nodes.
  - interval: 1m
    input_series:
      - series: lograft_connections{job="lograft",instance="a",door="kafka"}
        values: 80x30 95x30
      - series: lograft_connections_max{job="lograft",instance="a",door="kafka"}
        values: 100x60
    alert_rule_test:
      - { alertname: LograftConnectionsNearLimit, eval_time: 30m }
      - alertname: LograftConnectionsNearLimit
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: a is close to max.connections.
  - interval: 1m
    input_series:
      - series: lograft_tls_certificate_expiry_timestamp_seconds{job="lograft",instance="a"}
        values: 1212000x60
    alert_rule_test:
      - { alertname: LograftCertificateExpiring, eval_time: 30m }
      - alertname: LograftCertificateExpiring
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: A certificate of a expires within 14 days.
  - interval: 1m
    input_series:
      - series: lograft_tls_reload_failed{job="lograft",instance="a"}
        values: 0x30 1x30
    alert_rule_test:
      - { alertname: LograftCertificateReloadFailed, eval_time: 30m }
      - alertname: LograftCertificateReloadFailed
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: a cannot load its new certificate files. See its log.
  - interval: 1m
    input_series:
      - series: lograft_oldest_open_transaction_seconds{job="lograft",instance="a"}
        values: 0x20 0+60x40
    alert_rule_test:
      - { alertname: LograftHangingTransaction, eval_time: 30m }
      - alertname: LograftHangingTransaction
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: A transaction on a has been open for over 15 minutes.
  - interval: 1m
    input_series:
      - series: lograft_authentications_total{job="lograft",instance="a",result="failure"}
        values: 0x30 0+60x30
    alert_rule_test:
      - { alertname: LograftLoginsFailing, eval_time: 30m }
      - alertname: LograftLoginsFailing
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: Logins on a keep failing. See its log.
  - interval: 1m
    input_series:
      - series: lograft_peer_authentication_failures_total{job="lograft",instance="a",cause="tls"}
        values: 0x30 0+60x30
    alert_rule_test:
      - { alertname: LograftPeerAuthenticationFailing, eval_time: 30m }
      - alertname: LograftPeerAuthenticationFailing
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: lograft, instance: a, severity: warning }
            exp_annotations:
              summary: Peer handshakes of a keep failing. Run lograft doctor.
