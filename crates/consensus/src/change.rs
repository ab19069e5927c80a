//! Requests to change the cluster's membership, and the leader's answers. The leader decides them in `quorum::members`.

use std::fmt;

use super::types::{Address, Index, Member, ReplicaId};

/// A membership change that an operator or a new replica requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Adds this replica as a voter at this address. If it is a voter already, updates its address.
    Join(Member, Address),
    /// Removes this replica from the voters, whether it is running or not.
    Remove(ReplicaId),
}

/// The leader's answer to a request for a membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeVerdict {
    /// The change is in force, and committed as of this index.
    Done(Index),
    /// The leader expects the new replica, and promotes it to a voter once it has caught up. A later leader does not know of the request,
    /// so the caller must repeat it.
    Noted,
    /// The leader cannot decide yet, because it has just been elected or is handing leadership over. The caller should retry.
    Later,
    /// The change is refused for this reason.
    Refused(ChangeRefusal),
}

/// The reason why a membership change, or an operator's request to found the cluster, is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeRefusal {
    /// Another change is not committed yet.
    ChangeInProgress,
    /// Another replica already uses this id.
    IdInUse(ReplicaId),
    /// The named replica already uses the requested address.
    AddressInUse(ReplicaId),
    /// The replica does not answer at the address that it has moved to.
    NotFoundAt(ReplicaId),
    /// The replica's incarnation was removed from the cluster.
    Removed,
    /// No member has this id.
    Unknown(ReplicaId),
    /// Neither the leader's config nor the log has an address for the named replica.
    NoAddress(ReplicaId),
    /// The request to create the cluster is refused because the cluster already exists.
    Founded,
    /// The founding record already exists, and is waiting for its members to copy it.
    FoundingInProgress,
    /// The request to create the cluster is refused because the named replica belongs, or once belonged, to a cluster.
    NotBlank(ReplicaId),
    /// The request to create the cluster is refused because the named replica was started with a different list of replicas, or with
    /// `--join`.
    ConfigMismatch(ReplicaId),
    /// The request to create the cluster is refused because the named replica is connected and has a lower id, so the request must go to
    /// it.
    AskLowerId(ReplicaId),
    /// The request to create the cluster is refused because the connected replicas are not a majority of the configured ones.
    TooFewToFound {
        /// The number of connected replicas, including this one.
        here: u16,
        /// The size of a majority of the configured replicas.
        needed: u16,
    },
    /// No voter would be left.
    LastVoter,
    /// The mode is `primary-backup`, in which the members are fixed when the cluster is created.
    FixedMembers,
    /// Too few of the remaining voters are alive.
    WouldLoseQuorum {
        /// The number of voters after the change.
        voters: u16,
        /// How many of those voters are connected and answer heartbeats.
        alive: u16,
        /// The size of a majority of those voters.
        needed: u16,
    },
}

impl fmt::Display for ChangeRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ChangeInProgress => f.write_str("another membership change is in progress: try again in a moment"),
            Self::IdInUse(id) => {
                write!(
                    f,
                    "another replica of the cluster already has the id {id}: choose a free id, or remove that replica first"
                )
            }
            Self::AddressInUse(id) => {
                write!(f, "replica {id} already has that address: choose free ports, or remove that replica first")
            }
            Self::NotFoundAt(id) => write!(
                f,
                "replica {id} does not answer at the address in its own config.yaml: correct `host` or `internal_port` there"
            ),
            Self::Removed => f.write_str(
                "this data directory belongs to a replica that was removed: set it aside, and join with a fresh one",
            ),
            Self::Unknown(id) => {
                write!(f, "replica {id} is not a member of this cluster: `plainsong status` lists the members")
            }
            Self::NoAddress(id) => {
                write!(f, "the leader does not know the address of replica {id}: add it to the leader's config.yaml")
            }
            Self::Founded => {
                f.write_str("the cluster is already founded: start a missing replica with --join (`plainsong server --help`)")
            }
            Self::FoundingInProgress => f.write_str(
                "the cluster is already being founded, and that continues as soon as all founding replicas are linked. If one of \
                 them is lost for good, move all their data directories aside, and start again",
            ),
            Self::NotBlank(id) => {
                write!(f, "replica {id} is not blank: it already belongs to a cluster; start a majority of that cluster instead")
            }
            Self::ConfigMismatch(id) => {
                write!(f, "replica {id} was started with a different list of replicas, or with --join: give all replicas the same list")
            }
            Self::AskLowerId(id) => write!(f, "replica {id} is running and has the lowest id, so it founds the cluster: send the request to it"),
            Self::TooFewToFound { here, needed } => write!(
                f,
                "{here} of the replicas in the config are linked, and {needed} are needed: start more of them, or remove \
                 those that will never run from `replicas`"
            ),
            Self::LastVoter => f.write_str("it is the only voter, and cannot be removed: to shut the cluster down, stop this replica"),
            Self::FixedMembers => f.write_str(
                "the members of a primary-backup cluster are fixed when it is founded: after a lost disk, start that replica \
                 with an empty data directory; for other members, found a new cluster",
            ),
            Self::WouldLoseQuorum { voters, alive, needed } => write!(
                f,
                "only {alive} of the {voters} remaining voters are up, and {needed} are needed: start the others first"
            ),
        }
    }
}
