//! Changes the addresses that firewall.nft admits, and keeps what the operator has added to it. Pure.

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
}
