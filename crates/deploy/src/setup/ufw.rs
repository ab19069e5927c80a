//! Looks for ports that ufw closes on this machine. A packet must pass both firewall.nft and ufw.

use std::process::{Command, Stdio};

use plainsong_server::config::ReplicaConfig;

/// Returns a warning if ufw is active, and has no rule for some of the replica's ports. It is no error, because a rule for an interface or
/// an application may admit them. With `has_rules`, firewall.nft keeps strangers from the private ports.
pub(super) fn warning(replica: &ReplicaConfig, has_rules: bool) -> Option<String> {
    let status = Command::new("/usr/sbin/ufw")
        .args(["status", "verbose"])
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .output()
        .ok()?;
    let ports = closed(&String::from_utf8_lossy(&status.stdout), replica.ports().map(|(_, port)| port));
    let list = ports.iter().map(u16::to_string).collect::<Vec<_>>().join(",");
    let next = if has_rules {
        format!("run `ufw allow {list}/tcp` there; firewall.nft still keeps strangers from the private ports")
    } else {
        "allow them there, but `port` and `internal_port` only from the hosts".to_owned()
    };
    (!ports.is_empty()).then(|| format!("ufw on {} has no rule for the ports {list}: {next}", replica.host))
}

/// Returns those of `ports` that the output of `ufw status verbose` shows to be closed.
fn closed(status: &str, ports: impl Iterator<Item = u16>) -> Vec<u16> {
    if !status.contains("Status: active") || status.contains("allow (incoming)") {
        return Vec::new();
    }
    let allowed = status.lines().filter_map(|line| line.split_once("ALLOW IN")).filter(|(to, _)| !to.contains("/udp"));
    let ranges = Vec::from_iter(allowed.flat_map(|(to, _)| to.split([' ', ',', '/'])).filter_map(|word| {
        let (first, last) = word.split_once(':').unwrap_or((word, word));
        Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
    }));
    let mut closed = Vec::from_iter(ports.filter(|port| !ranges.iter().any(|range| range.contains(port))));
    closed.sort_unstable();
    closed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_ports_without_a_rule_of_an_active_ufw_are_closed() {
        let status = "Status: active\nDefault: deny (incoming), allow (outgoing)\n\nTo    Action      From\n\
                      80,443/tcp (Nginx Full)    ALLOW IN    Anywhere\n5000:5009/tcp    ALLOW IN    192.0.2.1\n\
                      6001/udp    ALLOW IN    Anywhere\n7001/tcp    DENY IN    Anywhere\n";
        let ports = || [7001, 80, 443, 5001, 6001].into_iter();
        assert_eq!(closed(status, ports()), [6001, 7001]);
        assert!(closed("Status: inactive\n", ports()).is_empty());
    }
}
