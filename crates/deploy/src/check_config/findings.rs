//! Turns what `plainsong check-config --online` has observed into findings for the operator. Pure.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use chat::comma_separated;
use plainsong_command::report::Report;

/// The longest round trip between replicas for which the default timeouts are made.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(400);
/// The difference between two clocks from which messages get the time of the other replicas.
const CLOCK_SECONDS_MAX: f64 = 2.0;

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Level {
    Good,
    Warning,
    /// A problem that a cluster has in its first seconds, such as a missing certificate. The check waits for it to pass.
    Pending,
    Problem,
}

/// One line of the result of an online check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Finding(pub Level, pub String);

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let level = match self.0 {
            Level::Good => "ok",
            Level::Warning => "warning",
            Level::Pending | Level::Problem => "problem",
        };
        write!(f, "{level}: {}", self.1)
    }
}

/// The result of connecting to one port at one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PortState {
    /// The connection was accepted after this time, which is one round trip.
    Open(Duration),
    Refused,
    /// Nothing answered, or a router reported that it cannot reach the host.
    Silent,
}

/// One port of a replica, as seen from this machine.
#[derive(Clone, Copy, Debug)]
pub(super) struct Port {
    /// The port's key in the config.
    pub key: &'static str,
    pub number: u16,
    pub state: PortState,
}

/// Judges the ports of the replica `who` at one of its addresses.
pub(super) fn ports(who: &str, address: IpAddr, ports: &[Port]) -> Vec<Finding> {
    let round_trips =
        ports.iter().filter_map(|port| if let PortState::Open(time) = port.state { Some(time) } else { None });
    let Some(round_trip) = round_trips.min() else {
        let why = if ports.iter().any(|port| port.state == PortState::Refused) {
            "refuses all connections: the replica is not running, or the name leads to another machine"
        } else {
            "does not answer at any port: the host is down, a firewall drops everything, or the name leads elsewhere"
        };
        return vec![Finding(Level::Problem, format!("{who}: {address} {why}"))];
    };
    let mut findings = Vec::new();
    for Port { key, number, state } in ports {
        let why = match state {
            PortState::Open(_) => continue,
            PortState::Refused => {
                "is refused: restart the replica with this config, or correct a firewall that rejects it"
            }
            PortState::Silent if ["port", "internal_port"].contains(key) => {
                "is blocked: if this machine is one of the hosts, let its address pass in firewall.nft, ufw and the provider's firewall; \
                 otherwise give a --via that works"
            }
            PortState::Silent => "is blocked: open it to everyone in the firewalls of that host and of its provider",
        };
        findings.push(Finding(Level::Problem, format!("{who}: `{key}` {number} at {address} {why}")));
    }
    let millis = round_trip.as_millis();
    if round_trip > ROUND_TRIP_MAX {
        let advice = "list it in `avoid_as_leader`, or choose a nearer site";
        findings.push(Finding(Level::Warning, format!("{who}: a round trip to {address} takes {millis} ms: {advice}")));
    } else if findings.is_empty() {
        let numbers = comma_separated(ports.iter().map(|port| port.number));
        findings.push(Finding(
            Level::Good,
            format!("{who}: ports {numbers} are open at {address}; round trip {millis} ms"),
        ));
    }
    findings
}

/// Judges the clock of the replica `who`, which is `ahead` seconds ahead of this machine's, give or take `error` seconds.
pub(super) fn clock(who: &str, ahead: f64, error: f64) -> Finding {
    if ahead.abs() - error < CLOCK_SECONDS_MAX {
        return Finding(Level::Good, format!("{who}: its clock agrees with this machine's"));
    }
    let direction = if ahead > 0.0 { "ahead of" } else { "behind" };
    let advice = "turn on time synchronisation on both, with `timedatectl set-ntp true`";
    Finding(Level::Problem, format!("{who}: its clock is {:.0} s {direction} this machine's: {advice}", ahead.abs()))
}

/// Judges the links and the membership of the replicas that have answered. `has_secret` says that their secrets were checked.
pub(super) fn cluster(reports: &[Report], has_secret: bool) -> Vec<Finding> {
    let advice = |peer| {
        if reports.iter().all(|report| report.answered_by != peer) {
            "this machine has no answer from it either"
        } else if has_secret {
            "both run, so check `internal_port` in the firewalls between their hosts, and any problem above"
        } else {
            "both run, so check `internal_port` in the firewalls between their hosts, and that both have the same secret"
        }
    };
    let best = reports.iter().filter(|report| report.leader.is_some()).max_by_key(|report| report.rank());
    let mut found = Vec::new();
    for report in reports {
        found.extend(report.details("link").filter_map(|(id, detail)| link(id, detail, advice)));
        let id = report.answered_by;
        let why = if best.is_some_and(|best| !best.is_voter(id)) {
            "runs, but does not vote: unless it is still catching up, it must join the cluster, as docs/hosting/replicas.md shows"
        } else if report.leader.is_none() {
            "has no leader: a majority of the hosts must reach each other, and in a new cluster all of them"
        } else {
            continue;
        };
        found.push(Finding(Level::Pending, format!("replica {id} {why}")));
    }
    found
}

/// Judges the link from replica `id` to a peer, from the value of a `link` detail. `advice` is for a peer that it cannot reach.
fn link(id: u64, detail: &str, advice: impl Fn(u64) -> &'static str) -> Option<Finding> {
    let (peer, state) = detail.split_once(' ')?;
    let peer: u64 = peer.parse().ok()?;
    if state == "down" {
        let advice = advice(peer);
        return Some(Finding(Level::Pending, format!("replica {id} cannot reach replica {peer}: {advice}")));
    }
    // Both ends report each link.
    if peer < id {
        return None;
    }
    Some(match state.parse().map(Duration::from_millis) {
        Ok(time) if time > ROUND_TRIP_MAX => Finding(
            Level::Warning,
            format!("a round trip between replicas {id} and {peer} takes {state} ms: choose nearer sites"),
        ),
        Ok(_) => Finding(Level::Good, format!("replicas {id} and {peer} are linked; round trip {state} ms")),
        Err(_) => Finding(Level::Good, format!("replicas {id} and {peer} are linked")),
    })
}

/// Judges a name under which browsers reach the cluster. It resolves to `found`, and should lead to each of `hosts`, which are names with
/// their addresses. `severity` is the level of a name that leads elsewhere.
pub(super) fn shared_name(
    name: &str,
    found: &BTreeSet<IpAddr>,
    hosts: &[(&str, &BTreeSet<IpAddr>)],
    severity: Level,
) -> Finding {
    if found.is_empty() {
        return Finding(
            severity,
            format!("{name} has no address: create a DNS record for it with the address of each host"),
        );
    }
    // On Debian, a host's own name is 127.0.1.1. Its public address, one of each family, is then unknown here.
    let (hidden, known): (Vec<_>, Vec<_>) =
        hosts.iter().partition(|(_, addresses)| addresses.iter().all(IpAddr::is_loopback));
    let is_foreign = |address: &&IpAddr| !hosts.iter().any(|(_, addresses)| addresses.contains(address));
    let foreign: Vec<_> = found.iter().filter(is_foreign).collect();
    let has_too_many = |is_ipv4| foreign.iter().filter(|address| address.is_ipv4() == is_ipv4).count() > hidden.len();
    if has_too_many(true) || has_too_many(false) {
        let advice = "browsers and certificate authorities may go there, so correct its DNS records";
        return Finding(severity, format!("{name} leads to {}, which no host has: {advice}", comma_separated(foreign)));
    }
    let is_left_out = |(_, addresses): &&&(&str, &BTreeSet<IpAddr>)| addresses.is_disjoint(found);
    let left_out = comma_separated(known.iter().filter(is_left_out).map(|(host, _)| host));
    if !left_out.is_empty() {
        let advice = "add a DNS record, so that browsers can go there while the others are down";
        return Finding(Level::Warning, format!("{name} does not lead to {left_out}: {advice}"));
    }
    Finding(Level::Good, format!("{name} leads to {}", comma_separated(found)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(list: &str) -> BTreeSet<IpAddr> {
        list.split_whitespace().map(|address| address.parse().expect("an address")).collect()
    }

    #[test]
    fn a_blocked_port_a_stopped_replica_and_a_dead_host_are_distinguished() {
        let judge = |web, internal| {
            let seen = [
                Port { key: "web_port", number: 443, state: web },
                Port { key: "internal_port", number: 7001, state: internal },
            ];
            comma_separated(ports("b", [192, 0, 2, 2].into(), &seen))
        };
        let open = |millis| PortState::Open(Duration::from_millis(millis));
        for (found, expected) in [
            (judge(open(30), open(20)), "ok: b: ports 443, 7001 are open at 192.0.2.2; round trip 20 ms"),
            (judge(open(20), PortState::Silent), "problem: b: `internal_port` 7001 at 192.0.2.2 is blocked"),
            (judge(PortState::Refused, open(20)), "problem: b: `web_port` 443 at 192.0.2.2 is refused"),
            (judge(PortState::Refused, PortState::Silent), "problem: b: 192.0.2.2 refuses all connections"),
            (judge(PortState::Silent, PortState::Silent), "problem: b: 192.0.2.2 does not answer at any port"),
            (judge(open(600), open(500)), "warning: b: a round trip to 192.0.2.2 takes 500 ms"),
        ] {
            assert!(found.starts_with(expected), "{found}");
        }
    }

    #[test]
    fn a_shared_name_must_lead_to_the_hosts_and_nowhere_else() {
        let judge = |own: &str, found: &str| {
            let [one, two] = [addresses(own), addresses("192.0.2.2")];
            shared_name("chat", &addresses(found), &[("one", &one), ("two", &two)], Level::Problem).to_string()
        };
        for (own, found, expected) in [
            ("192.0.2.1", "192.0.2.1 192.0.2.2", "ok: chat leads to 192.0.2.1, 192.0.2.2"),
            ("192.0.2.1", "192.0.2.1 192.0.2.2 2001:db8::9", "problem: chat leads to 2001:db8::9, which no host has"),
            ("192.0.2.1", "192.0.2.1", "warning: chat does not lead to two"),
            ("192.0.2.1", "", "problem: chat has no address"),
            ("127.0.1.1", "192.0.2.1 192.0.2.2", "ok"),
            ("127.0.1.1", "192.0.2.1 192.0.2.2 192.0.2.9", "problem"),
        ] {
            assert!(judge(own, found).starts_with(expected), "{}", judge(own, found));
        }
    }

    #[test]
    fn a_clock_is_off_only_beyond_the_error_of_the_measurement() {
        assert_eq!(clock("b", 2.4, 0.6).0, Level::Good);
        assert!(clock("b", -90.2, 0.6).to_string().starts_with("problem: b: its clock is 90 s behind this machine's"));
    }

    #[test]
    fn a_dark_host_is_not_blamed_on_the_secret_and_a_replica_that_does_not_vote_is_a_problem() {
        let report = |lines: &[&str]| {
            Report::parse("00ff", &Vec::from_iter(lines.iter().map(ToString::to_string))).expect("well-formed")
        };
        let reports = [
            report(&["replica|1|leader|h:1|up|9|0", "detail|1|link|3 down", "ok|status|1|1|7|0"]),
            report(&["ok|status|2|1|7|0"]),
        ];
        let found: Vec<_> = cluster(&reports, true).iter().map(Finding::to_string).collect();
        assert_eq!(found[0], "problem: replica 1 cannot reach replica 3: this machine has no answer from it either");
        assert!(found.len() == 2 && found[1].starts_with("problem: replica 2 runs, but does not vote"), "{found:?}");
    }

    #[test]
    fn a_link_is_reported_once_while_it_is_up_and_by_each_end_while_it_is_down() {
        let level = |id, detail| link(id, detail, |_| "").map(|finding| finding.0);
        assert_eq!(
            [level(1, "2 35"), level(2, "1 35"), level(1, "2 up")],
            [Some(Level::Good), None, Some(Level::Good)]
        );
        assert_eq!([level(2, "1 down"), level(1, "3 900")], [Some(Level::Pending), Some(Level::Warning)]);
    }
}
