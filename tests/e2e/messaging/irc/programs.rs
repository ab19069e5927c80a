//! Real IRC programs in a room with a client of the plain port. `.ci/packages` installs them.

use std::fs;
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use drill::{Cluster, pass, wait_until};

use super::{alone, cluster, within};
use crate::support::harness::{Killed, PATIENCE, together};
use crate::support::person::Person;

pub(super) const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/irc");
const LIMNORIA: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/limnoria");

fn spawn(command: &mut Command) -> Killed {
    Killed(command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().expect("the program is installed"))
}

/// Bob, who owns `#ops`.
pub(super) fn bob(cluster: &Cluster, id: u16) -> Person {
    let mut bob = Person::new(cluster, id, "bob");
    bob.expect("@j|join|#ops", "@j|ok|join|#ops|1");
    bob
}

pub(super) fn await_member(bob: &mut Person, member: &str) {
    let is_there = || bob.reply_to("members|#ops").data.iter().any(|line| line == member).then_some(());
    wait_until(member, PATIENCE, is_there).expect("it comes");
}

/// Waits until a log has these words. Returns all of it.
pub(super) fn await_words(log: &Path, words: &str, mut meanwhile: impl FnMut()) -> String {
    let read = || fs::read_to_string(log).unwrap_or_default();
    let found = wait_until(words, PATIENCE, || {
        meanwhile();
        Some(read()).filter(|text| text.contains(words))
    });
    found.unwrap_or_else(|error| panic!("{error}: {}", read()))
}

/// irssi in a terminal, as alice in `#ops`.
struct Irssi {
    terminal: expectrl::session::OsSession,
    log: PathBuf,
}

impl Irssi {
    fn start(home: &Path, gateway: SocketAddr) -> Self {
        let port = gateway.port();
        let folder = home.display();
        let commands = format!(
            "set nick alice\nset user_name irssi\nset cmd_queue_speed 10ms\nset paste_detect_time 0\nset log_timestamp %H:%M:%S\n\
             set log_server_time on\nset autolog_path {folder}/ops.log\nset autolog on\n\
             network add p\nchannel add -auto #ops p\nconnect -network p 127.0.0.1 {port}\n"
        );
        fs::create_dir_all(home).and_then(|()| fs::write(home.join("startup"), commands)).expect("a file");
        let log = home.join("ops.log");
        let _ = fs::remove_file(&log);
        let mut command = Command::new("irssi");
        command.arg("--home").arg(home).env("TERM", "xterm").env("TZ", "UTC");
        let mut irssi = Self { terminal: expectrl::Session::spawn(command).expect("it runs"), log };
        irssi.shows("Join to #ops was synced");
        irssi
    }

    /// A terminal that is not read would stop the program.
    fn shows(&mut self, words: &str) -> String {
        await_words(&self.log, words, || while self.terminal.try_read(&mut [0; 4096]).is_ok_and(|bytes| bytes > 0) {})
    }

    fn types(&mut self, line: &str) {
        write!(self.terminal, "{line}\r").and_then(|()| self.terminal.flush()).expect("it runs");
    }
}

/// The lines of bob in a log of irssi: time and text.
fn of_bob(log: &str) -> Vec<String> {
    log.lines().filter_map(|line| line.split_once("<@bob> ")).map(|(time, text)| format!("{time} {text}")).collect()
}

#[test]
#[ignore = "needs irssi"]
fn irssi_keeps_its_connection_and_gets_each_line_once_while_its_replica_dies() {
    let _turn = together();
    let mut cluster = cluster(3, "");
    let (mut bob, (gateway, _process)) = (bob(&cluster, 3), alone(&cluster));
    let mut irssi = Irssi::start(&cluster.dir().join("irssi"), gateway);
    for n in 0..200 {
        if n == 70 {
            cluster.kill(1).expect("it runs");
        }
        bob.expect(&format!("@{n}|send|#ops|line {n}."), &format!("@{n}|ok|sent|*"));
    }
    irssi.shows("line 199.");
    irssi.types("/msg #ops bob: all here");
    // His own line can be pushed to him, if its first answer was lost.
    let answer = std::iter::repeat_with(|| bob.hears()).find(|heard| heard.from == "alice").expect("it comes");
    assert_eq!(answer.text, "@bob: all here");
    let log = irssi.shows("all here");
    let lines: Vec<String> = of_bob(&log).iter().map(|line| line["00:00:00 ".len()..].to_owned()).collect();
    assert_eq!(lines, (0..200).map(|n| format!("line {n}.")).collect::<Vec<_>>());
    assert_eq!(log.matches("has joined").count(), 1, "{log}");
}

#[test]
#[ignore = "needs irssi"]
fn irssi_gets_exactly_the_lines_that_were_said_while_it_was_away_with_their_times() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    let home = cluster.dir().join("irssi");
    let mut irssi = Irssi::start(&home, within(&cluster));
    bob.sends("#ops", "seen");
    irssi.shows("seen");
    irssi.types("/quit");
    await_member(&mut bob, "member|alice|member|offline");
    drop(irssi);
    let mut says = |n| {
        let answer = bob.insists(&format!("send|#ops|missed {n}"));
        let (_, time) = answer.split_once('T').expect("it has a time");
        format!("{} missed {n}", &time[.."00:00:00".len()])
    };
    let missed: Vec<String> = (0..5).map(&mut says).collect();
    // So that the clock of irssi shows another second.
    pass(std::time::Duration::from_secs(1));
    let mut irssi = Irssi::start(&home, within(&cluster));
    bob.sends("#ops", "the end");
    let shown = of_bob(&irssi.shows("the end"));
    assert_eq!(shown[..shown.len() - 1], missed);
}

#[test]
#[ignore = "needs irssi"]
fn irssi_shows_a_page_and_acknowledges_it() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    // The second page waits for a fifth of this time, which by default is as long as the test's time limit.
    bob.insists("set|#ops|escalate|1m");
    let mut irssi = Irssi::start(&cluster.dir().join("irssi"), within(&cluster));
    let triggered = bob.insists("trigger|#ops|alice||disk 3 is full");
    let id = triggered.split('|').find(|field| field.parse::<u64>().is_ok()).expect("it has an id");
    irssi.shows(&format!("alice: incident {id} paged you"));
    let notice = format!("The page to alice for incident {id} failed");
    irssi.shows(&notice);
    assert!(bob.hears().text.starts_with(&notice));
    irssi.types("/quote ACK #ops");
    irssi.shows(&format!("alice acknowledged incident {id}"));
    irssi.types(&format!("/quote RESOLVE {id}"));
    irssi.shows(&format!("alice resolved incident {id}"));
    irssi.types("/quote PAGE #ops :the site is down");
    irssi.shows("paged @all");
    assert_eq!(bob.hears().text, "the site is down");
}

#[test]
#[ignore = "needs irssi"]
fn irssi_shows_a_display_name_as_the_real_name() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    bob.insists("profile|name|Bob O'Brien");
    bob.insists("profile|pause|1h");
    let mut irssi = Irssi::start(&cluster.dir().join("irssi"), within(&cluster));
    // The answer to WHOIS goes to the status window, which has no log yet.
    irssi.log = cluster.dir().join("irssi/all.log");
    irssi.types(&format!("/log open {} ALL", irssi.log.display()));
    irssi.types("/whois bob");
    let log = irssi.shows("End of WHOIS");
    assert!(log.contains("ircname  : Bob O'Brien") && log.contains("has paused notifications until"), "{log}");
}

#[test]
#[ignore = "needs WeeChat"]
fn weechat_logs_in_by_sasl_and_talks_in_a_room_that_it_joins_twice() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    let home = cluster.dir().join("weechat");
    let port = within(&cluster).port();
    Person::at(&cluster, 1).expect("create|alice|secret", "ok|create|alice");
    bob.expect("join|#ops|alice", "ok|join|#ops|2");
    bob.sends("#ops", "before");
    let commands = format!(
        "/set logger.file.flush_delay 0;/server add p 127.0.0.1/{port} -nicks=other -sasl_username=alice -sasl_password=secret \
         -autojoin=#ops;/set irc.server.p.ssl off;/set irc.server.p.tls off;/set irc.server.p.command \"/msg #ops hello\";/connect p"
    );
    let _weechat = spawn(
        Command::new("weechat-headless")
            .stderr(Stdio::null())
            .arg("--dir")
            .arg(&home)
            .args(["--run-command", &commands]),
    );
    let heard = bob.hears();
    assert_eq!((heard.from.as_str(), heard.text.as_str()), ("alice", "hello"));
    bob.sends("#ops", "/me waves");
    let log = await_words(&home.join("logs/irc.p.#ops.weechatlog"), "bob waves", || ());
    assert_eq!([log.matches("before").count(), log.matches("has joined").count()], [1, 1], "{log}");
    bob.insists("trigger|#ops|alice||disk 3 is full");
    await_words(&home.join("logs/irc.p.#ops.weechatlog"), "paged you", || ());
}

#[test]
#[ignore = "needs Node.js"]
fn a_bot_on_irc_framework_replies_and_reacts() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    Person::at(&cluster, 1).expect("create|lounge|a secret", "ok|create|lounge");
    let _bot = spawn(Command::new("node").arg(format!("{FOLDER}/bot.mjs")).arg(within(&cluster).port().to_string()));
    await_member(&mut bob, "member|lounge|member|online");
    let (_, id) = bob.sends("#ops", "ping");
    let pong = bob.hears();
    assert_eq!(pong.text, "pong");
    for wanted in [format!("|replied|lounge|{}|{id}", pong.id), format!("|reacted|lounge|{id}|👀|1")] {
        while !bob.client().event().expect("it comes").ends_with(&wanted) {}
    }
}

#[test]
#[ignore = "needs Limnoria"]
fn limnoria_obeys_new_commands_and_ignores_missed_ones() {
    let limnoria = || {
        let mut command = Command::new(format!("{LIMNORIA}/bin/limnoria"));
        command.env("PYTHONPATH", LIMNORIA);
        command
    };
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    let home = cluster.dir().join("limnoria");
    let config = format!(
        "supybot.nick: bot\nsupybot.networks: p\nsupybot.networks.p.servers: {}\nsupybot.networks.p.ssl: False\n\
         supybot.networks.p.channels: #ops\nsupybot.plugins: Utilities\nsupybot.plugins.Utilities: True\n\
         supybot.protocols.irc.throttleTime: 0.0\nsupybot.abuse.flood.command: False\n",
        within(&cluster)
    );
    fs::create_dir_all(&home).and_then(|()| fs::write(home.join("bot.conf"), config)).expect("a file");
    for run in 0..2 {
        let bot = spawn(limnoria().args(["--allow-root", "bot.conf"]).current_dir(&home).stderr(Stdio::null()));
        await_member(&mut bob, "member|bot|member|online");
        // It is online before its welcome, and what is said until then is missed, too.
        let mut is_welcome = || {
            fs::read_to_string(home.join("logs/messages.log"))
                .ok()
                .filter(|log| log.matches("Join to #ops").count() > run)
        };
        wait_until("the bot has joined", PATIENCE, &mut is_welcome).expect("it does");
        bob.sends("#ops", "@all is no command");
        bob.sends("#ops", &format!("@bot: echo now {run}"));
        assert_eq!(bob.hears().text, format!("now {run}"));
        drop(bot);
        await_member(&mut bob, "member|bot|member|offline");
        for n in 0..5 {
            bob.sends("#ops", &format!("@bot: echo old {n}"));
        }
    }
}
