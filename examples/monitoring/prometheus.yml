# Prometheus for the three nodes of `make cluster`. The rules and the dashboard expect one job for
# each cluster, whose name begins with tidelock. See docs/operate/monitor.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: tidelock
    static_configs:
      - targets: [127.0.0.1:8101, 127.0.0.1:8102, 127.0.0.1:8103]
    # With TLS and access control:
    # scheme: https
    # tls_config: { ca_file: /etc/prometheus/tidelock-ca.pem }
    # authorization: { credentials_file: /etc/prometheus/tidelock-token }
