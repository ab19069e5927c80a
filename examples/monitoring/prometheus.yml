# Prometheus for a cluster of three replicas: `prometheus --config.file=prometheus.yml`. Replace the addresses.
#
# Replicas answer `/metrics` only to programs on their own hosts. For a Prometheus at 192.0.2.9, add this to the config of Plainsong:
#   web: { metrics: [192.0.2.9] }

rule_files: [alerts.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: [127.0.0.1:9093]

scrape_configs:
  # The rules and the dashboard tell clusters apart by their jobs. So give each cluster a job of its own. Its name must begin with
  # `plainsong`.
  - job_name: plainsong
    # A crash is in the room within ten seconds. See PlainsongReplicaDown in `alerts.yml` before you change this.
    scrape_interval: 1s
    # If the replicas have no certificate, remove this line, and add the `web_port` to each target.
    scheme: https
    static_configs:
      - targets: [host1.chat.example, host2.chat.example, host3.chat.example]
