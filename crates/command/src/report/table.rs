//! Formats a [`Report`] for people: a table of the replicas, and lines about the health of the cluster.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use chat::{ReplicaLine, Role, comma_separated};
use plainsong_consensus::majority::majority;
use plainsong_server::config::Replication;
use plainsong_server::text::size;

use super::Report;

const HEADINGS: [&str; 6] = ["ID", "ROLE", "ADDRESS", "STATE", "APPLIED", "LAG"];

impl Report {
    /// Formats the report as a table of the replicas, followed by lines about the cluster.
    pub fn table(&self, replication: Replication) -> String {
        let mut rows = vec![HEADINGS.map(str::to_owned)];
        rows.extend(self.replicas().map(|ReplicaLine { id, role, address, up, applied, lag }| {
            let state = match up {
                true if self.is_full(id) => "full",
                true if self.has_detail(id, "disk", "slow") => "slow",
                true if self.has_detail(id, "lacks", "files") => "fetches files",
                true if self.has_detail(id, "lacks", "entries") => "catching up",
                true => "up",
                false if self.has_broken_link(id) => "cut off",
                false => "down",
            };
            let is_unheard = applied == 0 && id != self.answered_by && (!up || self.leader.is_none());
            let [applied, lag] =
                [applied, lag].map(|count| if is_unheard { "?".to_owned() } else { count.to_string() });
            [id.to_string(), role.as_str().into(), address.into(), state.into(), applied, lag]
        }));
        let widths: Vec<_> = (0..HEADINGS.len())
            .map(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default())
            .collect();
        let mut text = String::new();
        for row in &rows {
            let cells: Vec<_> = row.iter().zip(&widths).map(|(cell, &width)| format!("{cell:width$}")).collect();
            text += cells.join("  ").trim_end();
            text.push('\n');
        }
        let files = self.files().map(|(count, bytes)| format!("files of messages: {count}, {}\n", size(bytes)));
        text + &files.unwrap_or_default() + &self.summary(replication)
    }

    /// Returns the lines about the cluster that follow the table.
    pub fn summary(&self, replication: Replication) -> String {
        self.release_line(2..)
            + &self.learner_line()
            + &self.forget_line()
            + &self.broken_link_lines()
            + &self.cluster_line(replication)
    }

    /// Returns a line about the replicas that store everything but do not vote, or an empty string. A joining replica is in that state
    /// briefly. One that was only added to the config stays in it, and the cluster survives no more failures than before.
    fn learner_line(&self) -> String {
        let learners = self.replicas().filter(|replica| replica.up && replica.role == Role::Learner);
        let learners = comma_separated(learners.map(|replica| replica.id));
        if learners.is_empty() || self.voters().next().is_none() {
            return String::new();
        }
        let next = "if this lasts, restart each with --join (`plainsong server --help`)";
        format!("without a vote: replica {learners}; {next}\n")
    }

    /// Returns a line about the replicas that have yet to take their turn after `plainsong forget`, or an empty string.
    fn forget_line(&self) -> String {
        let pending = comma_separated(self.details("must").filter(|(_, what)| *what == "forget").map(|(id, _)| id));
        if pending.is_empty() {
            String::new()
        } else {
            format!("must still forget what was removed: replica {pending}\n")
        }
    }

    /// Returns a line that lists which replicas run which release, if the number of distinct releases is in the range
    /// `different`. Otherwise returns an empty string.
    pub fn release_line(&self, different: impl RangeBounds<usize>) -> String {
        let mut releases = BTreeMap::<_, Vec<_>>::new();
        for (id, release) in self.details("release") {
            releases.entry(release).or_default().push(id);
        }
        if !different.contains(&releases.len()) {
            return String::new();
        }
        let each = releases.iter().map(|(release, ids)| format!("{release} on {}", comma_separated(ids)));
        format!("releases: {}\n", each.collect::<Vec<_>>().join("; "))
    }

    fn cluster_line(&self, replication: Replication) -> String {
        let leader = self.leader.map_or_else(|| "no leader".to_owned(), |id| format!("replica {id} leads"));
        // The leader knows best. Another replica may be cut off.
        let source = match self.answered_by {
            id if self.leader == Some(id) => String::new(),
            id => format!(" (as replica {id} knows it)"),
        };
        let health = self.health(replication).unwrap_or_else(|why| format!("does NOT serve: {why}"));
        format!("{leader}, term {}; the cluster {health}{source}\n", self.term)
    }

    /// Returns a text that says how many failures the cluster survives, or as an error why it does not serve. The
    /// protocol says `survives 0` both before and during an outage; the number of voters that are up tells them apart.
    pub fn health(&self, replication: Replication) -> Result<String, String> {
        let are = |count| if count == 1 { "is" } else { "are" };
        let up = self.voters().filter(|(_, is_up)| *is_up).count();
        let of = self.voters().count();
        let needed = match replication {
            Replication::Quorum => majority(of),
            // A replica that is proven dead does not count as a voter.
            Replication::PrimaryBackup => of,
        };
        if of == 0 {
            let down: Vec<u64> = self.replicas().filter(|replica| !replica.up).map(|replica| replica.id).collect();
            let all = self.replicas().count();
            let up = all - down.len();
            let next = match &down[..] {
                [] => "the replicas' logs say why".to_owned(),
                down => format!("it waits for replica {}", comma_separated(down)),
            };
            return Err(format!(
                "it is not founded yet; {up} of {all} {} up, and the first start needs all: {next}",
                are(up)
            ));
        }
        if up < needed {
            return Err(format!("{up} of {of} {} up, {needed} {} needed", are(up), are(needed)));
        }
        let full: Vec<_> = self.voters().filter(|(id, is_up)| *is_up && self.is_full(*id)).map(|(id, _)| id).collect();
        if up - full.len() < needed {
            return Err(format!(
                "the disks of these replicas are full, so nothing can be stored: {}",
                comma_separated(full)
            ));
        }
        if self.leader.is_none() {
            return Err(format!("{up} of {of} are up, but there is no leader yet"));
        }
        Ok(match self.survives {
            0 => "serves, but the next failure stops it".to_owned(),
            1 => "survives 1 more failure".to_owned(),
            more => format!("survives {more} more failures"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(lines: &[&str]) -> Option<Report> {
        Report::parse("00ff", &lines.iter().map(|&line| line.to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn a_report_becomes_a_table() {
        let report = report(&[
            "replica|2|leader|127.0.0.1:5002|up|1204|0",
            "replica|1|follower|127.0.0.1:5001|down|90|1114",
            "replica|3|follower|127.0.0.1:5003|up|1204|0",
            "door|3|web|http://127.0.0.1:8003",
            "ok|status|1|2|7|0",
        ])
        .expect("well-formed");
        assert_eq!((report.leader, report.term, report.survives), (Some(2), 7, 0));
        assert_eq!(
            report.table(Replication::Quorum),
            "ID  ROLE      ADDRESS         STATE  APPLIED  LAG\n\
             2   leader    127.0.0.1:5002  up     1204     0\n\
             1   follower  127.0.0.1:5001  down   90       1114\n\
             3   follower  127.0.0.1:5003  up     1204     0\n\
             replica 2 leads, term 7; the cluster serves, but the next failure stops it (as replica 1 knows it)\n"
        );
    }

    #[test]
    fn the_position_of_a_replica_that_was_not_heard_is_unknown() {
        let lines = [
            "replica|1|leader|h:1|up|9|0",
            "replica|2|follower|h:2|up|0|9",
            "replica|3|follower|h:3|down|0|0",
            "ok|status|1|1|7|0",
        ];
        let table = report(&lines).expect("well-formed").table(Replication::Quorum);
        assert!(table.contains("up     0        9\n") && table.contains("down   ?        ?\n"), "{table}");
    }

    #[test]
    fn releases_that_differ_are_named_with_their_replicas() {
        let row = |id: u64| format!("replica|{id}|follower|h:{id}|up|0|0");
        let response = |releases: &[(u64, &str)]| {
            let details = releases.iter().map(|(id, release)| format!("detail|{id}|release|{release}"));
            let lines: Vec<String> = (1..=3).map(row).chain(details).chain(["ok|status|1|1|7|0".to_owned()]).collect();
            let table = Report::parse("00ff", &lines).expect("well-formed").table(Replication::Quorum);
            table.lines().find(|line| line.starts_with("release")).unwrap_or_default().to_owned()
        };
        assert_eq!(response(&[(1, "0.2.0"), (2, "0.2.0"), (3, "0.2.0")]), "");
        assert_eq!(response(&[(1, "0.2.0"), (2, "0.3.0"), (3, "0.2.0")]), "releases: 0.2.0 on 1, 3; 0.3.0 on 2");
        assert_eq!(response(&[(1, "0.3.0")]), "", "the others are down");
    }

    /// The cluster had a single replica, and two more were then added to its config.
    #[test]
    fn replicas_that_were_never_asked_to_join_are_named() {
        let response = |role: &str, state: &str| {
            let row = |id: u64| format!("replica|{id}|{role}|h:{id}|{state}|4|0");
            let lines = ["replica|1|leader|h:1|up|4|0".to_owned(), row(2), row(3), "ok|status|1|1|7|0".to_owned()];
            let table = Report::parse("00ff", &lines).expect("well-formed").table(Replication::Quorum);
            table.lines().find(|line| line.starts_with("without")).unwrap_or_default().to_owned()
        };
        assert!(
            response("learner", "up")
                .starts_with("without a vote: replica 2, 3; if this lasts, restart each with --join")
        );
        assert_eq!((response("follower", "up"), response("learner", "down")), Default::default());
    }

    #[test]
    fn replicas_with_full_disks_do_not_count_towards_a_majority() {
        let of_three = |full: &[u64], replication| {
            let row = |id: u64| format!("replica|{id}|follower|h:{id}|up|0|0");
            let details = full.iter().map(|id| format!("detail|{id}|disk|full"));
            let lines: Vec<String> = (1..=3).map(row).chain(details).chain(["ok|status|1|1|7|0".to_owned()]).collect();
            Report::parse("00ff", &lines).expect("well-formed").table(replication)
        };
        let one = of_three(&[2], Replication::Quorum);
        assert!(one.contains("2   follower  h:2      full") && one.contains("serves, but the next failure"), "{one}");
        let two = of_three(&[2, 3], Replication::Quorum);
        assert!(
            two.contains("does NOT serve: the disks of these replicas are full") && two.contains(": 2, 3"),
            "{two}"
        );
        let backup = of_three(&[2], Replication::PrimaryBackup);
        assert!(backup.contains("does NOT serve: the disks"), "with views, every disk is needed: {backup}");
    }

    #[test]
    fn leader_id_zero_means_no_leader() {
        let report = report(&["replica|3|candidate|h:1|up|0|0", "ok|status|3|0|9|0"]).expect("well-formed");
        assert_eq!(report.leader, None);
        let table = report.table(Replication::Quorum);
        assert!(table.contains("no leader, term 9; the cluster does NOT serve: 1 of 1"), "{table}");
    }

    #[test]
    fn before_the_founding_all_replicas_are_needed() {
        let rows = ["replica|1|learner|h:1|up|0|0", "replica|2|learner|h:2|down|0|0", "ok|status|1|0|0|0"];
        let table = report(&rows).expect("well-formed").table(Replication::Quorum);
        assert!(table.contains("it is not founded yet; 1 of 2 is up, and the first start needs all"), "{table}");
        assert!(table.contains(": it waits for replica 2 (as"), "{table}");
    }

    /// Returns the description of a cluster's health when `up` out of `of` voters are up.
    fn response(up: u64, of: u64, leader: u64, survives: u64, replication: Replication) -> String {
        let row = |id| format!("replica|{id}|follower|h:{id}|{}|0|0", if id <= up { "up" } else { "down" });
        let lines: Vec<String> = (1..=of).map(row).chain([format!("ok|status|1|{leader}|7|{survives}")]).collect();
        let report = Report::parse("00ff", &lines).expect("well-formed");
        report.health(replication).unwrap_or_else(|why| why)
    }

    #[test]
    fn an_outage_is_distinguished_from_having_no_spare() {
        let quorum = |up, leader, survives| response(up, 5, leader, survives, Replication::Quorum);
        assert_eq!(quorum(5, 1, 2), "survives 2 more failures");
        assert_eq!(quorum(4, 1, 1), "survives 1 more failure");
        assert_eq!(quorum(3, 1, 0), "serves, but the next failure stops it");
        assert_eq!(quorum(2, 0, 0), "2 of 5 are up, 3 are needed");
        assert_eq!(quorum(2, 1, 0), "2 of 5 are up, 3 are needed", "its leader has not noticed yet");
        assert_eq!(quorum(3, 0, 0), "3 of 5 are up, but there is no leader yet");
    }

    #[test]
    fn primary_backup_needs_every_replica_that_is_not_proven_dead() {
        let backup = |up, of, survives| response(up, of, 1, survives, Replication::PrimaryBackup);
        assert_eq!(backup(3, 3, 2), "survives 2 more failures");
        assert_eq!(backup(1, 1, 0), "serves, but the next failure stops it");
        assert_eq!(backup(2, 3, 1), "2 of 3 are up, 3 are needed");
    }

    #[test]
    fn an_answer_to_another_request_is_not_a_report() {
        for line in ["err|BAD_REQUEST|what", "ok|status|1|2|x|0", "ok|status|1|2|7", "ok|ping|"] {
            assert_eq!(report(&[line]), None, "{line}");
        }
        assert_eq!(report(&[]), None);
    }
}
