//! Finds broken links in the replicas' answers to `status`. A link is *broken* if two running replicas cannot reach each other.

use std::collections::BTreeSet;

use crate::report::Report;

/// The advice to an operator about a broken link.
pub const ADVICE: &str = "check the network, the firewalls and the host names between these replicas";

impl Report {
    /// Returns the broken links that the answering replica knows of.
    pub(super) fn known_broken_links(&self) -> impl Iterator<Item = (u64, u64)> {
        self.details("cut").filter_map(|(one, other)| Some((one, other.parse().ok()?)))
    }

    /// Whether the answering replica says that its own link to this peer is down.
    fn reports_link_down(&self, peer: u64) -> bool {
        self.has_detail(self.answered_by, "link", &format!("{peer} down"))
    }

    /// Returns whether replica `id` is at one end of a broken link.
    pub(super) fn has_broken_link(&self, id: u64) -> bool {
        self.broken_links.iter().any(|(one, other)| id == *one || id == *other)
    }

    /// Formats one line for each broken link.
    pub(super) fn broken_link_lines(&self) -> String {
        let line = |(one, other): &(u64, u64)| format!("the link between replicas {one} and {other} is broken\n");
        self.broken_links.iter().map(line).collect()
    }
}

/// Returns the broken links according to all `reports`. `best` is the report that is shown.
///
/// A replica that is cut off from all others cannot tell them that it runs, but it may still answer this command.
pub fn broken(best: &Report, reports: &[Report]) -> BTreeSet<(u64, u64)> {
    let members: Vec<&Report> = reports.iter().filter(|report| report.cluster == best.cluster).collect();
    let mut broken: BTreeSet<_> = members.iter().flat_map(|report| report.known_broken_links()).collect();
    for one in members.iter().filter(|report| report.has_detail(report.answered_by, "isolated", "yes")) {
        let others = members
            .iter()
            .filter(|other| one.reports_link_down(other.answered_by) && other.reports_link_down(one.answered_by));
        broken.extend(
            others.map(|other| (one.answered_by.min(other.answered_by), one.answered_by.max(other.answered_by))),
        );
    }
    broken
}

#[cfg(test)]
mod tests {
    use plainsong_server::config::Replication;

    use super::*;

    /// Builds the answer of replica 1, or of a replica that reaches it. Replica 1 is the leader, and cannot reach replica 2.
    fn answer(id: u64, details: &[&str]) -> Report {
        let rows = ["replica|1|leader|h:1|up|9|0", "replica|2|follower|h:2|down|4|5", "replica|3|follower|h:3|up|9|0"];
        let last = format!("ok|status|{id}|1|7|0");
        let lines: Vec<String> = rows.iter().chain(details).map(|line| (*line).to_owned()).chain([last]).collect();
        Report::parse("00ff", &lines).expect("well-formed")
    }

    #[test]
    fn a_replica_behind_a_broken_link_is_cut_off_and_not_down() {
        let table = answer(1, &["detail|1|link|2 down", "detail|1|cut|2"]).table(Replication::Quorum);
        assert!(table.contains("h:2      cut off") && !table.contains("down"), "{table}");
        assert!(table.contains("the link between replicas 1 and 2 is broken"), "{table}");
    }

    #[test]
    fn a_replica_that_answers_but_reaches_nobody_is_cut_off_unless_it_has_just_started() {
        let with = |second: &[&str]| {
            let reports =
                [answer(1, &["detail|1|link|2 down"]), answer(2, second), answer(3, &["detail|3|link|2 down"])];
            broken(&reports[0], &reports).into_iter().collect::<Vec<_>>()
        };
        let down = ["detail|2|link|1 down", "detail|2|link|3 down"];
        assert_eq!(with(&[down[0], down[1], "detail|2|isolated|yes"]), [(1, 2), (2, 3)]);
        assert_eq!(with(&down), []);
    }
}
