//! Runs the commands of docs/hosting and docs/reference/other-setups.md as they are printed there.

use crate::hosts::Hosts;

const INSTALL: &str = include_str!("../../docs/hosting/install.md");
const PROXY: &str = include_str!("../../docs/hosting/proxy.md");
const PAGES: [&str; 13] = [
    INSTALL,
    include_str!("../../docs/hosting/accounts.md"),
    include_str!("../../docs/hosting/backups.md"),
    include_str!("../../docs/hosting/certificates.md"),
    include_str!("../../docs/hosting/outage.md"),
    include_str!("../../docs/hosting/paging.md"),
    PROXY,
    include_str!("../../docs/hosting/replicas.md"),
    include_str!("../../docs/hosting/running.md"),
    include_str!("../../docs/hosting/securing.md"),
    include_str!("../../docs/hosting/troubleshooting.md"),
    include_str!("../../docs/hosting/upgrades.md"),
    include_str!("../../docs/reference/other-setups.md"),
];

/// Returns the scripts below a heading or a bold beginning of a paragraph, each with the place that its first line names.
pub fn scripts(below: &str) -> Vec<(&'static str, &'static str)> {
    let found = PAGES.iter().find_map(|page| page.split_once(below));
    let (_, text) = found.unwrap_or_else(|| panic!("no page has {below}"));
    let end = ["\n## ", "\n### ", "\n**"].iter().filter_map(|next| text.find(next)).min().unwrap_or(text.len());
    let blocks = text[..end].split("```sh\n# on ").skip(1);
    blocks.map(|block| block.split_once("\n```").expect("it ends").0.split_once('\n').expect("a place")).collect()
}

/// Returns the first block of settings after a text.
pub fn settings(after: &str) -> &'static str {
    let (_, text) =
        PAGES.iter().find_map(|page| page.split_once(after)).unwrap_or_else(|| panic!("no page has {after}"));
    block(text, "yaml")
}

pub fn nginx_site() -> &'static str {
    block(PROXY, "nginx")
}

fn block(text: &'static str, language: &str) -> &'static str {
    let (_, rest) = text.split_once(&format!("```{language}\n")).expect("a block follows");
    rest.split_once("\n```").expect("it ends").0
}

/// Runs the scripts below a heading or a bold beginning of a paragraph, each on the hosts that it names. Returns what they have printed.
///
/// The operator of these hosts has no laptop, and works as root on the first one.
pub fn follow(hosts: &Hosts, below: &str) -> String {
    eprintln!("{below}");
    let mut printed = String::new();
    for (place, script) in scripts(below) {
        let script = if place == "your laptop" { format!("cd /etc/plainsong\n{script}") } else { script.to_owned() };
        for host in hosts.all().filter(|host| match place {
            _ if place.starts_with("each host") => true,
            "the first host" | "your laptop" => host.id == 1,
            _ => panic!("where is {place}?"),
        }) {
            printed += &host.run(&script);
        }
    }
    printed
}

#[test]
fn the_installation_takes_at_most_ten_commands_apart_from_the_package() {
    let (_, text) = INSTALL.split_once("\n## Installation").expect("the page has this section");
    let (text, _) = text.split_once("\n## ").expect("another section follows");
    let blocks = text.split("```sh\n").skip(1).map(|block| block.split_once("\n```").expect("it ends").0);
    let count = |block: &str| {
        let commands = block.lines().skip(1).filter(|line| !line.starts_with("apt install")).count();
        commands * if block.starts_with("# on each host") { 3 } else { 1 }
    };
    assert_eq!(blocks.map(count).sum::<usize>(), 4);
    assert!(INSTALL.contains("in four commands"));
}
