//! The metrics for Prometheus: the condition of this replica and of the cluster, as this replica knows it.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;
use hyper::Response;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use plainsong_replica::replica::cluster::foreign::FOREIGN_REPLICA_DETAIL;
use plainsong_replica::replica::cluster::health::{LinkHealth, PAGING_WARNINGS_DETAIL, ReplicaHealth};
use plainsong_replica::replica::requests::metrics::{DurationHistogram, PUSH_OUTCOMES, SECONDS};
use plainsong_replica::session::messages::ReplicaStatus;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

const MEDIA_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// A gauge with one value for each replica.
type ByReplica = Family<[(&'static str, String); 1], Gauge>;

/// The figures about this replica's process and machine that the metrics report.
#[derive(Clone, Copy, Debug, Default)]
pub struct HostStats {
    /// Client connections, at all ports.
    pub connections: usize,
    /// The number of requests, and of batches of the replica's events, that took more than 100 ms of processor time.
    pub slow_turns: u64,
    /// The bytes that the replica's data takes on the disk.
    pub data: u64,
    /// The free bytes on the disk that holds the data.
    pub free: u64,
    /// The days until the TLS certificate expires, and its whole lifetime in days, if there is a certificate.
    pub certificate_days: Option<(f64, f64)>,
    /// The failed attempts to renew the certificate since the last success, if the replica renews it itself.
    pub certificate_failures: Option<u32>,
    /// The age of this replica's newest backup, if there is one.
    pub backup_age: Option<Duration>,
    /// The value of `limits.files_total`, in bytes. 0 means no limit.
    pub files_total: u64,
}

/// Exports a distribution of durations as a Prometheus histogram.
#[derive(Debug)]
struct TimesHistogram(DurationHistogram);

impl EncodeMetric for TimesHistogram {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> std::fmt::Result {
        let ends = SECONDS.into_iter().chain([f64::INFINITY]);
        let classes: Vec<(f64, u64)> = ends.zip(self.0.counts).collect();
        let count = self.0.counts.iter().sum();
        encoder.encode_histogram::<NoLabelSet>(self.0.sum.as_secs_f64(), count, &classes, None)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }
}

/// Builds the response to `GET /metrics`.
pub fn response(condition: &ReplicaHealth, host: &HostStats) -> Response<Bytes> {
    let mut response = Response::new(text(condition, host).into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    response
}

fn text(condition: &ReplicaHealth, host: &HostStats) -> String {
    let ReplicaHealth { unhealthy_reason, committed, status, files, request_metrics, fsyncs, clock_off, links, .. } =
        condition;
    let details = |what| status.details.iter().filter(move |detail| detail.what == what);
    let is_slow = details("disk").any(|detail| detail.id == status.this && &*detail.value == "slow");
    let mut registry = Registry::with_prefix("plainsong");
    for (name, help, value) in [
        ("serves", "1 while this replica serves reads and writes", u64::from(unhealthy_reason.is_none())),
        ("leads", "1 while this replica leads", u64::from(status.leader == status.this)),
        ("term", "Rises with each election", status.term),
        ("survives_failures", "How many more replicas may fail while the cluster serves", status.spare.into()),
        ("committed_entries", "Entries of the log that a majority has on disk", *committed),
        ("files", "Files of messages on this disk", files.count),
        ("files_bytes", "Bytes of the files of messages on this disk", files.bytes),
        ("files_lacking", "Files of messages that this replica still fetches", files.lacking),
        ("files_lost", "Files of messages that no replica has", files.lost),
        ("files_taken_bytes", "What all files count for limits.files_total", files.taken()),
        ("files_limit_bytes", "limits.files_total; 0: no limit", host.files_total),
        ("disk_slow", "1 while a write of this disk takes longer than election_timeout_max_ms", is_slow.into()),
        (
            "strangers",
            "Replicas of a second cluster with this name that dial this one",
            details(FOREIGN_REPLICA_DETAIL).count() as u64,
        ),
        ("broken_links", "Pairs of living replicas that cannot reach each other", details("cut").count() as u64),
        (
            "paging_problems",
            "Reasons why pages may wake nobody; `plainsong status` names them",
            condition.paging_problem_count as u64,
        ),
        (
            "paging_warnings",
            "Faults of paging that are short, or beside something that works",
            details(PAGING_WARNINGS_DETAIL).find_map(|detail| detail.value.parse().ok()).unwrap_or(0),
        ),
        ("connections", "Client connections, at all ports", host.connections as u64),
        ("data_bytes", "What this replica's data takes on its disk", host.data),
        ("disk_free_bytes", "Free bytes on the disk that holds the data", host.free),
    ] {
        registry.register(name, help, ConstGauge::new(signed(value)));
    }
    if let Some((days, lifetime)) = host.certificate_days {
        let help = "Days until the certificate of this replica expires";
        registry.register("certificate_days_left", help, ConstGauge::new(days));
        registry.register(
            "certificate_lifetime_days",
            "Days for which the certificate is valid in all",
            ConstGauge::new(lifetime),
        );
    }
    if let Some(failures) = host.certificate_failures {
        let help = "Failed attempts to renew the automatic certificate since the last success";
        registry.register("certificate_renewal_failures", help, ConstGauge::new(i64::from(failures)));
    }
    if let Some(age) = host.backup_age {
        let help = "How long ago the newest backup of this replica was created";
        registry.register("backup_age_seconds", help, ConstGauge::new(signed(age.as_secs())));
    }
    if let Some(off) = clock_off {
        let help = "How far the clock of this machine is ahead of most others";
        registry.register("clock_offset_seconds", help, ConstGauge::new(*off as f64 / 1000.0));
    }
    let help = "How long messages of this replica's clients took, from their arrival until they were acknowledged";
    registry.register("message_store_seconds", help, TimesHistogram(request_metrics.stored));
    registry.register("fsync_seconds", "How long writes of the log took, each with its fsync", TimesHistogram(*fsyncs));
    let help = "Messages of this replica's clients that were acknowledged";
    registry.register("messages_stored", help, ConstCounter::new(request_metrics.stored.counts.iter().sum::<u64>()));
    let help = "Messages and other changes of this replica's clients that were refused";
    registry.register("messages_refused", help, ConstCounter::new(request_metrics.refused));
    let help = "Turns and requests that took more than 100 ms of processor time; the log names them";
    registry.register("slow_turns", help, ConstCounter::new(host.slow_turns));
    let pushes = Family::<[(&'static str, &'static str); 1], Counter>::default();
    for (outcome, count) in PUSH_OUTCOMES.into_iter().zip(request_metrics.pushes) {
        pushes.get_or_create(&[("outcome", outcome)]).inc_by(count);
    }
    registry.register("pushes", "Pushes that this replica has sent to push services", pushes);
    let pages = Family::<[(&'static str, &'static str); 1], Counter>::default();
    for (outcome, count) in [("done", request_metrics.pages.done), ("failed", request_metrics.pages.failed)] {
        pages.get_or_create(&[("outcome", outcome)]).inc_by(count);
    }
    registry.register("pages", "On-call pages that this replica has sent as the leader", pages);
    let releases = Family::<[(&'static str, String); 2], Gauge>::default();
    for detail in details("release") {
        let labels = [("replica", detail.id.to_string()), ("release", detail.value.to_string())];
        releases.get_or_create(&labels).set(1);
    }
    registry.register("replica_release", "Which release the replica runs", releases);
    let links_up = ByReplica::default();
    let round_trips = Family::<[(&str, String); 1], Gauge<f64, AtomicU64>>::default();
    for (peer, health) in links {
        let labels = [("peer", peer.to_string())];
        links_up.get_or_create(&labels).set((*health != LinkHealth::Down).into());
        if let LinkHealth::Up(Some(round_trip)) = health {
            round_trips.get_or_create(&labels).set(round_trip.as_secs_f64());
        }
    }
    registry.register("link_up", "1 while the link from this replica to the peer works", links_up);
    registry.register(
        "link_round_trip_seconds",
        "The round-trip time of the link from this replica to the peer",
        round_trips,
    );
    let mut by_replica = |name: &str, help: &str, value: fn(&ReplicaStatus) -> u64| {
        let family = ByReplica::default();
        for replica in &status.replicas {
            family.get_or_create(&[("replica", replica.id.to_string())]).set(signed(value(replica)));
        }
        registry.register(name, help, family);
    };
    by_replica("replica_up", "1 while the replica answers heartbeats", |replica| replica.up.into());
    by_replica("replica_applied_entries", "How far the replica has applied the log", |replica| replica.applied);
    by_replica("replica_lag_entries", "How many entries the replica is behind", |replica| replica.lag);
    let mut text = String::new();
    encode(&mut text, &registry).expect("a String takes any text");
    text
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::ReplicaId;
    use plainsong_replica::replica::cluster::health::StartupStatus;
    use plainsong_replica::replica::files::FileStats;
    use plainsong_replica::replica::requests::metrics::RequestMetrics;
    use plainsong_replica::session::messages::{ClusterStatus, DetailStatus};

    #[test]
    fn metrics_keep_their_names() {
        let replica = ReplicaStatus { id: 3, role: "follower", address: "h:1".into(), up: true, applied: 40, lag: 2 };
        let status = ClusterStatus {
            replicas: vec![replica],
            this: 1,
            details: vec![DetailStatus { id: 3, what: "release", value: "0.3.0".into() }],
            leader: 1,
            term: 7,
            spare: 2,
            ..ClusterStatus::default()
        };
        let mut request_metrics = RequestMetrics { refused: 3, ..RequestMetrics::default() };
        request_metrics.pages.done = 6;
        for ms in [1, 4, 60_000] {
            request_metrics.stored.add(Duration::from_millis(ms));
        }
        let text = text(
            &ReplicaHealth {
                unhealthy_reason: None,
                start: StartupStatus::default(),
                committed: 42,
                status,
                paging_problem_count: 0,
                files: FileStats { count: 2, bytes: 9, lacking: 1, lacking_bytes: 5, lost: 1 },
                fsyncs: request_metrics.stored,
                request_metrics,
                clock_off: Some(-1_500),
                links: vec![
                    (ReplicaId(2), LinkHealth::Up(Some(Duration::from_millis(90)))),
                    (ReplicaId(3), LinkHealth::Down),
                ],
            },
            &HostStats {
                connections: 5,
                slow_turns: 4,
                data: 7_000,
                free: 8_000,
                certificate_days: Some((13.5, 90.5)),
                certificate_failures: Some(2),
                backup_age: Some(Duration::from_secs(60)),
                files_total: 10,
            },
        );
        for line in [
            "plainsong_serves 1",
            "plainsong_leads 1",
            "plainsong_term 7",
            "plainsong_survives_failures 2",
            "plainsong_committed_entries 42",
            "plainsong_files 2",
            "plainsong_files_bytes 9",
            "plainsong_files_lacking 1",
            "plainsong_files_lost 1",
            "plainsong_files_limit_bytes 10",
            "plainsong_disk_slow 0",
            "plainsong_strangers 0",
            "plainsong_backup_age_seconds 60",
            "plainsong_fsync_seconds_count 3",
            "plainsong_connections 5",
            "plainsong_slow_turns_total 4",
            "plainsong_data_bytes 7000",
            "plainsong_disk_free_bytes 8000",
            "plainsong_certificate_days_left 13.5",
            "plainsong_certificate_lifetime_days 90.5",
            "plainsong_certificate_renewal_failures 2",
            "plainsong_clock_offset_seconds -1.5",
            "plainsong_message_store_seconds_bucket{le=\"0.001\"} 1",
            "plainsong_message_store_seconds_bucket{le=\"0.005\"} 2",
            "plainsong_message_store_seconds_bucket{le=\"30.0\"} 2",
            "plainsong_message_store_seconds_bucket{le=\"+Inf\"} 3",
            "plainsong_message_store_seconds_count 3",
            "plainsong_messages_stored_total 3",
            "plainsong_messages_refused_total 3",
            "plainsong_pages_total{outcome=\"done\"} 6",
            "plainsong_pages_total{outcome=\"failed\"} 0",
            "plainsong_replica_release{replica=\"3\",release=\"0.3.0\"} 1",
            "plainsong_replica_up{replica=\"3\"} 1",
            "plainsong_replica_applied_entries{replica=\"3\"} 40",
            "plainsong_replica_lag_entries{replica=\"3\"} 2",
            "plainsong_link_up{peer=\"2\"} 1",
            "plainsong_link_up{peer=\"3\"} 0",
            "plainsong_link_round_trip_seconds{peer=\"2\"} 0.09",
            "plainsong_broken_links 0",
            "plainsong_paging_problems 0",
            "# TYPE plainsong_term gauge",
            "# EOF",
        ] {
            assert!(text.lines().any(|there| there == line), "{line} is not in\n{text}");
        }
    }
}
