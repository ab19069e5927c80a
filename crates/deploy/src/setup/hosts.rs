//! Reads the common name and the hosts on the command line of `plainsong init` and `plainsong host`.

use std::io;
use std::net::{IpAddr, ToSocketAddrs as _};

use plainsong_server::config::{is_dns_name, without_brackets, without_password};

/// A host on the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Host {
    /// The host's own DNS name.
    pub name: String,
    pub addresses: Vec<IpAddr>,
}

/// Returns the addresses that the system's resolver gives for a name now.
pub(super) fn look_up(name: &str) -> io::Result<Vec<IpAddr>> {
    Ok((name, 0).to_socket_addrs()?.map(|address| address.ip()).collect())
}

/// Parses a DNS name, which may be pasted from a browser's address bar. Returns it in lower case.
pub(super) fn parse_name(text: &str) -> Result<String, String> {
    let name = text.trim().trim_start_matches("https://").trim_start_matches("http://").trim_end_matches(['/', '.']);
    if !name.is_ascii() {
        return Err(format!("{name} is not ASCII: write the name as DNS stores it, in the form xn--…"));
    }
    if !is_dns_name(name) {
        return Err(format!("{:?} is not a DNS name, such as chat.example", without_password(text)));
    }
    Ok(name.to_ascii_lowercase())
}

/// Parses the hosts. Each is `ADDRESSES`, `NAME=ADDRESSES` or `NAME`, where commas separate the addresses of one host. A host without a name
/// gets one below `common_name`, and `look_up` finds the addresses of one that has only a name.
pub(super) fn parse_hosts(
    common_name: &str,
    arguments: &[String],
    look_up: impl Fn(&str) -> io::Result<Vec<IpAddr>>,
) -> Result<Vec<Host>, String> {
    let mut hosts: Vec<Host> = Vec::new();
    for (argument, id) in arguments.iter().zip(1..) {
        let argument = argument.trim_matches([',', ' ']);
        let first = argument.split(',').next().unwrap_or_default();
        let host = match argument.split_once('=') {
            Some((name, addresses)) => Host { name: parse_name(name)?, addresses: parse_addresses(addresses)? },
            None if without_brackets(first).parse::<IpAddr>().is_ok() => {
                Host { name: format!("host{id}.{common_name}"), addresses: parse_addresses(argument)? }
            }
            None => {
                let name = parse_name(argument).map_err(|why| format!("{why}, nor an IP address"))?;
                // Debian maps a host's own name to 127.0.1.1.
                let mut addresses: Vec<_> =
                    look_up(&name).unwrap_or_default().into_iter().filter(is_reachable).collect();
                addresses.sort_unstable();
                addresses.dedup();
                if addresses.is_empty() {
                    return Err(format!("{name} has no address that other hosts can reach: write {name}=ADDRESS"));
                }
                Host { name, addresses }
            }
        };
        if host.name == common_name && arguments.len() > 1 {
            return Err(format!("{common_name} leads to all hosts, so each host needs another name of its own"));
        }
        if hosts.iter().any(|other| other.name == host.name) {
            return Err(format!("{} is given twice", host.name));
        }
        let is_taken = |address: &&IpAddr| hosts.iter().any(|other| other.addresses.contains(address));
        if let Some(address) = host.addresses.iter().find(is_taken) {
            return Err(format!("two hosts have the address {address}: each replica needs a host of its own"));
        }
        hosts.push(host);
    }
    Ok(hosts)
}

/// Parses the addresses of one host.
pub(super) fn parse_addresses(list: &str) -> Result<Vec<IpAddr>, String> {
    let mut addresses: Vec<IpAddr> = Vec::new();
    for text in list.split(',').map(str::trim) {
        let address = without_brackets(text).parse().map_err(|_| format!("{text:?} is not an IP address"))?;
        if !is_reachable(&address) {
            return Err(format!(
                "other hosts cannot reach {address}; for a trial on one machine, run `plainsong cluster`"
            ));
        }
        if addresses.iter().any(|other| other.is_ipv4() == address.is_ipv4()) {
            return Err(format!(
                "{list} is one host: separate hosts with spaces, and an IPv4 and an IPv6 address with a comma"
            ));
        }
        addresses.push(address);
    }
    Ok(addresses)
}

fn is_reachable(address: &IpAddr) -> bool {
    !address.is_loopback() && !address.is_unspecified() && !address.is_multicast()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &str) -> Result<String, String> {
        let look_up = |name: &str| match name {
            "known.example" => Ok(vec![[127, 0, 1, 1].into(), [192, 0, 2, 9].into()]),
            _ => Err(io::ErrorKind::NotFound.into()),
        };
        let arguments: Vec<String> = arguments.split(' ').map(str::to_owned).collect();
        let hosts = parse_hosts("chat.example", &arguments, look_up)?;
        Ok(hosts.iter().map(|host| format!("{} {:?}; ", host.name, host.addresses)).collect())
    }

    #[test]
    fn hosts_are_addresses_or_names_or_both() {
        assert_eq!(
            parse("192.0.2.1, B.Example.=192.0.2.2,[2001:db8::2] known.example").as_deref(),
            Ok("host1.chat.example [192.0.2.1]; b.example [192.0.2.2, 2001:db8::2]; known.example [192.0.2.9]; ")
        );
        assert_eq!(parse("chat.example=192.0.2.1").as_deref(), Ok("chat.example [192.0.2.1]; "), "a single host");
        assert_eq!(parse_name("https://Chat.Example/").as_deref(), Ok("chat.example"));
    }

    #[test]
    fn each_invalid_host_is_reported() {
        for (arguments, why) in [
            ("192.0.2.1,192.0.2.2,192.0.2.3", "separate hosts with spaces"),
            ("192.0.2.1 192.0.2.1", "two hosts have the address 192.0.2.1"),
            ("192.0.2.256", "nor an IP address"),
            ("192.0.2.1:5001", "nor an IP address"),
            ("a.example=", "\"\" is not an IP address"),
            ("127.0.0.1", "other hosts cannot reach 127.0.0.1"),
            ("new.example", "write new.example=ADDRESS"),
            ("bücher.example=192.0.2.1", "xn--"),
            ("a.example=192.0.2.1 a.example=192.0.2.2", "a.example is given twice"),
            ("chat.example=192.0.2.1 192.0.2.2", "needs another name of its own"),
        ] {
            let error = parse(arguments).expect_err(arguments);
            assert!(error.contains(why), "{arguments}: {error}");
        }
    }
}
