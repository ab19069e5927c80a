//! The number of files and sockets that this process may open, and the number of clients that fit.
//!
//! Systems start programs with a soft limit of 1,024, which the program itself may raise up to the hard limit. Clients
//! must never use the descriptors that the replica needs for itself: without them it cannot accept a link from another
//! replica, and many clients could cut it off from the cluster.
use plainsong_replica::replica::paging::COMMANDS_MAX;
use plainsong_replica::replica::paging::channels::PHONE_CONNECTIONS_MAX;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::actors::push::PAGE_PUSHES_MAX;

/// The descriptors that are reserved for files of the storage and the tools, listeners and reactors: a busy replica has about 40 open, up
/// to 16 for prefetches, 20 for Web Push, and up to 64 for files of messages that arrive.
const FILES: u64 = 150;
/// The descriptors that are reserved for the further connections that Web Push has open while push services hang. Together with
/// [`PAGING`], they get at most a quarter of what a low limit leaves for clients.
const HANGING_PUSHES: u64 = 50;
/// The descriptors that are reserved for a burst of pages: a connection for each push, and two pipes and a process handle for each command.
const PAGING: u64 = (PAGE_PUSHES_MAX + PHONE_CONNECTIONS_MAX + 3 * COMMANDS_MAX) as u64;
/// The descriptors that are reserved for the links to one other replica, including those that are being replaced.
const PER_REPLICA: u64 = 6;

/// The limit to request, and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LimitPlan {
    /// The soft limit to be set.
    soft: u64,
    /// The number of clients that fit.
    connections: u64,
}

/// Raises the soft limit on open files as far as necessary and possible. Returns how many of the wanted client `connections` fit.
/// `transient` is the maximum number of connections that belong to neither clients nor other replicas, such as refused ones.
pub fn make_room(connections: u32, replicas: usize, transient: usize) -> u32 {
    let limit = getrlimit(Resource::Nofile);
    // `None` is "no limit".
    let soft = limit.current.unwrap_or(u64::MAX);
    let hard = limit.maximum.unwrap_or(u64::MAX);
    let reserved = FILES + PER_REPLICA * replicas as u64 + transient as u64;
    let reserved = reserved + (HANGING_PUSHES + PAGING).min(hard.saturating_sub(reserved) / 4);
    let plan = plan(connections, reserved, soft, hard);
    if plan.soft > soft
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(plan.soft), maximum: limit.maximum })
    {
        log::warn!("`ulimit -n` stays at {soft}: {error}");
    }
    if plan.connections < u64::from(connections) {
        log::warn!(
            "at most {} of the {connections} clients of `limits.connections` are served: `ulimit -Hn` is {hard}; raise it",
            plan.connections
        );
    }
    u32::try_from(plan.connections).expect("no more than wanted")
}

/// Raises the soft limit on open files as far as possible. Returns how many descriptors are left for connections.
pub fn spare() -> u64 {
    let hard = getrlimit(Resource::Nofile).maximum;
    // If that fails, the limit stays as it is.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: hard, maximum: hard });
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).saturating_sub(FILES)
}

fn plan(connections: u32, reserved: u64, soft: u64, hard: u64) -> LimitPlan {
    let soft = soft.max(reserved + u64::from(connections)).min(hard);
    // With almost no descriptors, accept one client, so that somebody notices.
    LimitPlan { soft, connections: soft.saturating_sub(reserved).clamp(1, u64::from(connections)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESERVED: u64 = 300;

    #[test]
    fn the_soft_limit_is_raised_as_far_as_needed() {
        assert_eq!(plan(20_000, RESERVED, 1_024, 1 << 20), LimitPlan { soft: 20_000 + RESERVED, connections: 20_000 });
        assert_eq!(plan(20_000, RESERVED, 1_024, u64::MAX), LimitPlan { soft: 20_000 + RESERVED, connections: 20_000 });
    }

    #[test]
    fn a_sufficient_soft_limit_is_kept() {
        assert_eq!(plan(500, RESERVED, 1_024, 4_096), LimitPlan { soft: 1_024, connections: 500 });
        assert_eq!(plan(500, RESERVED, u64::MAX, u64::MAX), LimitPlan { soft: u64::MAX, connections: 500 });
    }

    #[test]
    fn below_the_hard_limit_links_come_before_clients() {
        assert_eq!(plan(20_000, RESERVED, 1_024, 20_000), LimitPlan { soft: 20_000, connections: 20_000 - RESERVED });
        assert_eq!(plan(20_000, RESERVED, 10, 10), LimitPlan { soft: 10, connections: 1 });
    }
}
