//! Checks and changes the addresses that firewall.nft admits, and keeps what the operator has added to it. Pure.

use std::net::IpAddr;

/// Splits a rule such as `ip saddr { a, b } accept` into its family, its entries, and the comment after it.
fn parse_rule(line: &str) -> Option<(&str, Vec<&str>, &str)> {
    let (family, rest) = line.trim_start().split_once(" saddr {")?;
    let (list, comment) = rest.split_once("} accept")?;
    let entries = list.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    ["ip", "ip6"].contains(&family).then(|| (family, entries.collect(), comment))
}

fn format_rule(family: &str, entries: &[&str], comment: &str) -> String {
    // nftables refuses an empty set.
    if entries.is_empty() {
        String::new()
    } else {
        format!("    {family} saddr {{ {} }} accept{comment}\n", entries.join(", "))
    }
}

/// Returns whether the rules mention `address` outside of comments.
pub(super) fn mentions(rules: &str, address: IpAddr) -> bool {
    let code = rules.lines().filter_map(|line| line.split('#').next());
    code.flat_map(|line| line.split([' ', '\t', ',', '{', '}'])).any(|word| word.parse() == Ok(address))
}

/// Returns whether the rules certainly keep out a host with these addresses. With networks or rules of other forms, that is unknown.
pub(super) fn shuts_out(rules: &str, addresses: &[IpAddr]) -> bool {
    let code = || rules.lines().filter_map(|line| line.split('#').next());
    let is_plain = |line| {
        parse_rule(line).is_some_and(|(_, entries, _)| entries.iter().all(|entry| entry.parse::<IpAddr>().is_ok()))
    };
    code().any(|line| line.contains(" drop"))
        && code().filter(|line| line.contains("accept")).all(is_plain)
        && !addresses.is_empty()
        && !addresses.iter().any(|address| address.is_loopback() || mentions(rules, *address))
}

/// Returns whether the rules close only lists of single ports, and `port` is in none of them.
pub(super) fn leaves_open(rules: &str, port: u16) -> bool {
    let parse_ports = |line: &str| -> Option<Vec<u16>> {
        let (list, _) = line.trim_start().strip_prefix("tcp dport {")?.split_once('}')?;
        list.split(',').map(|port| port.trim().parse().ok()).collect()
    };
    let closed: Option<Vec<_>> = rules.lines().filter(|line| line.contains(" drop")).map(parse_ports).collect();
    closed.is_some_and(|lists| !lists.is_empty() && !lists.concat().contains(&port))
}

/// Returns rules that admit `added` and no longer `removed`. Fails if they are not in the form that `plainsong init` writes.
pub(super) fn change(rules: &str, removed: &[IpAddr], added: &[IpAddr]) -> Result<String, String> {
    let by_hand = |what: String| format!("firewall.nft has rules of your own: {what} by hand, and repeat the command");
    let mut lines: Vec<String> = rules.lines().map(|line| format!("{line}\n")).collect();
    for address in added.iter().filter(|address| !mentions(rules, **address)) {
        // A rule of its own cannot conflict with a network in an existing set.
        let rule = format_rule(if address.is_ipv4() { "ip" } else { "ip6" }, &[&address.to_string()], "");
        let closing =
            lines.iter().position(|line| line.trim_start().starts_with("tcp dport") && line.contains(" drop"));
        lines.insert(closing.ok_or_else(|| by_hand(format!("admit {address}")))?, rule);
    }
    for address in removed.iter().filter(|address| !added.contains(address)) {
        for line in lines.iter_mut().filter(|line| mentions(line, *address)) {
            let (family, mut entries, comment) =
                parse_rule(line.trim_end()).ok_or_else(|| by_hand(format!("remove {address}")))?;
            entries.retain(|entry| entry.parse() != Ok(*address));
            *line = format_rule(family, &entries, comment);
        }
    }
    Ok(lines.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(list: &str) -> Vec<IpAddr> {
        list.split_whitespace().map(|address| address.parse().expect("an address")).collect()
    }

    #[test]
    fn an_address_is_replaced_once_and_those_of_the_operator_stay() {
        let closing = "    tcp dport { 5001, 7001 } iif != lo drop\n";
        let before = format!(
            "ip saddr {{ 192.0.2.1, 192.0.2.11, 10.0.0.0/8 }} accept # office\nip6 saddr {{ 2001:DB8::1 }} accept\n{closing}"
        );
        let after = format!(
            "    ip saddr {{ 192.0.2.11, 10.0.0.0/8 }} accept # office\n    ip saddr {{ 192.0.2.4 }} accept\n{closing}"
        );
        let [old, new] = ["192.0.2.1 2001:db8::1", "192.0.2.4"].map(addresses);
        assert_eq!(change(&before, &old, &new).as_ref(), Ok(&after));
        assert_eq!(change(&after, &old, &new).as_ref(), Ok(&after));
        assert_eq!(change(&after, &new, &new).as_ref(), Ok(&after));
    }

    #[test]
    fn rules_in_another_form_are_left_to_the_operator() {
        let rules = "define hosts = { 192.0.2.1 }\n";
        let [old, new] = ["192.0.2.1", "192.0.2.4"].map(addresses);
        assert!(change(rules, &[], &new).expect_err("no place").contains("admit 192.0.2.4 by hand"));
        assert!(change(rules, &old, &[]).expect_err("unknown form").contains("remove 192.0.2.1 by hand"));
        assert_eq!(change(rules, &new, &old).as_deref(), Ok(rules));
    }

    #[test]
    fn a_missing_host_or_port_is_found_only_in_plain_rules() {
        let rules = "ip saddr { 192.0.2.1 } accept\n  tcp dport { 5001, 7001 } iif != lo drop\n";
        let hosts = ["192.0.2.2", "192.0.2.1 2001:db8::1", "127.0.1.1", ""].map(addresses);
        assert_eq!(hosts.each_ref().map(|host| shuts_out(rules, host)), [true, false, false, false]);
        assert_eq!([7001, 7002].map(|port| leaves_open(rules, port)), [false, true]);
        for own in ["iifname wg0 accept", "ip saddr { 192.0.2.0/24 } accept"] {
            assert!(!shuts_out(&format!("{own}\n{rules}"), &hosts[0]));
        }
        assert!(!leaves_open(&format!("{rules}tcp dport 7000-7009 drop"), 7002));
    }
}
