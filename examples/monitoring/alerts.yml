# Alerts for Prometheus. Each has something that an operator can do, which its description says.
#
# - All rules group by `job`: a job is a cluster, and its name begins with `plainsong`.
# - One cause is one alert. Rules that would repeat the news of another alert exclude it with `unless … ALERTS`.
# - The room shows an alert as `summary; description`.
# - No alert fires while replicas are restarted one after the other.
# - `promtool test rules *.test.yml` tests them.

groups:
  - name: plainsong outages
    interval: 1s
    rules:
      # What most of the answering replicas say: a replica that is cut off still counts itself as up. The value of the expression is
      # how many more replicas may fail. A replica that another one still reaches while links are broken is left to PlainsongLinkBroken.
      - alert: PlainsongReplicaDown
        expr: |
          max by (job) (plainsong_survives_failures)
            + on (job) group_right () 0 * (avg by (job, replica) (plainsong_replica_up) < 0.5)
            unless on (job) plainsong_strangers > 0
            unless on (job, replica) (
              label_replace(plainsong_link_up == 1, "replica", "$1", "peer", "(.*)") and on (job) plainsong_broken_links > 0
            )
        # A restart takes about two seconds. With six, a crash is still in the room within ten. If your `scrape_interval` is longer than a
        # second, add it to this time.
        for: 6s
        labels: { severity: critical }
        annotations:
          summary: replica {{ $labels.replica }} is down{{ if not $value }}, and the cluster survives no further failure{{ end }}
          description: start it again. If it runs, check its network. Its log says why it ended.

      # Two replicas run, and cannot reach each other. The link to a replica that is down does not count.
      - alert: PlainsongLinkBroken
        expr: max by (job) (plainsong_broken_links) > 0
        # Routes between providers are often lost for a few seconds.
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: replicas of {{ $labels.job }} run but cannot reach each other, so one more failure may stop the cluster
          description: "`plainsong status` names the broken links. Check routes, firewalls and DNS between those hosts."

      # A replica that does not answer Prometheus counts as one that does not serve, unless Prometheus refuses its certificate.
      - alert: PlainsongDoesNotServe
        expr: max by (job) (plainsong_serves or (up{job=~"plainsong.*"} unless plainsong:certificate_end < time())) == 0
        # Clients wait that long without much harm.
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: the cluster {{ $labels.job }} does not serve
          description: start the replicas that are down, repair their network, or free space on full disks. `plainsong status` shows them.

      # A write takes longer than an election may. One slow write shows for a few seconds.
      - alert: PlainsongDiskSlow
        expr: plainsong_disk_slow == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: the disk of {{ $labels.instance }} is slow
          description: look for what else uses it (`iostat -x 1`), or replace it. Its clients go to the other replicas, if those are faster.

      - alert: PlainsongSecondCluster
        expr: max by (job) (plainsong_strangers) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: replicas of {{ $labels.job }} run with the data of two different clusters
          description: "`plainsong status` names them. Stop those of the cluster that you give up, and move their data aside."

  - name: plainsong
    rules:
      # A full disk, a lag, or files that a new disk still lacks. If a replica is down, PlainsongReplicaDown says this, too. A cluster of
      # one or two replicas never survives a failure: remove this rule there.
      - alert: PlainsongNoSpareReplica
        expr: |
          max by (job) (plainsong_survives_failures) == 0
            unless on (job) ALERTS{alertname=~"Plainsong(ReplicaDown|LinkBroken|DoesNotServe|ReplicaLags|DiskAlmostFull|DiskSlow|SecondCluster)", alertstate="firing"}
        # A replica that was away has caught up by then.
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: all replicas are up, but the next failure stops the cluster
          description: "`plainsong status` shows which replica is full, lags or fetches files. Free space there, or wait until it has them."

      # The replica is more than 10,000 entries behind, and at its present rate it still will be in six hours.
      - alert: PlainsongReplicaLags
        expr: |
          avg by (job, replica) (plainsong_replica_lag_entries) > 10000
            and avg by (job, replica) (predict_linear(plainsong_replica_lag_entries[10m], 6 * 3600)) > 10000
            unless on (job, replica) ALERTS{alertname="PlainsongReplicaDown", alertstate="firing"}
            unless on (job) ALERTS{alertname=~"Plainsong(DiskSlow|LinkBroken)", alertstate="firing"}
        # Meanwhile, a replica with a new disk gets a snapshot.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: replica {{ $labels.replica }} is {{ $value | humanize }} entries behind, and does not catch up
          description: its disk or its network is too slow, or its host is too busy. Check them.

      # A replica refuses files below 64 MiB, and everything on a full disk. 1 GiB leaves some time.
      - alert: PlainsongDiskAlmostFull
        expr: plainsong_disk_free_bytes < 2 ^ 30
        # The space for a snapshot is free again by then.
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: the disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B left
          description: free some space, or use a larger disk. `log.keep_entries` and `limits.retention_days` limit what Plainsong takes.

      # Three days are a weekend.
      - alert: PlainsongDiskFills
        expr: plainsong_disk_free_bytes >= 2 ^ 30 and predict_linear(plainsong_disk_free_bytes[3h], 3 * 86400) < 0
        # A backup that was there for a while is forgotten by then.
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: the disk of {{ $labels.instance }} will be full within three days; {{ $value | humanize1024 }}B are left
          description: free some space, or use a larger disk. `log.keep_entries` and `limits.retention_days` limit what Plainsong takes.

      - alert: PlainsongFileLost
        expr: max by (job) (plainsong_files_lost) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: no replica has {{ $value }} of the files that messages have
          description: "`plainsong backup` names them. Copy them from an earlier backup into the folder `files` of any replica."

      - alert: PlainsongFilesAlmostFull
        expr: max by (job) (plainsong_files_taken_bytes / (plainsong_files_limit_bytes > 0)) >= 0.9
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: files take {{ $value | humanizePercentage }} of `limits.files_total`; at the limit, uploads are refused
          description: raise the limit, or set `limits.retention_days`.

      # Two nightly backups have failed. Before the first backup, there is no age.
      - alert: PlainsongBackupOld
        expr: min by (job) (plainsong_backup_age_seconds) > 50 * 3600
        # The replica with the newest backup may be restarting.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: the newest backup was made {{ $value | humanizeDuration }} ago
          description: run `plainsong backup`, and see what it says.

      # When the certificate expires, Prometheus cannot connect any more. So the last known end is kept until it can.
      - record: plainsong:certificate_end
        expr: |
          time() + 86400 * plainsong_certificate_days_left
            or last_over_time(plainsong:certificate_end[1d]) and up == 0

      # Programs renew a certificate when a third of its lifetime is left, or earlier. So this one was not renewed.
      - alert: PlainsongCertificateExpires
        expr: |
          plainsong_certificate_days_left >= 0 < 14
            unless plainsong_certificate_days_left > plainsong_certificate_lifetime_days / 4
            unless plainsong_certificate_renewal_failures > 0
        labels: { severity: warning }
        annotations:
          summary: the certificate of {{ $labels.instance }} expires in {{ printf "%.0f" $value }} days
          description: replace the files that `tls` names in the config. The replica uses them without a restart.

      # A replica renews an automatic certificate after half of its lifetime. Some attempts fail while a host is down.
      - alert: PlainsongCertificateNotRenewed
        expr: |
          plainsong_certificate_days_left < plainsong_certificate_lifetime_days / 3
            and plainsong_certificate_renewal_failures > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot renew its certificate, which expires in {{ printf "%.0f" $value }} days'
          description: run `plainsong check-config --online` on that host. The replica's diagnostic log has the authority's answer.

      - alert: PlainsongCertificateExpired
        expr: plainsong:certificate_end < time()
        labels: { severity: critical }
        annotations:
          summary: the certificate of {{ $labels.instance }} has expired, and browsers and Prometheus refuse it
          description: replace the files that `tls` names in the config. The replica uses them without a restart.

      # Beyond two seconds, messages get the time of the other replicas. Beyond a minute, old messages may be kept for longer.
      - alert: PlainsongClockOff
        expr: abs(plainsong_clock_offset_seconds) > 2
        # After a boot, a clock is set within minutes.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: the clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off
          description: synchronise it (NTP). `timedatectl` shows whether that works.

      # A message takes some milliseconds. People notice a second.
      - alert: PlainsongSlow
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(plainsong_message_store_seconds_bucket[5m]))) > 1
            unless on (job) ALERTS{alertname="PlainsongDiskSlow", alertstate="firing"}
        # Longer than the 5 minutes of the rate, so that a single slow message is no alert.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: one of 100 messages takes {{ $value | humanizeDuration }} or more to be stored
          description: check the disk of the leader first, then the other disks and the network. `plainsong status` names the leader.

      # More than one of ten messages, and 30 in 5 minutes: not a few typing errors at night.
      - alert: PlainsongRefusesMessages
        expr: |
          sum by (job) (rate(plainsong_messages_refused_total[5m])) > 0.1
            and sum by (job) (rate(plainsong_messages_refused_total[5m])) > 0.1 * sum by (job) (rate(plainsong_messages_stored_total[5m]))
            unless on (job) ALERTS{alertname=~"Plainsong(DoesNotServe|LinkBroken|DiskAlmostFull|DiskSlow)", alertstate="firing"}
        # Longer than the 5 minutes of the rate, so that a short outage is no alert.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ printf "%.1f" $value }} messages a second are refused'
          description: clients get the reason with each refusal. Look at the output of your scripts, and at `limits` in the config.

      # One of `oncall.rooms` cannot page now; docs/reference/pager.md lists the causes. Send this alert to a receiver outside Plainsong.
      - alert: PlainsongPagingBroken
        expr: max by (job) (plainsong_paging_problems) > 0
        labels: { severity: critical }
        annotations:
          summary: paging is broken in {{ $labels.job }}, so people on call may not be woken
          description: "`plainsong status` on one of the hosts names the cause and a remedy. Repair it, then send a test page."

      # This counts pages in any room, also those to a person who cannot be reached, for example because no device has notifications
      # turned on. It reports a failure even if the next person was then paged successfully.
      - alert: PlainsongPagesFail
        expr: |
          sum by (job) (increase(plainsong_pages_total{outcome="failed"}[15m])) > 0
            unless on (job) ALERTS{alertname="PlainsongPagingBroken", alertstate="firing"}
        labels: { severity: critical }
        annotations:
          summary: pages have failed, or were for people who cannot be reached
          description: the incident's room shows the person and the reason. Repair it, then send a test page.

      # An upgrade is done within a day. New requests work only when all replicas run the new release.
      - alert: PlainsongReleasesDiffer
        expr: count by (job) (count by (job, release) (plainsong_replica_release)) > 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: the replicas have run {{ $value }} different releases for a day
          description: finish the upgrade. `plainsong_replica_release` shows which replica runs which release.

      # The other replicas say that all are up, so only Prometheus does not reach this one.
      - alert: PlainsongNoMetrics
        expr: |
          up{job=~"plainsong.*"} == 0
            unless plainsong:certificate_end < time()
            unless on (job) ALERTS{alertname=~"Plainsong(ReplicaDown|DoesNotServe)", alertstate="firing"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}, although its replica is up
          description: add the address of Prometheus to `web.metrics` in the config of the replica, or open the web port for it.
