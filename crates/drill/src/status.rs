//! Parses the answer to a `status` request (`11|`).

use super::{DrillError, Reply};

/// The maximum lag of a replica that counts as caught up. One that lacks more entries could not cover the next failure.
const LAG_ENTRIES_MAX: u64 = 10_000;

/// One replica's line in the answer to `status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The replica's id.
    pub id: u16,
    /// The replica's role: `leader`, `follower`, `candidate` or `learner`.
    pub role: String,
    /// The replica's client address, as the configuration names it.
    pub address: String,
    /// Whether the leader has contact with the replica.
    pub up: bool,
    /// The index up to which the replica has applied the log.
    pub applied: u64,
    /// How many entries the replica is behind.
    pub lag: u64,
}

/// The state of a cluster, as one replica reports it in answer to `status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// All replicas: the leader first, then by id.
    pub replicas: Vec<ReplicaStatus>,
    /// The replica that answered.
    pub this: u16,
    /// The leader, if there is one.
    pub leader: Option<u16>,
    /// The current term.
    pub term: u64,
    /// How many more replicas can fail without stopping the cluster.
    pub spare: u64,
    /// Whether the disk of any replica is full.
    pub is_disk_full: bool,
    /// Whether any replica is reported as catching up, which it can be with a lag of a single entry.
    pub is_catching_up: bool,
}

impl Status {
    /// Parses the reply to `status`.
    ///
    /// # Errors
    /// [`DrillError::Protocol`] for any line that does not have the documented form.
    pub fn parse(reply: &Reply) -> Result<Self, DrillError> {
        // `door` lines follow, and later versions may add more.
        let rows = reply.data.iter().filter(|line| line.starts_with("replica|"));
        let replicas = rows.map(|line| parse_replica(line)).collect::<Result<_, _>>()?;
        let bad = || DrillError::Protocol { what: "a final line of status", line: reply.last.clone() };
        let numbers = reply.last.strip_prefix("ok|status|").ok_or_else(bad)?;
        let numbers: Vec<u64> =
            numbers.split('|').map(|field| field.parse().map_err(|_| bad())).collect::<Result<_, _>>()?;
        let &[this, leader, term, spare] = numbers.as_slice() else {
            return Err(bad());
        };
        let id = |number: u64| u16::try_from(number).map_err(|_| bad());
        let leader = Some(id(leader)?).filter(|&id| id != 0);
        let has_detail = |end| reply.data.iter().any(|line| line.starts_with("detail|") && line.ends_with(end));
        let (is_disk_full, is_catching_up) = (has_detail("|disk|full"), has_detail("|lacks|entries"));
        Ok(Self { replicas, this: id(this)?, leader, term, spare, is_disk_full, is_catching_up })
    }

    /// Returns the status of replica `id`, if it is listed.
    pub fn replica(&self, id: u16) -> Option<&ReplicaStatus> {
        self.replicas.iter().find(|replica| replica.id == id)
    }

    /// Returns whether there is a leader, and all replicas are up, vote, have space, and have caught up.
    pub fn is_whole(&self) -> bool {
        let votes = |replica: &ReplicaStatus| matches!(replica.role.as_str(), "leader" | "follower");
        let is_well = |replica: &ReplicaStatus| replica.up && votes(replica) && replica.lag <= LAG_ENTRIES_MAX;
        self.leader.is_some() && !self.is_disk_full && self.replicas.iter().all(is_well)
    }
}

fn parse_replica(line: &str) -> Result<ReplicaStatus, DrillError> {
    let bad = |what| DrillError::Protocol { what, line: line.to_owned() };
    let fields: Vec<&str> = line.split('|').collect();
    let &["replica", id, role, address, up, applied, lag] = fields.as_slice() else {
        return Err(bad("a data line of status"));
    };
    if !matches!((role, up), ("leader" | "follower" | "candidate" | "learner", "up" | "down")) {
        return Err(bad("an unknown role or state"));
    }
    let number = |field: &str| field.parse::<u64>().map_err(|_| bad("not a number"));
    let id = id.parse().map_err(|_| bad("not a replica id"))?;
    let applied = number(applied)?;
    let lag = number(lag)?;
    Ok(ReplicaStatus { id, role: role.to_owned(), address: address.to_owned(), up: up == "up", applied, lag })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(data: &[&str], last: &str) -> Reply {
        Reply { key: None, data: data.iter().map(|&line| line.to_owned()).collect(), last: last.to_owned() }
    }

    #[test]
    fn reads_a_whole_answer() {
        let lines =
            ["replica|2|leader|h:5002|up|70|0", "replica|1|learner|h:5001|down|9|61", "door|1|web|http://h:8001"];
        let status = Status::parse(&reply(&lines, "ok|status|1|2|7|0")).expect("it is well-formed");
        assert_eq!((status.this, status.leader, status.term, status.spare), (1, Some(2), 7, 0));
        assert_eq!(status.replica(1).expect("listed").lag, 61);
        assert!(!status.is_whole());
    }

    #[test]
    fn a_replica_is_catching_up_if_a_detail_says_so() {
        for (detail, expected) in [("detail|2|lacks|entries", true), ("detail|2|release|0.9.0", false)] {
            let lines = ["replica|1|leader|h:5001|up|2|0", "replica|2|follower|h:5002|up|1|1", detail];
            let status = Status::parse(&reply(&lines, "ok|status|1|1|1|0")).expect("it is well-formed");
            assert_eq!(status.is_catching_up, expected, "{detail}");
        }
    }

    #[test]
    fn leader_id_zero_means_no_leader() {
        let status = Status::parse(&reply(&[], "ok|status|1|0|7|0")).expect("it is well-formed");
        assert_eq!(status.leader, None);
    }

    #[test]
    fn rejects_an_answer_that_breaks_the_protocol() {
        for line in ["replica|1|boss|h:1|up|1|0", "replica|1|leader|h:1|yes|1|0", "replica|1|leader|h:1|up|1"] {
            assert!(Status::parse(&reply(&[line], "ok|status|1|1|1|1")).is_err(), "{line}");
        }
        for last in ["ok|status|1|1|1", "ok|status|1|x|1|1", "retry|BUSY|later"] {
            assert!(Status::parse(&reply(&[], last)).is_err(), "{last}");
        }
    }
}
