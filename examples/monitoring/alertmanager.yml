# Alertmanager for the rules in `alerts.yml`: alerts are messages in the room #ops. This command makes the account, and prints its
# password:
#   plainsong account create alerts --generate --join '#ops'
# Write the password in place of `secret`, and replace the addresses.

route:
  receiver: ops
  # If several replicas have the same trouble, such as an old certificate, that is one message.
  group_by: [job, alertname]
  group_wait: 10s
  # Alertmanager tries an unreachable host for this long, and holds back the group's next notification meanwhile.
  group_interval: 10s
  routes:
    # A cluster that does not serve or cannot page cannot wake anyone about that, and Alertmanager does not post to a replica whose
    # certificate has expired. If you rely on paging, use a receiver that can wake you.
    - matchers: ['alertname =~ "Plainsong(DoesNotServe|PagingBroken|CertificateExpired)"']
      receiver: mail
    # Each crash is a message of its own, at once. `group_interval` is the longest delay of the news that the replica is up again.
    - matchers: [alertname = PlainsongReplicaDown]
      group_by: ['...']
      group_wait: 0s
      group_interval: 5s

receivers:
  - name: ops
    # Alertmanager posts to all replicas, because one may be down. The room gets each notification once.
    webhook_configs:
      - url: https://host1.chat.example/rooms/ops?alertmanager
        http_config: &account { basic_auth: { username: alerts, password: secret } }
      - url: https://host2.chat.example/rooms/ops?alertmanager
        http_config: *account
      - url: https://host3.chat.example/rooms/ops?alertmanager
        http_config: *account
  - name: mail
    email_configs:
      - { to: ops@example.com, from: alertmanager@example.com, smarthost: 'mail.example.com:587' }
