//! The number of files and sockets that this process may open, and the number of clients that fit.
//!
//! Systems start programs with a soft limit of 1,024, which the program itself may raise up to the hard limit. Clients
//! must never use the descriptors that the replica needs for itself: without them it cannot accept a link from another
//! replica, and many clients could cut it off from the cluster. Most of that reserve is only needed in a flood. So under a limit that is too
//! low for it, a replica serves a few clients all the same, and warns.

use plainsong_replica::replica::cluster::handshakes::HANDSHAKES_MAX;
use plainsong_replica::replica::paging::COMMANDS_MAX;
use plainsong_replica::replica::paging::channels::PHONE_CONNECTIONS_MAX;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::actors::clients::client_listener::REFUSED_CONNECTIONS_MAX;
use crate::actors::links::peer_listener::ADMINS_MAX;
use crate::actors::push::PAGE_PUSHES_MAX;
use crate::config::Config;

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
/// The number of clients that are served even if the reserve does not fit.
const CLIENTS_MIN: u64 = 64;
/// The lowest hard limit at which those clients and a calm replica fit.
const LIMIT_MIN: u64 = 192;

/// The limit to request, and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LimitPlan {
    /// The soft limit to be set.
    soft: u64,
    /// The number of clients that fit.
    connections: u64,
}

/// Returns a warning if the hard limit on open files leaves no room for the reserve. Fails if it is too low for a replica.
pub fn check_limit(config: &Config) -> Result<Option<String>, String> {
    judge_limit(getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX), reserve(config))
}

fn judge_limit(hard: u64, reserved: u64) -> Result<Option<String>, String> {
    let advice =
        format!("`ulimit -Hn` is {hard}; raise it to {} or more", (reserved + CLIENTS_MIN).next_power_of_two());
    if hard < LIMIT_MIN {
        return Err(format!("a replica cannot run with so few open files: {advice}"));
    }
    Ok((hard < reserved + CLIENTS_MIN).then(|| {
        format!("a replica serves at most {CLIENTS_MIN} clients, and a flood of connections can stop it: {advice}")
    }))
}

/// Raises the soft limit on open files as far as necessary and possible. Returns how many of the wanted client `connections` fit.
pub fn make_room(connections: u32, config: &Config) -> u32 {
    let limit = getrlimit(Resource::Nofile);
    // `None` is "no limit".
    let soft = limit.current.unwrap_or(u64::MAX);
    let hard = limit.maximum.unwrap_or(u64::MAX);
    let plan_within = |hard: u64| {
        let reserved = reserve(config);
        plan(connections, reserved + (HANGING_PUSHES + PAGING).min(hard.saturating_sub(reserved) / 4), soft, hard)
    };
    let mut plan = plan_within(hard);
    if plan.soft > soft
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(plan.soft), maximum: limit.maximum })
    {
        plan = plan_within(soft);
        log::warn!("at most {} clients are served, because `ulimit -n` stays at {soft}: {error}", plan.connections);
    } else if plan.connections < u64::from(connections) && plan.connections > CLIENTS_MIN {
        log::warn!(
            "at most {} of the {connections} clients of `limits.connections` are served: `ulimit -Hn` is {hard}; raise it",
            plan.connections
        );
    }
    u32::try_from(plan.connections).expect("no more than wanted")
}

/// Returns the descriptors for files and links, and for the connections that are neither clients nor links: handshakes, admin requests,
/// and the refused connections of each client port. One more of each kind is accepted before it is counted.
fn reserve(config: &Config) -> u64 {
    let has_irc = config.replicas.iter().any(|replica| replica.irc_port.is_some());
    let has_http = config.replicas.iter().any(|replica| replica.http_port.is_some());
    // `port`, `tls_port` and `web_port` always count.
    let client_ports = 3 + usize::from(has_irc) + usize::from(has_http);
    let transient = HANDSHAKES_MAX + ADMINS_MAX + client_ports * REFUSED_CONNECTIONS_MAX + 2;
    FILES + PER_REPLICA * config.replicas.len() as u64 + transient as u64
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
    LimitPlan { soft, connections: soft.saturating_sub(reserved).max(CLIENTS_MIN).min(u64::from(connections)) }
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
    fn below_the_hard_limit_links_come_before_all_but_a_few_clients() {
        assert_eq!(plan(20_000, RESERVED, 1_024, 20_000), LimitPlan { soft: 20_000, connections: 20_000 - RESERVED });
        assert_eq!(plan(20_000, RESERVED, 256, 256), LimitPlan { soft: 256, connections: CLIENTS_MIN });
        assert_eq!(plan(5, RESERVED, 256, 256), LimitPlan { soft: 256, connections: 5 });
    }

    #[test]
    fn a_low_limit_is_warned_of_and_a_lower_one_is_refused() {
        assert_eq!(judge_limit(RESERVED + CLIENTS_MIN, RESERVED), Ok(None));
        let warning = judge_limit(LIMIT_MIN, RESERVED).expect("it runs").expect("it warns");
        assert!(warning.ends_with("`ulimit -Hn` is 192; raise it to 512 or more"), "{warning}");
        assert!(judge_limit(LIMIT_MIN - 1, RESERVED).is_err());
    }

    #[test]
    fn descriptors_are_reserved_for_the_refused_connections_of_the_irc_port() {
        let reserved = |ports: &str| {
            let text = format!("replicas: [{{id: 1, host: localhost, port: 1, internal_port: 2, {ports}}}]");
            reserve(&Config::parse(text.as_bytes()).expect("the config is valid"))
        };
        assert_eq!(reserved("web_port: 3, irc_port: 4"), reserved("web_port: 3") + REFUSED_CONNECTIONS_MAX as u64);
    }
}
