//! Decides how the list of replicas changes when hosts are added or replaced. Pure.
//!
//! The config has only names, so DNS says which replica has an address. A change that is already in the config changes nothing.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use chat::comma_separated;
use hyper::Uri;
use plainsong_server::config::{Config, ReplicaConfig, Replication};

use super::hosts::{Host, parse_addresses, parse_hosts};

type LookUp<'a> = &'a dyn Fn(&str) -> io::Result<Vec<IpAddr>>;

/// The result of adding or replacing hosts.
#[derive(Debug)]
pub(super) struct HostChange {
    pub replicas: Vec<ReplicaConfig>,
    pub added: Vec<Host>,
    pub removed: Vec<IpAddr>,
}

/// Returns the DNS name that leads to all hosts.
pub(super) fn common_name(config: &Config) -> Option<String> {
    // Behind a proxy, all replicas have its URL.
    let first = config.replicas.first().and_then(|replica| replica.web_url.clone());
    let of_proxy = first.filter(|url| !config.has_tls() && config.web.origins.contains(url));
    let of_origin =
        config.common_web_url().or(of_proxy).and_then(|url| Some(url.parse::<Uri>().ok()?.host()?.to_owned()));
    of_origin.or_else(|| config.acme.as_ref()?.names.first().cloned())
}

/// Adds a replica for each of the hosts in `arguments`, with the next id and the ports of the last replica.
pub(super) fn add(config: &Config, arguments: &[String], look_up: LookUp<'_>) -> Result<HostChange, String> {
    if config.replication == Replication::PrimaryBackup {
        return Err("the members of a primary-backup cluster are fixed".to_owned());
    }
    let common = common_name(config).unwrap_or_default();
    let mut replicas = config.replicas.clone();
    let mut added = parse_hosts(&common, arguments, look_up)?;
    for (host, argument) in added.iter_mut().zip(arguments) {
        let last = replicas.last().expect("a config has a replica");
        let id = last.id + 1;
        let owner = find_owner(config, &host.addresses, look_up);
        if parse_addresses(argument.trim_matches([',', ' '])).is_ok() {
            host.name = match owner {
                Some(owner) => owner.host.clone(),
                None if last.host.parse::<IpAddr>().is_ok() => host.addresses[0].to_string(),
                None if common.is_empty() => return Err(format!("give the host a name, as in HOSTNAME={argument}")),
                None => format!("host{id}.{common}"),
            };
        }
        let is_named = |replica: &ReplicaConfig| replica.host.eq_ignore_ascii_case(&host.name);
        match owner {
            Some(owner) if is_named(owner) => {}
            Some(owner) => {
                return Err(format!(
                    "{argument} has the address of {}: each replica needs a host of its own",
                    owner.host
                ));
            }
            None if replicas.iter().any(is_named) => {
                return Err(format!(
                    "{} is in the config, but does not lead there: correct its DNS record, or use `plainsong host replace`",
                    host.name
                ));
            }
            None => replicas.push(ReplicaConfig { id, ..moved(last, host) }),
        }
    }
    if replicas.iter().any(|replica| replica.host.eq_ignore_ascii_case(&common)) {
        let next = "give each host a name of its own first, with `plainsong init --force` and `plainsong apply`";
        return Err(format!("{common} must lead to all hosts, so it cannot be the name of one: {next}"));
    }
    Ok(HostChange { replicas, added, removed: Vec::new() })
}

/// Gives the id and the name of the replica at the addresses `old` to the host at `new`.
pub(super) fn replace(
    config: &Config,
    old: &[IpAddr],
    new: &[IpAddr],
    look_up: LookUp<'_>,
) -> Result<HostChange, String> {
    let lost = match [old, new].map(|addresses| find_owner(config, addresses, look_up)) {
        [Some(one), Some(other)] if one.id != other.id => {
            return Err(format!("the old address is that of {}, but the new one is that of {}", one.host, other.host));
        }
        [Some(lost), _] | [_, Some(lost)] => lost,
        [None, None] => {
            let new = comma_separated(new);
            return Err(format!("no host's name leads to these addresses: point the lost host's DNS record to {new}"));
        }
    };
    if lost.host.parse().is_ok_and(|address: IpAddr| !new.contains(&address)) {
        let next =
            format!("run `plainsong remove -i {}`, delete it from the config, and use `plainsong host add`", lost.id);
        return Err(format!("the config names that replica by its address: {next}"));
    }
    let host = Host { name: lost.host.clone(), addresses: new.to_vec() };
    let replicas =
        config.replicas.iter().map(|replica| if replica == lost { moved(lost, &host) } else { replica.clone() });
    Ok(HostChange { replicas: replicas.collect(), added: vec![host], removed: old.to_vec() })
}

pub(super) fn find_owner<'a>(
    config: &'a Config,
    addresses: &[IpAddr],
    look_up: LookUp<'_>,
) -> Option<&'a ReplicaConfig> {
    let leads_there = |name| look_up(name).unwrap_or_default().iter().any(|found| addresses.contains(found));
    config.replicas.iter().find(|replica| leads_there(&replica.host))
}

/// Returns the settings of `replica` for another host.
pub(super) fn moved(replica: &ReplicaConfig, host: &Host) -> ReplicaConfig {
    let has_ipv6 = host.addresses.iter().any(IpAddr::is_ipv6);
    let everywhere = if has_ipv6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
    ReplicaConfig {
        host: host.name.clone(),
        bind: replica.bind.map(|bind| if host.addresses.contains(&bind) { bind } else { everywhere }),
        web_url: replica
            .web_url
            .as_ref()
            .map(|url| url.replacen(&format!("//{}", replica.host), &format!("//{}", host.name), 1)),
        ..replica.clone()
    }
}

/// Returns what is wrong with the DNS records of a new host, whose name leads to `found`.
pub(super) fn dns_obstacle(host: &Host, found: &[IpAddr]) -> Option<String> {
    // Debian maps a host's own name to 127.0.1.1.
    let is_right = |address: &IpAddr| host.addresses.contains(address) || address.is_loopback();
    let now =
        if found.is_empty() { "has no address".to_owned() } else { format!("leads to {}", comma_separated(found)) };
    (found.is_empty() || !found.iter().all(is_right))
        .then(|| format!("{} {now}, and must lead to {}", host.name, comma_separated(&host.addresses)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let replica = |id| {
            format!(
                "- {{id: {id}, host: host{id}.chat.example, bind: 0.0.0.0, port: 1, internal_port: 2, http_port: 80, web_port: 443, \
             web_url: 'https://host{id}.chat.example'}}\n"
            )
        };
        let head = "secret_file: s\nacme: {accept_terms: true, names: [chat.example]}\nreplicas:\n";
        Config::parse(format!("{head}{}{}", replica(1), replica(3)).as_bytes()).expect("it is valid")
    }

    fn at(last: u8) -> Vec<IpAddr> {
        vec![[192, 0, 2, last].into()]
    }

    /// `hostN` is at 192.0.2.N.
    fn look_up(name: &str) -> io::Result<Vec<IpAddr>> {
        name[4..5].parse().map(at).map_err(io::Error::other)
    }

    #[test]
    fn added_hosts_get_the_next_ids_and_are_added_once() {
        let arguments = ["192.0.2.4,2001:db8::4", "site5.example"].map(str::to_owned);
        let replicas = add(&config(), &arguments, &look_up).expect("added").replicas;
        let [_, _, four, five] = &replicas[..] else { panic!("{replicas:?}") };
        assert_eq!((four.id, &*four.host, four.bind), (4, "host4.chat.example", Some(Ipv6Addr::UNSPECIFIED.into())));
        assert_eq!((five.id, five.web_url.as_deref(), five.port), (5, Some("https://site5.example"), 1));
        let grown = Config { replicas, ..config() };
        assert_eq!(add(&grown, &arguments, &look_up).expect("repeated").replicas, grown.replicas);
    }

    #[test]
    fn a_name_or_address_that_is_taken_is_refused() {
        for (argument, why) in [
            ("other.example=192.0.2.3", "has the address of host3.chat.example"),
            ("host3.chat.example=192.0.2.9", "plainsong host replace"),
            ("chat.example=192.0.2.9", "must lead to all hosts"),
        ] {
            assert!(add(&config(), &[argument.to_owned()], &look_up).expect_err(argument).contains(why), "{argument}");
        }
    }

    #[test]
    fn a_lost_host_is_found_before_and_after_its_dns_record_changes() {
        for (old, new) in [(3, 9), (9, 3), (3, 3)] {
            let change = replace(&config(), &at(old), &at(new), &look_up).expect("found");
            assert_eq!((&*change.added[0].name, change.replicas), ("host3.chat.example", config().replicas));
            assert_eq!(dns_obstacle(&change.added[0], &at(3)).is_none(), new == 3);
        }
        for (old, new, why) in [(1, 3, "the old address is that of host1"), (8, 9, "DNS record to 192.0.2.9")] {
            assert!(replace(&config(), &at(old), &at(new), &look_up).expect_err(why).contains(why));
        }
    }
}
