//! The recipes of docs/integrations that a drill runs. A test checks that those pages contain them word for word.

/// The route of an Alertmanager that pages.
pub const ALERTMANAGER_ROUTE: &str = "route:
  receiver: oncall
  group_by: [alertname]
  group_wait: 1s
  group_interval: 10s
";

/// Its receiver.
pub const WEBHOOK_RECEIVER: &str = "receivers:
  - name: oncall
    webhook_configs:
      - url: https://host1.chat.example/rooms/ops/incidents?alertmanager
        http_config: &key { authorization: { credentials: PAGE_KEY } }
      - url: https://host2.chat.example/rooms/ops/incidents?alertmanager
        http_config: *key
      - url: https://host3.chat.example/rooms/ops/incidents?alertmanager
        http_config: *key
";

/// The same receiver with PagerDuty's API.
pub const PAGERDUTY_RECEIVER: &str = "receivers:
  - name: oncall
    pagerduty_configs:
      - url: https://host1.chat.example/v2/enqueue
        routing_key: PAGE_KEY
      - url: https://host2.chat.example/v2/enqueue
        routing_key: PAGE_KEY
      - url: https://host3.chat.example/v2/enqueue
        routing_key: PAGE_KEY
";

/// The route for an alert that always fires.
pub const WATCHDOG_ROUTE: &str = "  routes:
    - matchers: [alertname = Watchdog]
      receiver: watchdog
      repeat_interval: 1m
";

/// The receiver that turns that alert into a heartbeat.
pub const WATCHDOG_RECEIVER: &str = "  - name: watchdog
    webhook_configs:
      - url: https://host1.chat.example/ping/PAGE_KEY/prometheus-eu?timeout=5m
        send_resolved: false
      - url: https://host2.chat.example/ping/PAGE_KEY/prometheus-eu?timeout=5m
        send_resolved: false
      - url: https://host3.chat.example/ping/PAGE_KEY/prometheus-eu?timeout=5m
        send_resolved: false
";

/// The config of an Alertmanager that posts messages.
pub const ALERTMANAGER_MESSAGES: &str = "route:
  receiver: ops
  group_by: [alertname]
  group_wait: 1s
  group_interval: 10s
receivers:
  - name: ops
    webhook_configs:
      - url: https://host1.chat.example/rooms/ops?alertmanager
        http_config: &key { authorization: { credentials: POST_KEY } }
      - url: https://host2.chat.example/rooms/ops?alertmanager
        http_config: *key
      - url: https://host3.chat.example/rooms/ops?alertmanager
        http_config: *key
";

/// A job reports that it ran.
pub const JOB_REPORT: &str =
    "curl -fsS -m 10 --retry 5 --retry-all-errors -o /dev/null 'https://chat.example/ping/PAGE_KEY/backup?timeout=25h'
";

/// A job reports its exit status and its output.
pub const JOB_STATUS: &str = r#"printf '%s' "$output" | curl -fsS -m 10 --retry 5 --retry-all-errors -o /dev/null --data-binary @- \
  "https://chat.example/ping/PAGE_KEY/backup/$status?timeout=25h"
"#;

/// A script triggers an incident.
pub const SCRIPT_TRIGGER: &str = r#"for host in host1 host2 host3 host1 host2 host3; do
  curl -fsS -m 8 -d 'disk 3 is full' "https://$host.chat.example/rooms/ops/incidents?dedup=db1&key=PAGE_KEY" && break
done
"#;

/// A script posts a message.
pub const SCRIPT_MESSAGE: &str = r#"curl --fail-with-body -m 10 --retry 5 --retry-all-errors -H "Idempotency-Key: $(cat /proc/sys/kernel/random/uuid)" \
  -d 'disk 3 is full' 'https://chat.example/rooms/ops?key=POST_KEY'
"#;

/// The config of nginx for programs that try one URL once.
pub const FAILOVER_PROXY: &str = "upstream plainsong_hosts {
  server host1.chat.example:443 max_fails=0;
  server host2.chat.example:443 max_fails=0;
  server host3.chat.example:443 max_fails=0;
}
server {
  listen 127.0.0.1:8480;
  access_log off;
  error_log stderr emerg;
  location / {
    proxy_pass https://plainsong_hosts;
    proxy_set_header Host chat.example;
    proxy_set_header Idempotency-Key $request_id;
    proxy_connect_timeout 2s;
    proxy_read_timeout 6s;
    proxy_next_upstream error timeout http_503 http_504 non_idempotent;
    proxy_ssl_name chat.example;
    proxy_ssl_server_name on;
    proxy_ssl_verify on;
    proxy_ssl_verify_depth 3;
    proxy_ssl_trusted_certificate /etc/ssl/certs/ca-certificates.crt;
  }
}
";

/// The URL of a Slack webhook through that proxy.
pub const SLACK_URL: &str = "http://127.0.0.1:8480/rooms/ops?slack&key=POST_KEY";

/// The URL of PagerDuty's API through that proxy.
pub const PAGERDUTY_URL: &str = "http://127.0.0.1:8480/v2/enqueue";

/// The URL for borgmatic, which appends `/fail` to it after an error.
pub const BORGMATIC_URL: &str = "http://127.0.0.1:8480/ping/PAGE_KEY/backup?timeout=25h";

/// All of the above.
pub const ALL: &[&str] = &[
    ALERTMANAGER_ROUTE,
    WEBHOOK_RECEIVER,
    PAGERDUTY_RECEIVER,
    WATCHDOG_ROUTE,
    WATCHDOG_RECEIVER,
    ALERTMANAGER_MESSAGES,
    JOB_REPORT,
    JOB_STATUS,
    SCRIPT_TRIGGER,
    SCRIPT_MESSAGE,
    FAILOVER_PROXY,
    SLACK_URL,
    PAGERDUTY_URL,
    BORGMATIC_URL,
];
