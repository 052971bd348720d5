# Prometheus alert rules. Free disk space is not covered: alert on it with your host metrics.
groups:
  - name: lograft
    rules:
      - alert: LograftNodeDown
        expr: up{job="lograft"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
      - alert: LograftLeaderlessPartitions
        expr: lograft_leaderless_partitions > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees partitions without a leader. Run lograft doctor."
      - alert: LograftUnderReplicatedPartitions
        expr: lograft_under_replicated_partitions > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} leads partitions with a replica that is not in sync."
      - alert: LograftFailedReplicas
        expr: lograft_failed_replicas > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has replicas that have stopped. Check its disk."
      - alert: LograftFailedCoordinators
        expr: sum by (job) (lograft_failed_coordinators + lograft_suspended_subscriptions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A coordinator cannot load, or a subscription is suspended. Run lograft doctor."
      - alert: LograftCorruptReplicas
        expr: lograft_damaged_replicas > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has corrupt batches that it could not repair."
      - alert: LograftFrequentElections
        expr: >-
          sum without (reason) (increase(lograft_elections_total{reason!~"start|transfer"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps winning unplanned elections. Check the network."
      - alert: LograftSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum without (thread) (rate(lograft_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Syncs on {{ $labels.instance }} take more than 500 ms."
      - alert: LograftThreadSaturated
        expr: max without (thread) (rate(lograft_event_loop_active_seconds_total[5m])) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A thread of {{ $labels.instance }} is over 90% busy. Add shards or nodes."
      - alert: LograftConnectionsNearLimit
        expr: max without (door, thread) (lograft_connections / lograft_connections_max) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is close to max.connections."
      - alert: LograftCertificateExpiring
        expr: >-
          min by (job, instance) (lograft_tls_certificate_expiry_timestamp_seconds)
          - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days."
      - alert: LograftCertificateReloadFailed
        expr: lograft_tls_reload_failed > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot load its new certificate files. See its log."
      - alert: LograftLoginsFailing
        expr: >-
          sum without (result)
          (rate(lograft_authentications_total{result=~"failure|unavailable"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Logins on {{ $labels.instance }} keep failing. See its log."
      - alert: LograftPeerAuthenticationFailing
        expr: >-
          sum without (cause)
          (rate(lograft_peer_authentication_failures_total{cause!="incomplete"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Peer handshakes of {{ $labels.instance }} keep failing. Run lograft doctor."
      - alert: LograftContainedErrors
        expr: sum without (domain) (increase(lograft_contained_errors_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has contained an unexpected error. See its log."
      - alert: LograftHangingTransaction
        expr: lograft_oldest_open_transaction_seconds > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for over 15 minutes."
