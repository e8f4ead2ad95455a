# How Prometheus watches a grid: docs/reference/metrics.md. Put this and alerts.yml into /etc/prometheus.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

# Where alerts go. Without it they are seen on the page /alerts only.
# alerting:
#   alertmanagers: [{static_configs: [{targets: ["127.0.0.1:9093"]}]}]

scrape_configs:
  - job_name: spacegrid
    # For gateways that want tokens (mode `token`): what gateway.metrics_token_file has.
    authorization: {credentials_file: /etc/prometheus/metrics.token}
    static_configs:
      # Every node, and every gateway that is a process of its own.
      - targets: ["10.0.0.1:7700", "10.0.0.2:7700", "10.0.0.3:7700"]

  # With a second site: `grid standby watch --listen`.
  # - job_name: spacegrid-standby
  #   static_configs: [{targets: ["10.1.0.1:7790"]}]
