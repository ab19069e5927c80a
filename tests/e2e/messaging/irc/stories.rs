//! Plays the stories in `tests/irc`, against `irc_port` and against `plainsong irc`. Each line of one begins with a connection:
//!
//! | line | means |
//! |---|---|
//! | `a irc`, `bob lines` | connects to the gateway; to the plain port |
//! | `a is alice with CAPS` | connects to the gateway, and reads the welcome up to 422 |
//! | `a> LINE` | sends it |
//! | `a< PATTERN`, `a~ PATTERN` | the next line matches; a later one does |
//! | `a.`, `a ends` | no line has come; the connection is closed |
//!
//! In a pattern, `*` stands for any text. `{name}` stands for one word, and from then on for that same word, also in what is sent.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use drill::Cluster;

use super::{Raw, alone, cluster, within};
use crate::support::harness::together;

type Words = BTreeMap<String, String>;

/// Returns the words with those that the pattern has named.
fn matches(pattern: &str, line: &str, words: &Words) -> Option<Words> {
    if let Some(rest) = pattern.strip_prefix('*') {
        return (0..=line.len()).find_map(|at| matches(rest, line.get(at..)?, words));
    }
    if let Some((name, rest)) = pattern.strip_prefix('{').and_then(|named| named.split_once('}')) {
        let new = &line[..line.find([' ', '|', ';']).unwrap_or(line.len())];
        let word = words.get(name).map_or(new, String::as_str);
        let mut words = words.clone();
        words.insert(name.to_owned(), word.to_owned());
        return matches(rest, line.strip_prefix(word)?, &words);
    }
    match pattern.chars().next() {
        Some(char) => matches(&pattern[char.len_utf8()..], line.strip_prefix(char)?, words),
        None => line.is_empty().then(|| words.clone()),
    }
}

fn play(story: &str, cluster: &Cluster, gateway: SocketAddr) {
    let signs = [("LS", "\u{2028}"), ("CTCP", "\x01"), ("BOLD", "\x02"), ("ESC", "\x1b"), ("STRIKE", "\x1e")];
    let mut words: Words = signs.map(|(name, sign)| (name.to_owned(), sign.to_owned())).into();
    let mut open: BTreeMap<&str, Raw> = BTreeMap::new();
    for step in story.lines().filter(|step| !step.is_empty() && !step.starts_with('#')) {
        // Shown only if the test fails.
        println!("{step}");
        let (who, step) = step.split_at(step.find([' ', '>', '<', '~', '.']).expect("a step"));
        let new = match step.split(' ').collect::<Vec<_>>()[..] {
            ["", "irc"] => Some(Raw::connect(1, gateway)),
            ["", "is", nick, "with", ref caps @ ..] => Some(Raw::login(gateway, nick, &caps.join(" "))),
            ["", "lines"] => Some(Raw::connect(1, cluster.address(1))).map(|mut raw| (raw.skip_to("hello|"), raw).1),
            _ => None,
        };
        if let Some(new) = new {
            open.insert(who, new);
            continue;
        }
        let raw = open.get_mut(who).expect("it has connected");
        match step.split_once(' ').unwrap_or((step, "")) {
            (">", line) => {
                raw.send(
                    &words
                        .iter()
                        .fold(line.to_owned(), |line, (name, word)| line.replace(&format!("{{{name}}}"), word)),
                );
            }
            (how @ ("<" | "~"), pattern) => loop {
                let line = raw.line().expect("the connection goes on");
                if let Some(more) = matches(pattern, &line, &words) {
                    break words = more;
                }
                println!("  came: {line}");
                assert_eq!(how, "~", "{line:?} is not {pattern:?}");
            },
            (".", "") => {
                raw.send("PING quiet");
                let line = raw.line().unwrap_or_default();
                assert!(line.ends_with(" :quiet"), "{line}");
            }
            ("", "ends") => assert_eq!(raw.line(), None),
            _ => panic!("no step of a story"),
        }
    }
}

fn play_both(name: &str) {
    let _turn = together();
    let story =
        std::fs::read_to_string(format!("{}/tests/irc/{name}.txt", env!("CARGO_MANIFEST_DIR"))).expect("a story");
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let cluster = cluster(1, "");
            play(&story, &cluster, within(&cluster));
        });
        let cluster = cluster(1, "");
        let (address, _gateway) = alone(&cluster);
        play(&story, &cluster, address);
    });
}

#[test]
#[ignore = "slow"]
fn clients_choose_names_and_log_in() {
    play_both("login");
}

#[test]
#[ignore = "slow"]
fn clients_use_rooms_and_see_their_members() {
    play_both("rooms");
}

#[test]
#[ignore = "slow"]
fn clients_see_display_names_pauses_and_topic_permissions() {
    play_both("people");
}

#[test]
fn messages_pass_in_both_directions() {
    play_both("messages");
}

#[test]
#[ignore = "slow"]
fn incidents_are_triggered_acknowledged_and_resolved() {
    play_both("incidents");
}

#[test]
#[ignore = "slow"]
fn clients_receive_missed_messages() {
    play_both("missed");
}
