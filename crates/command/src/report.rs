//! A replica's answer to `status`, parsed into a [`Report`].

pub mod links;
mod table;

use std::collections::BTreeSet;
use std::io;

use chat::{DataLine, OkLine, ReplicaLine, Reply, Role};
use plainsong_replica::replica::cluster::certificate::{CERTIFICATE_DETAIL, ORDER_DETAIL};
use plainsong_replica::replica::cluster::health::{CONFIG_DETAIL, SIGNUP_DETAIL};
use plainsong_replica::replica::files::LOST_FILES_DETAIL;
use plainsong_server::config::split_digest;

use crate::access::wire::ReplicaConnection;
use crate::output;

/// A replica's answer to `status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The data lines of the answer.
    pub lines: Vec<String>,
    /// The id of the answering replica's cluster, or `-` if the replica belongs to no cluster yet.
    pub cluster: String,
    /// The replica that answered.
    pub answered_by: u64,
    /// The leader, as far as that replica knows.
    pub leader: Option<u64>,
    /// The leader's term.
    pub term: u64,
    /// How many more replicas can fail without stopping the cluster.
    pub survives: u64,
    /// Whether the replica that answered has yet to open the `tls_port` that the config names.
    pub lacks_tls: bool,
    /// Why the TLS handshake with that replica has failed, if it has an automatic certificate and answered at its plain port instead.
    pub tls_failure: Option<String>,
    /// The pairs of running replicas that cannot reach each other, by this report or by those of all replicas.
    pub broken_links: BTreeSet<(u64, u64)>,
}

impl Report {
    /// Parses the lines of an answer to `status`, or returns `None` if they are not one.
    pub fn parse(cluster: &str, answer: &[String]) -> Option<Self> {
        let (last, lines) = answer.split_last()?;
        let Some(Reply::Ok(OkLine::Status { replica, leader, term, survives })) = Reply::parse(last) else {
            return None;
        };
        let cluster = cluster.to_owned();
        let lines = lines.to_vec();
        let broken_links = BTreeSet::new();
        let report = Self {
            lines,
            cluster,
            answered_by: replica,
            leader,
            term,
            survives,
            lacks_tls: false,
            tls_failure: None,
            broken_links,
        };
        Some(Self { broken_links: report.known_broken_links().collect(), ..report })
    }

    /// Returns the report's line for each replica.
    pub fn replicas(&self) -> impl Iterator<Item = ReplicaLine<'_>> {
        self.lines.iter().filter_map(|line| match DataLine::parse(line) {
            Some(DataLine::Replica(replica)) => Some(replica),
            _ => None,
        })
    }

    /// Returns the log index that replica `id` had applied at its last heartbeat.
    pub fn applied(&self, id: u64) -> Option<u64> {
        self.replicas().find(|replica| replica.id == id).map(|replica| replica.applied)
    }

    /// The address of a replica's `tls_port`, if it has one.
    pub fn tls_address(&self, id: u64) -> Option<&str> {
        self.lines.iter().find_map(|line| match DataLine::parse(line) {
            Some(DataLine::Door { replica, kind: "tls", address }) if replica == id => Some(address),
            _ => None,
        })
    }

    /// Returns the id of each replica for which the report has the detail named `of`, such as `release`, with that
    /// detail's value.
    pub fn details(&self, of: &'static str) -> impl Iterator<Item = (u64, &str)> {
        self.lines.iter().filter_map(move |line| match DataLine::parse(line) {
            Some(DataLine::Detail { replica, what, value }) if what == of => Some((replica, value)),
            _ => None,
        })
    }

    /// Returns one detail about a replica, such as its `release`.
    pub fn detail(&self, id: u64, of: &'static str) -> Option<&str> {
        self.details(of).find(|(replica, _)| *replica == id).map(|(_, value)| value)
    }

    /// Returns one detail about the replica that answered.
    pub fn own_detail(&self, of: &'static str) -> Option<&str> {
        self.detail(self.answered_by, of)
    }

    /// Returns the details that together identify the settings of the replica that answered.
    pub fn settings(&self) -> Option<(&str, Option<&str>)> {
        Some((self.own_detail(CONFIG_DETAIL)?, self.own_detail(SIGNUP_DETAIL)))
    }

    /// Returns whether the replica that answered runs with the config that has this `digest`, or `None` if it does not say.
    pub fn runs_with(&self, digest: &str) -> Option<bool> {
        let (hash, is_open) = split_digest(digest);
        let (own_hash, signup) = self.settings()?;
        Some(own_hash == hash && signup.is_none_or(|signup| (signup == "open") == is_open))
    }

    /// Returns whether the replica counts towards a majority.
    pub fn is_voter(&self, id: u64) -> bool {
        self.voters().any(|(voter, _)| voter == id)
    }

    /// Returns whether the replica that answered keeps its TLS ports closed until its first automatic certificate arrives.
    pub fn lacks_certificate(&self) -> bool {
        self.own_detail(ORDER_DETAIL).is_some() && self.own_detail(CERTIFICATE_DETAIL).is_none()
    }

    /// Says why an automatic certificate of that replica is due and has not arrived, and how to retry.
    pub fn certificate_delay(&self) -> Option<String> {
        let why = output::column(self.own_detail(ORDER_DETAIL)?);
        let state =
            if self.lacks_certificate() { "it has no certificate yet" } else { "its certificate is not renewed yet" };
        Some(format!(
            "{state}: {why}; to try again now, run `systemctl reload plainsong@{}` on its host",
            self.answered_by
        ))
    }

    /// Returns a sort key that is greatest for the best-informed report. It prefers a report that names a leader, then
    /// a higher term, then the leader's own report.
    pub fn rank(&self) -> (bool, u64, bool) {
        (self.leader.is_some(), self.term, self.leader == Some(self.answered_by))
    }

    /// Whether the disk of a replica is full.
    pub fn is_full(&self, id: u64) -> bool {
        self.has_detail(id, "disk", "full")
    }

    /// Returns whether a replica has a `detail` line with this value.
    pub fn has_detail(&self, id: u64, what: &'static str, value: &str) -> bool {
        self.details(what).any(|detail| detail == (id, value))
    }

    /// Returns the number and total bytes of the attached files on the answering replica.
    pub fn files(&self) -> Option<(u64, u64)> {
        let (count, bytes) = self.details("files").next()?.1.split_once(' ')?;
        Some((count.parse().ok()?, bytes.parse().ok()?))
    }

    /// Returns the number of attached files that the answering replica lacks, and could not get from any other replica.
    pub fn lost_files(&self) -> u64 {
        self.detail(self.answered_by, LOST_FILES_DETAIL).and_then(|count| count.parse().ok()).unwrap_or(0)
    }

    /// The replicas that vote, and whether each is up.
    pub fn voters(&self) -> impl Iterator<Item = (u64, bool)> {
        self.replicas().filter(|replica| replica.role != Role::Learner).map(|replica| (replica.id, replica.up))
    }
}

/// Asks for a report over an open connection.
pub async fn ask(connection: &mut ReplicaConnection) -> io::Result<Report> {
    let answer = connection.ask("status|").await?;
    Report::parse(&connection.cluster_id, &answer)
        .ok_or_else(|| io::Error::other(format!("not an answer to `status`: {:?}", answer.last())))
}
