# A cluster in which one thing after the other goes wrong, and what fires: `promtool test rules alerts.test.yml`.
# A sample is a minute, so `x179` ends a phase of three hours. Crashes need seconds: see `outages.test.yml`.

rule_files: [alerts.yml]
evaluation_interval: 5m

tests:
  - interval: 1m
    input_series:
      # From 54 h: Prometheus does not reach host3. From 57 h: that replica is down.
      - { series: 'up{job="plainsong", instance="host1"}', values: 1x3599 }
      - { series: 'up{job="plainsong", instance="host2"}', values: 1x3599 }
      - { series: 'up{job="plainsong", instance="host3"}', values: 1x3239 0x359 }
      - { series: 'plainsong_serves{job="plainsong", instance="host1"}', values: 1x3599 }
      - { series: 'plainsong_serves{job="plainsong", instance="host2"}', values: 1x3599 }
      - { series: 'plainsong_serves{job="plainsong", instance="host3"}', values: 1x3239 stale }
      # What all replicas know is here as host1 answers it.
      - { series: 'plainsong_replica_up{job="plainsong", instance="host1", replica="1"}', values: 1x3599 }
      - { series: 'plainsong_replica_up{job="plainsong", instance="host1", replica="2"}', values: 1x3599 }
      - { series: 'plainsong_replica_up{job="plainsong", instance="host1", replica="3"}', values: 1x3419 0x179 }
      # From 3 h: replica 2 lags. From 6 h: replica 3 has a new disk, and catches up. From 9 h: the disk of host1 is full.
      - { series: 'plainsong_survives_failures{job="plainsong", instance="host1"}', values: 1x179 0x539 1x1079 0x179 1x539 0x179 1x719 0x179 }
      - { series: 'plainsong_replica_lag_entries{job="plainsong", instance="host1", replica="1"}', values: 0x3599 }
      - { series: 'plainsong_replica_lag_entries{job="plainsong", instance="host1", replica="2"}', values: 9x179 20000+100x179 0x3239 }
      - { series: 'plainsong_replica_lag_entries{job="plainsong", instance="host1", replica="3"}', values: 9x359 2000000-11000x179 0x2879 0+100x179 }
      - { series: 'plainsong_disk_free_bytes{job="plainsong", instance="host1"}', values: 90e9x539 1e8x179 90e9x2879 }
      # From 12 h, 200 MB a minute are written there. Then space is freed.
      - { series: 'plainsong_disk_free_bytes{job="plainsong", instance="host2"}', values: 90e9x719 90e9-2e8x179 90e9x2699 }
      - { series: 'plainsong_disk_free_bytes{job="plainsong", instance="host3"}', values: 90e9x3239 stale }
      # From 15 h: a certificate was not renewed.
      - { series: 'plainsong_certificate_days_left{job="plainsong", instance="host1"}', values: 14x899 12.9x179 90x2519 }
      - { series: 'plainsong_certificate_days_left{job="plainsong", instance="host2"}', values: 90x3599 }
      # From 18 h: a clock is wrong.
      - { series: 'plainsong_clock_offset_seconds{job="plainsong", instance="host1"}', values: 0.1x3599 }
      - { series: 'plainsong_clock_offset_seconds{job="plainsong", instance="host2"}', values: -0.1x1079 -90x179 -0.1x2339 }
      # 60 messages a minute take less than 10 ms, and from 21 h more than a second.
      - { series: 'plainsong_message_store_seconds_bucket{job="plainsong", instance="host1", le="0.01"}', values: 0+60x1259 75600x179 75600+60x2159 }
      - { series: 'plainsong_message_store_seconds_bucket{job="plainsong", instance="host1", le="1"}', values: 0+60x1259 75600x179 75600+60x2159 }
      - { series: 'plainsong_message_store_seconds_bucket{job="plainsong", instance="host1", le="3"}', values: 0+60x3599 }
      - { series: 'plainsong_message_store_seconds_bucket{job="plainsong", instance="host1", le="+Inf"}', values: 0+60x3599 }
      - { series: 'plainsong_messages_stored_total{job="plainsong", instance="host1"}', values: 0+60x3599 }
      # Many are refused while the disk is full, and from 24 h: a script does not understand its refusals.
      - { series: 'plainsong_messages_refused_total{job="plainsong", instance="host1"}', values: 0+1x539 540+30x179 5911+1x719 6631+30x179 12002+1x1979 }
      # From 27 h: only replica 3 has a new release. The others get it after 27 hours.
      - { series: 'plainsong_replica_release{job="plainsong", instance="host1", replica="1", release="0.2.0"}', values: 1x3239 stale }
      - { series: 'plainsong_replica_release{job="plainsong", instance="host1", replica="1", release="0.3.0"}', values: _x3240 1x359 }
      - { series: 'plainsong_replica_release{job="plainsong", instance="host1", replica="3", release="0.2.0"}', values: 1x1619 stale }
      - { series: 'plainsong_replica_release{job="plainsong", instance="host1", replica="3", release="0.3.0"}', values: _x1620 1x1799 stale }
      # From 30 h, for three hours each: the disk of host2 is slow, a file is lost, files near their limit, no backups, a second cluster.
      - { series: 'plainsong_disk_slow{job="plainsong", instance="host2"}', values: 0x1799 1x179 0x1619 }
      - { series: 'plainsong_files_lost{job="plainsong", instance="host1"}', values: 0x1979 1x179 0x1439 }
      - { series: 'plainsong_files_taken_bytes{job="plainsong", instance="host1"}', values: 89x2159 91x179 50x1259 }
      - { series: 'plainsong_files_limit_bytes{job="plainsong", instance="host1"}', values: 100x3419 0x179 }
      - { series: 'plainsong_backup_age_seconds{job="plainsong", instance="host1"}', values: 39600+60x2519 0+60x1079 }
      - { series: 'plainsong_backup_age_seconds{job="plainsong", instance="host2"}', values: 9000000+60x3599 }
      - { series: 'plainsong_strangers{job="plainsong", instance="host1"}', values: 0x2519 2x179 0x899 }

    # All alerts that fire near the end of each phase.
    promql_expr_test:
      - { eval_time: 170m, expr: &firing 'sum by (alertname, instance, replica) (ALERTS{alertstate="firing"})' }
      - { eval_time: 350m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongReplicaLags", replica="2"}', value: 1 }] }
      - { eval_time: 530m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongNoSpareReplica"}', value: 1 }] }
      - { eval_time: 710m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongDiskAlmostFull", instance="host1"}', value: 1 }] }
      - { eval_time: 890m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongDiskFills", instance="host2"}', value: 1 }] }
      - { eval_time: 1070m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongCertificateExpires", instance="host1"}', value: 1 }] }
      - { eval_time: 1250m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongClockOff", instance="host2"}', value: 1 }] }
      - { eval_time: 1430m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongSlow"}', value: 1 }] }
      - { eval_time: 1610m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongRefusesMessages"}', value: 1 }] }
      - { eval_time: 1970m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongDiskSlow", instance="host2"}', value: 1 }] }
      - { eval_time: 2150m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongFileLost"}', value: 1 }] }
      - { eval_time: 2330m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongFilesAlmostFull"}', value: 1 }] }
      - { eval_time: 2510m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongBackupOld"}', value: 1 }] }
      - { eval_time: 2690m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongSecondCluster"}', value: 1 }] }
      - { eval_time: 50h, expr: *firing }
      - { eval_time: 52h, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongReleasesDiffer"}', value: 1 }] }
      - { eval_time: 3410m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongNoMetrics", instance="host3"}', value: 1 }] }
      - { eval_time: 3590m, expr: *firing, exp_samples: [{ labels: '{alertname="PlainsongReplicaDown", replica="3"}', value: 1 }] }
      # Nothing else has fired at any time.
      - eval_time: 60h
        expr: count(count by (alertname, instance, replica) (count_over_time(ALERTS{alertstate="firing"}[60h])))
        exp_samples: [{ labels: '{}', value: 16 }]

    alert_rule_test:
      - eval_time: 1070m
        alertname: PlainsongCertificateExpires
        exp_alerts:
          - exp_labels: { job: plainsong, instance: host1, severity: warning }
            exp_annotations:
              summary: the certificate of host1 expires in 13 days
              description: replace the files that `tls` names in the config. The replica uses them without a restart.

  # Certificates of six days that are not renewed. In one cluster, one of two expires after 48 h. In the other one, all do. Then Prometheus
  # cannot connect, until new ones come after 96 h.
  - interval: 5m
    input_series:
      - { series: 'up{job="plainsong", instance="host1"}', values: 1x1199 }
      - { series: 'plainsong_serves{job="plainsong", instance="host1"}', values: 1x1199 }
      - { series: 'up{job="plainsong", instance="host2"}', values: &scraped 1x575 0x575 1x47 }
      - { series: 'plainsong_serves{job="plainsong", instance="host2"}', values: &serves 1x575 stale _x575 1x47 }
      - { series: 'plainsong_certificate_days_left{job="plainsong", instance="host2"}', values: &left 1.999-0.003472222x575 stale _x575 6x47 }
      - { series: 'plainsong_certificate_lifetime_days{job="plainsong", instance="host2"}', values: &life 6x575 stale _x575 6x47 }
      - { series: 'up{job="plainsong-two", instance="host7"}', values: *scraped }
      - { series: 'plainsong_serves{job="plainsong-two", instance="host7"}', values: *serves }
      - { series: 'plainsong_certificate_days_left{job="plainsong-two", instance="host7"}', values: *left }
      - { series: 'plainsong_certificate_lifetime_days{job="plainsong-two", instance="host7"}', values: *life }
    promql_expr_test:
      - { eval_time: 10h, expr: &names 'count by (alertname) (ALERTS{alertstate="firing"})' }
      - { eval_time: 47h, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongCertificateExpires"}', value: 2 }] }
      - { eval_time: 49h, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongCertificateExpired"}', value: 2 }] }
      - { eval_time: 95h, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongCertificateExpired"}', value: 2 }] }
      - { eval_time: 97h, expr: *names }

  # Automatic certificates of 90 days, from 32 days before their end. One is renewed after some failures, and the other is not.
  - interval: 5m
    input_series:
      - { series: 'up{job="plainsong", instance="host1"}', values: 1x1199 }
      - { series: 'plainsong_serves{job="plainsong", instance="host1"}', values: 1x1199 }
      - { series: 'plainsong_certificate_days_left{job="plainsong", instance="host1"}', values: 32-0.003472222x287 90x911 }
      - { series: 'plainsong_certificate_lifetime_days{job="plainsong", instance="host1"}', values: 90x1199 }
      - { series: 'plainsong_certificate_renewal_failures{job="plainsong", instance="host1"}', values: 3x287 0x911 }
      - { series: 'plainsong_certificate_days_left{job="plainsong", instance="host2"}', values: 32-0.003472222x899 10x299 }
      - { series: 'plainsong_certificate_lifetime_days{job="plainsong", instance="host2"}', values: 90x1199 }
      - { series: 'plainsong_certificate_renewal_failures{job="plainsong", instance="host2"}', values: 30x1199 }
    promql_expr_test:
      - { eval_time: 20h, expr: *names }
      - { eval_time: 49h, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongCertificateNotRenewed"}', value: 1 }] }
      - { eval_time: 80h, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongCertificateNotRenewed"}', value: 1 }] }

  # Pages succeed all the time. One fails after an hour, and the leader is restarted after two.
  - interval: 1m
    input_series:
      - { series: 'up{job="plainsong", instance="host1"}', values: 1x179 }
      - { series: 'plainsong_serves{job="plainsong", instance="host1"}', values: 1x179 }
      - { series: 'plainsong_pages_total{job="plainsong", instance="host1", outcome="done"}', values: 0+1x119 0+1x59 }
      - { series: 'plainsong_pages_total{job="plainsong", instance="host1", outcome="failed"}', values: 0x59 1x59 0x59 }
    promql_expr_test:
      - { eval_time: 55m, expr: *names }
      - { eval_time: 65m, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongPagesFail"}', value: 1 }] }
      - { eval_time: 80m, expr: *names }
      - { eval_time: 125m, expr: *names }

  # A page in one of `oncall.rooms` fails after an hour, and only one replica reports it. A test page succeeds an hour later.
  - interval: 1m
    input_series:
      - { series: 'up{job="plainsong", instance="host1"}', values: 1x179 }
      - { series: 'plainsong_serves{job="plainsong", instance="host1"}', values: 1x179 }
      - { series: 'plainsong_pages_total{job="plainsong", instance="host1", outcome="failed"}', values: 0x59 1x119 }
      - { series: 'plainsong_paging_problems{job="plainsong", instance="host1"}', values: 0x59 1x59 0x59 }
      - { series: 'plainsong_paging_problems{job="plainsong", instance="host2"}', values: 0x179 }
    promql_expr_test:
      - { eval_time: 55m, expr: *names }
      - { eval_time: 65m, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongPagingBroken"}', value: 1 }] }
      - { eval_time: 115m, expr: *names, exp_samples: [{ labels: '{alertname="PlainsongPagingBroken"}', value: 1 }] }
      - { eval_time: 125m, expr: *names }
