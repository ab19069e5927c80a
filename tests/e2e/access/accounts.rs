//! Access to accounts: tickets, closed sign-up, and the operator's commands.
//!
//! Holds: A new password ends all other sessions of the account, on every replica.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::MetadataExt as _;
use std::process::{Command, Output, Stdio};

use chat::TicketHash;
use drill::Cluster;
use sha2::{Digest as _, Sha256};

use crate::messaging::web::{basic, post, web};
use crate::support::harness::{await_log, binary, said, says, shared, start, three, together, with_web_ports};
use crate::support::person::{Person, matches};

/// The ticket that a connection is given.
pub fn ticket(person: &mut Person) -> String {
    let answer = person.asks("22");
    answer.strip_prefix("ok|ticket|").unwrap_or_else(|| panic!("{answer:?}")).to_owned()
}

/// `plainsong account …`, with this line on its standard input.
pub fn operator(cluster: &Cluster, words: &[&str], line: &str) -> Output {
    let mut command = Command::new(binary());
    command.arg("account").args(words).arg("--config").arg(cluster.config());
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    // One that wants no password may have ended.
    let _ = writeln!(child.stdin.take().expect("it is piped"), "{line}");
    child.wait_with_output().expect("it ends")
}

pub fn done(output: &Output) -> String {
    assert!(output.status.success(), "{}", said(output));
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

#[test]
#[ignore = "slow"]
fn a_ticket_logs_in_at_another_replica_after_the_leader_died() {
    let _turn = together();
    let mut cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let mut bob = Person::at(&cluster, leader);
    bob.expect("1|bob|right", "ok|create|bob");
    let ticket = ticket(&mut bob);
    cluster.kill(leader).expect("it ran");
    let [one, other] = cluster.running()[..] else { panic!("two are left") };
    let mut again = Person::at(&cluster, one);
    again.expect(&format!("2|bob|{ticket}"), "ok|login|bob|0");
    again.expect("5|bob|still me", "ok|sent|bob|*");
    again.expect("13|stolen", "err|FORBIDDEN|*");
    again.expect("4", "err|FORBIDDEN|*");
    let mut owner = Person::at(&cluster, other);
    owner.expect("2|bob|right", "ok|login|bob|*");
    owner.expect("13|new", "ok|passwd|bob");
    Person::at(&cluster, one).expect(&format!("2|bob|{ticket}"), "err|WRONG_PASSWORD|*");
    let logged = std::fs::read(cluster.data_dir(one).join("log.db-wal")).expect("the log is there");
    let secret = ticket.as_bytes();
    assert!(!logged.windows(secret.len()).any(|some| some == secret), "a ticket stands in the log");
}

/// Redirecting the output instead would create a world-readable file, and leave it empty if the account is refused.
#[test]
#[ignore = "slow"]
fn a_generated_password_is_saved_to_a_new_file_that_is_removed_if_the_account_is_refused() {
    let cluster = shared();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("cron");
    let path = file.to_str().expect("a temporary path is text");
    let create = |more: &[&str]| operator(&cluster, &[&["create", "to-cron", "--generate", "--to"], more].concat(), "");
    assert_eq!(create(&["/none/of/these"]).status.code(), Some(74));
    let output = create(&[path]);
    assert_eq!(done(&output), "", "nothing is printed: {}", said(&output));
    assert_eq!(fs::metadata(&file).expect("it is there").mode() & 0o777, 0o600);
    let password = fs::read_to_string(&file).expect("it is there");
    Person::at(&cluster, 1).expect(&format!("2|to-cron|{}", password.trim_end()), "ok|login|to-cron|0");

    let again = create(&[path]);
    assert!(again.status.code() == Some(1) && said(&again).contains("move this one away"), "{}", said(&again));
    assert_eq!(fs::read_to_string(&file).expect("it is there"), password);
    let other = folder.path().join("other");
    let taken = create(&[other.to_str().expect("a temporary path is text")]);
    assert!(taken.status.code() == Some(1) && said(&taken).contains("NAME_TAKEN"), "{}", said(&taken));
    assert!(!other.exists(), "no account has that password");
}

#[test]
#[ignore = "slow"]
fn where_signup_is_closed_an_operator_creates_accounts_through_any_replica() {
    let _turn = together();
    let mut cluster = start(3, "accounts: { signup: closed }");
    let mut guest = Person::at(&cluster, 1);
    let refused = guest.asks("1|bob|x");
    assert!(matches("err|FORBIDDEN|*", &refused) && refused.contains("operator"), "{refused}");
    let leader = cluster.await_leader().expect("a leader");
    cluster.kill(leader).expect("it ran");

    done(&operator(&cluster, &["create", "Bob"], "first"));
    let taken = operator(&cluster, &["create", "bob"], "other");
    assert!(taken.status.code() == Some(1) && said(&taken).contains("NAME_TAKEN"), "{}", said(&taken));
    let made = done(&operator(&cluster, &["create", "cyd", "--generate"], ""));
    let alive = cluster.running()[0];
    let mut bob = Person::at(&cluster, alive);
    let mut cyd = Person::at(&cluster, alive);
    bob.expect("2|bob|first", "ok|login|bob|0");
    cyd.expect(&format!("2|cyd|{made}"), "ok|login|cyd|0");

    done(&operator(&cluster, &["password", "bob"], "second"));
    assert!(bob.client().note().expect("it is told").starts_with("note|LOGGED_OUT|"));
    bob.expect("2|bob|first", "err|WRONG_PASSWORD|*");
    bob.expect("2|bob|second", "ok|login|bob|0");
    done(&operator(&cluster, &["close", "cyd", "--yes"], ""));
    assert!(cyd.client().note().expect("it is told").starts_with("note|LOGGED_OUT|"));
    cyd.expect(&format!("2|cyd|{made}"), "err|NO_SUCH_USER|*");
    assert_eq!(operator(&cluster, &["close", "cyd", "--yes"], "").status.code(), Some(1));

    let log = says(&cluster, 0, &["log", "--kind", "operator", "-i", &alive.to_string()]);
    let lines: Vec<&str> = log.lines().collect();
    assert_eq!(lines.len(), 6, "each once, with the two that were refused: {log}");
    let says = |line: &str, words: &str| line.contains("|operator|@") && line.contains(words);
    assert!(says(lines[0], "|1|bob|(hidden)") && says(lines[3], "|13|bob|(hidden)"), "{log}");
    assert!(says(lines[4], "|4|cyd") && !log.contains("second"), "{log}");
}

#[test]
fn a_new_password_ends_a_stolen_session_at_every_replica() {
    let _turn = together();
    let cluster = three();
    let mut owner = Person::at(&cluster, 1);
    owner.expect("1|ann|known", "ok|create|ann");
    let mut thieves = [1, 2, 3].map(|id| Person::at(&cluster, id));
    let tickets = thieves.each_mut().map(|thief| {
        thief.expect("2|ann|known", "ok|login|ann|0");
        ticket(thief)
    });
    owner.expect("13|new", "ok|passwd|ann");
    for (thief, ticket) in thieves.iter_mut().zip(tickets) {
        assert!(thief.client().note().expect("it is told").starts_with("note|LOGGED_OUT|"));
        for request in ["22", "13|stolen", "4", "5|ann|x", &format!("2|ann|{ticket}")] {
            let answer = thief.insists(request);
            assert!(answer.starts_with("err|NOT_LOGGED_IN|") || answer.starts_with("err|WRONG_PASSWORD|"), "{answer}");
        }
    }
    owner.expect("5|ann|still me", "ok|sent|ann|*");
    owner.expect("22", "ok|ticket|*");
}

#[test]
#[ignore = "slow"]
fn the_name_of_a_closed_account_stays_reserved_and_a_reused_one_is_announced_to_its_contacts() {
    let _turn = together();
    let cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut fred = Person::new(&cluster, 2, "fred");
    let (_, last) = ann.sends("fred", "hello");
    fred.expect("4", "ok|delete|fred");
    let mut second = Person::at(&cluster, 3);
    second.expect("1|fred", "ok|create|fred");
    let reply = ann.reply_to("7|fred");
    assert_eq!((reply.data.len(), &*reply.last), (1, "ok|history|1"), "events do not count");
    let event = ann.client().event().expect("it comes before the messages");
    assert!(matches("event|fred|*|created|fred|*", &event), "{event}");
    let begins: u64 = event.rsplit('|').next().and_then(|id| id.parse().ok()).expect("an id");
    let (_, next) = ann.sends("fred", "is it you?");
    assert!(last < begins && begins < next, "{last} {begins} {next}");
    assert_eq!(ann.client().event().expect("before the first message to it"), event);

    done(&operator(&cluster, &["close", "fred", "--yes"], ""));
    for id in [1, 2, 3] {
        Person::at(&cluster, id).expect("1|fred", "err|NAME_TAKEN|*");
    }
    ann.expect("5|fred|hello?", "err|NO_SUCH_USER|*");
    done(&operator(&cluster, &["create", "fred"], "fresh"));
    Person::at(&cluster, 1).expect("2|fred|fresh", "ok|login|fred|0");
}

#[test]
#[ignore = "slow"]
fn an_operator_lists_junk_rooms_and_deletes_them() {
    let _turn = together();
    let cluster = three();
    let mut eve = Person::new(&cluster, 1, "eve");
    let mut ann = Person::new(&cluster, 2, "ann");
    ann.expect("14|#team", "ok|join|#team|1");
    ann.expect("20|#team|topic|ours", "ok|set|#team");
    ann.expect("20|#team|access|closed", "ok|set|#team");
    eve.expect("14|#first", "ok|join|#first|1");
    says(&cluster, 0, &["room", "end", "#first", "--yes"]);
    assert!(eve.client().event().expect("it is told").contains("|ended|@operator|"));
    // One more than an answer has.
    for n in 0..=256 {
        eve.expect(&format!("14|#junk{n:03}"), "ok|join|*");
    }
    let rooms = says(&cluster, 0, &["room", "list"]);
    assert_eq!(rooms.lines().count(), 258);
    assert!(rooms.contains("#team\t1\tclosed\t") && rooms.ends_with("\tann\t-\tours\tann\n"), "{rooms}");
    assert!(rooms.contains("#junk007\t1\topen\teve\t-\t\teve\n"), "{rooms}");
    says(&cluster, 0, &["room", "end", "#junk007", "--yes"]);
    let event = eve.client().event().expect("it is told");
    assert!(matches("event|#junk007|*|ended|@operator|", &event), "{event}");
    says(&cluster, 1, &["room", "end", "#junk007", "--yes"]);
}

/// Without a terminal, nothing is asked.
#[test]
#[ignore = "slow"]
fn a_deletion_prints_its_count_and_a_command_that_shows_the_messages_again() {
    let _turn = together();
    let cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    ann.expect("14|#it's", "ok|join|*");
    for to in ["#it's", "#it's", "#it's", "ann"] {
        ann.expect(&format!("5|{to}|hello"), "ok|*");
    }
    for (words, gone, messages) in [
        (["room", "end", "#it's"], "deleted room #it's with 3 messages\n", 3),
        (["account", "close", "ann"], "deleted account ann with 1 message\n", 1),
    ] {
        let told = says(&cluster, 0, &words);
        assert!(told.contains(gone), "{told}");
        let replay = told.lines().last().and_then(|line| line.strip_prefix("plainsong: ")).expect("a command");
        let shown = Command::new("sh").args(["-c", replay]).current_dir(cluster.dir()).output().expect("sh runs");
        assert_eq!(String::from_utf8_lossy(&shown.stdout).matches("|hello\n").count(), messages, "{replay}: {shown:?}");
    }
}

/// One replica is started again with other rules for accounts. Two accounts have no password.
#[test]
#[ignore = "slow"]
fn stricter_rules_for_accounts_also_apply_to_existing_accounts() {
    let _turn = together();
    let mut cluster = with_web_ports("");
    let mut bob = Person::at(&cluster, 1);
    bob.expect("1|eve", "ok|create|eve");
    bob.expect("14|#оps", "err|BAD_NAME|*");
    bob.expect("1|оlga", "err|BAD_NAME|*");
    bob.expect("1|bob|right", "ok|create|bob");
    let ticket = ticket(&mut bob);
    cluster.terminate(3).expect("it ran");
    let rules = "accounts: { require_password: true, names: members }\n";
    let text = std::fs::read_to_string(cluster.config()).expect("written") + rules;
    std::fs::write(cluster.config(), text).expect("written");
    cluster.restart(3).expect("it starts");
    cluster.await_whole().expect("it catches up");
    await_log(&cluster, 3, "accounts without a password: 1.");

    let mut stranger = Person::at(&cluster, 3);
    for refused in ["0", "10"] {
        stranger.expect(refused, "err|NOT_LOGGED_IN|*");
    }
    let failed = stranger.asks("2|eve");
    assert!(matches("err|WRONG_PASSWORD|*", &failed) && failed.contains("plainsong account password"), "{failed}");
    for pair in ["eve:", "eve:guess", "nobody:guess"] {
        let (status, _, line) = post(web(&cluster, 3), "/users/bob", &basic(pair), "I am eve");
        assert_eq!((status, line.trim_end()), (401, &*failed), "{pair}");
    }
    let hash = TicketHash(Sha256::digest(ticket.as_bytes()).into());
    for _ in 0..2 {
        stranger.expect(&format!("22|end|bob|{hash}"), "ok|ticket|");
    }
    stranger.expect(&format!("2|bob|{ticket}"), "err|WRONG_PASSWORD|*");
    done(&operator(&cluster, &["password", "eve"], "hers"));
    stranger.expect("2|eve|hers", "ok|login|eve|0");
    stranger.expect("0", "ok|list|2|2");
}
