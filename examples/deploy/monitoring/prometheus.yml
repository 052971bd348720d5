rule_files: [alerts.yml]
scrape_configs:
  - job_name: lograft
    scrape_interval: 15s
    scheme: https
    tls_config: { ca_file: ca.crt }
    # This user needs DESCRIBE on the cluster.
    basic_auth: { username: prometheus, password_file: prometheus.password }
    static_configs:
      - targets: ["node1:9293", "node2:9293", "node3:9293"]
