//! Bad configs, and the exit codes of the real program: what an operator meets on the first day.
//!
//! Each bad config must be refused with the place of the offending value, what is wrong, and what to do, by exit code 78.
//!
//! Holds: No command and no log line prints a password hash or the cluster's secret.

use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use plainsong_server::config::Config;
use tempfile::TempDir;

/// What most cases start with.
const TWO_REPLICAS: &str = "\
replicas: [{ id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001 },
           { id: 2, host: 127.0.0.1, port: 5002, internal_port: 7002 }]
";

/// A config in which `§` stands before the offending value, and what its refusal must say.
struct Bad {
    text: String,
    what: &'static str,
    advice: &'static str,
}

fn whole(text: &str, what: &'static str, advice: &'static str) -> Bad {
    Bad { text: text.to_owned(), what, advice }
}

/// Lines after two good replicas.
fn line(line: &str, what: &'static str, advice: &'static str) -> Bad {
    Bad { text: format!("{TWO_REPLICAS}{line}\n"), what, advice }
}

/// A replica after a good one.
fn replica(replica: &str, what: &'static str, advice: &'static str) -> Bad {
    let good = "replicas:\n- { id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001 }";
    Bad { text: format!("{good}\n- {replica}\n"), what, advice }
}

fn grammar() -> Vec<Bad> {
    let local = "{ id: 2, host: localhost, port: 5002, internal_port: 7002";
    vec![
        line("§heartbeat_ms: 50", "unknown field `heartbeat_ms`", "correct its name"),
        line("limits: { §lines: 9 }", "unknown field `lines`", "correct its name"),
        line("§drop_silent_after_ms: 0", "`drop_silent_after_ms` was removed", "remove the line"),
        line("accounts: { §password: true }", "unknown field `password`", "correct its name"),
        line("replication: §raft", "unknown variant `raft`", "one of those words"),
        line("request_timeout_ms: §soon", "invalid type: string \"soon\"", "write a whole number, 0 or greater"),
        line("secret: a\n§secret: b", "duplicate field `secret`", "keep one"),
        line("limits:\n  list: 1\n  §list: 2", "duplicate field `list`", "keep one"),
        replica("{ id: 2, §id: 3, host: localhost }", "duplicate field `id`", "keep one"),
        whole("replicas: []\nlimits: { list: 5\n§", "did not find expected", "bracket"),
        line("cluster: ä§\u{1}", "control character U+0001", "remove it"),
        replica("{ id: 2, host: localhost, §prot: 1 }", "unknown field `prot`", "correct its name"),
        replica("§{ id: 2, host: localhost, port: 1 }", "missing field `internal_port`", "add it"),
        replica("{ id: 2, host: a, port: §70000 }", "replicas[1].port: invalid value: integer `70000`", "0 to 65535"),
        replica(&format!("{local}, bind: §nowhere }}"), "invalid IP address", "0.0.0.0"),
    ]
}

/// What people write in place of a value, or what an editor puts there.
fn slips() -> Vec<Bad> {
    let port = |port: &str| format!("replicas:\n- id: 1\n  host: 127.0.0.1\n  internal_port: 7001\n  port: §{port}\n");
    let host = |host: &str| format!("replicas: [{{ id: 1, host: §{host}, port: 5001, internal_port: 7001 }}]\n");
    let text = |text, what, advice| Bad { text, what, advice };
    vec![
        text(port("\"5001\""), "string \"5001\"", "write 5001, without quotes"),
        text(port("5,001"), "string \"5,001\"", "write 5001, without quotes"),
        text(port("5001/tcp"), "string \"5001/tcp\"", "a whole number from 0 to 65535, without quotes and unit"),
        text(host("\"http://127.0.0.1\""), "`host` is \"http://127.0.0.1\"", "write 127.0.0.1 alone"),
        text(host("\"127.0.0.1:5001\""), "`host` is \"127.0.0.1:5001\"", "ports have keys of their own"),
        text(host("[::1]"), "invalid type: sequence", "one that begins with a bracket, a brace or `*` needs quotes"),
        line("request_timeout_ms: §3s", "string \"3s\"", "without quotes and unit"),
        line("limits:\n  connections: §20_000", "string \"20_000\"", "write 20000"),
        line("limits:\n  connections: §20.000", "floating point", "write a whole number"),
        line("accounts: { require_password: §yes }", "string \"yes\"", "write true or false"),
        line("web: { origins: §a.example }", "expected a sequence", "even for one item"),
        whole("replicas: §{ id: 1, host: localhost }\n", "expected a sequence", "with `- ` before each"),
        line("tls: §cert.pem", "expected struct", "write its keys below it"),
        line("limits:\n§\tlist: 5", "a tab before a key", "write normal spaces"),
        line("limits:\n§\u{a0}\u{a0}list: 5", "an unusual space, U+00A0", "write normal spaces"),
        line("cluster:§\u{a0}x", "an unusual space, U+00A0", "write normal spaces"),
        text(format!("cluster:§\u{a0}x\n{TWO_REPLICAS}"), "an unusual space, U+00A0", "write normal spaces"),
        text(
            format!("# ours\n\ncluster:§\u{3000}x\n{TWO_REPLICAS}"),
            "an unusual space, U+3000",
            "write normal spaces",
        ),
        text(format!("§{TWO_REPLICAS}---\nlimits: {{}}\n"), "more than one document", "remove the line `---`"),
    ]
}

fn values() -> Vec<Bad> {
    vec![
        line("log: { keep_days: §9 }\nreplication: primary-backup", "`log.keep_days` is 9", "the log is kept whole"),
        line(
            "log: { keep_entries: §900000 }\nreplication: primary-backup",
            "the log is kept whole",
            "before the cluster is founded",
        ),
        line("avoid_as_leader: §[9]", "names replica 9, and `replicas` does not", "correct the id"),
        line("secret: §fifteen bytes..", "`secret` has only 15 bytes", "openssl rand -hex 32"),
        line("secret: 0123456789abcdef\nsecret_file: §key", "are both set", "keep one"),
        line("cluster: §\"\"", "`cluster` is \"\"", "1 to 64 bytes"),
        line("cluster: §a|b", "`cluster` is \"a|b\"", "without `|`"),
        line("cluster: §two words", "`cluster` is \"two words\"", "spaces"),
        line("cluster: §\"a\\u0007\"", "`cluster` is", "control characters"),
        line("data_dir: §''", "`data_dir` is empty", "name a folder"),
        line("request_timeout_ms: §0", "`request_timeout_ms` is 0", "1 or more"),
        line("heartbeat_interval_ms: §0", "`heartbeat_interval_ms` is 0", "1 or more"),
        line("max_missed_heartbeats: §0", "`max_missed_heartbeats` is 0", "1 or more"),
        line("election_timeout_min_ms: §0", "`election_timeout_min_ms` is 0", "1 or more"),
        line("election_timeout_max_ms: §0", "`election_timeout_max_ms` is 0", "1 or more"),
        line("limits:\n  list: §0", "`limits.list` is 0", "1 or more"),
        line("limits:\n  connections: §0", "`limits.connections` is 0", "1 or more"),
        line("log: { keep_entries: §999 }", "`log.keep_entries` is 999", "1000 or more"),
        line(
            "log: { forget_days: §9 }\nreplication: primary-backup",
            "`log.forget_days` is 9",
            "the log is kept whole",
        ),
        line("log: { archive: §old }", "no entries are ever removed", "`log.keep_days` too"),
        line("log: { keep_days: 9, archive: §data }", "the same folder as `data_dir`", "name another one"),
        line("limits:\n  line_bytes: §255", "`limits.line_bytes` is 255", "256 to 1048576"),
        line("limits: { line_bytes: §1048577 }", "is 1048577", "256 to 1048576"),
        line("limits: { mailbox_bytes: §8191 }", "`limits.mailbox_bytes` is 8191, less than", "0 for no limit"),
        line(
            "limits: { line_bytes: 300, mailbox_bytes: §1 }",
            "is 1, less than `limits.line_bytes`, 300",
            "write more",
        ),
        line("heartbeat_interval_ms: §125", "two heartbeats of 125 ms", "raise both election timeouts"),
        line("election_timeout_min_ms: §500", "500, is not below", "twice the first"),
        // The other value of the relation is a default, which has no place: the one that is written is named.
        line("election_timeout_max_ms: §200", "250, is not below `election_timeout_max_ms`, 200", "twice the first"),
        line("election_timeout_min_ms: §100", "two heartbeats of 50 ms", "raise both election timeouts"),
        line("tls: §{ cert: a }", "`tls` has a `cert`, but no `key`", "or `tls: { ca: FILE }` for clients"),
        line("tls: §{ key: a, ca: b }", "`tls` has a `key`, but no `cert`", "for replicas"),
        line("tls: §{}", "`tls` names no file", "write `tls: { cert: FILE, key: FILE }`"),
        line("web: { metrics: §local }", "`web.metrics` has \"local\"", "`loopback`, `everybody`, or a list"),
        line("web: { metrics: [10.0.0.9, §10.0.0.0/33] }", "has \"10.0.0.0/33\"", "such as [10.0.0.9, 192.168.0.0/16]"),
        line("web: { metrics: §9 }", "invalid type: integer `9`", "write a value of that kind"),
    ]
}

fn oncall() -> Vec<Bad> {
    let quotes = "write each room in quotes, as in `rooms: [\"#ops\"]`";
    vec![
        line("oncall: { command: §page.sh }", "`oncall.rooms` lists no room", quotes),
        line("oncall:\n  command: §page.sh\n  rooms: #ops", "`oncall.rooms` lists no room", quotes),
        line("oncall:\n  rooms: [§#ops]", "has no quotes", quotes),
        line("oncall:\n  rooms: ['#db', §#ops]\n  min_seconds: 1", "has no quotes", quotes),
        line("oncall: { rooms: [§#ops], command: page.sh }\nlimits: {}", "has no quotes", quotes),
        line("oncall:\n  rooms:\n    -§ #ops", "`oncall.rooms` has \"\"", quotes),
        line("oncall: { rooms: ['#db', §ops] }", "`oncall.rooms` has \"ops\"", "begins with #"),
        line("oncall: { rooms: [§'#db,#ops #web'] }", "`oncall.rooms` has \"#db,#ops #web\"", "spaces"),
        line("oncall: { rooms: §'#ops' }", "expected a sequence", "even for one item"),
        line("oncall: { rooms: ['#db,#ops'], §room: a }", "unknown field `room`", "correct its name"),
        line("oncall: { min_seconds: §0 }", "`oncall.min_seconds` is 0", "write 1 to 31622400"),
        line("oncall: { min_seconds: §31622401 }", "`oncall.min_seconds` is 31622401", "366 days"),
        line("oncall: { min_seconds: §1m }", "string \"1m\"", "without quotes and unit"),
    ]
}

fn replicas() -> Vec<Bad> {
    vec![
        whole("§cluster: c\n", "there are no `replicas`", "list at least one"),
        whole("§", "there are no `replicas`", "list at least one"),
        whole("cluster: c\nreplicas: §[]\n", "there are no `replicas`", "list at least one"),
        replica("{ id: §1, host: localhost, port: 2, internal_port: 3 }", "id 1 is given twice", "an id of its own"),
        replica("{ id: §0, host: localhost, port: 2, internal_port: 3 }", "id 0", "choose 1 to 1023"),
        replica("{ id: §1024, host: localhost, port: 2, internal_port: 3 }", "id 1024", "choose 1 to 1023"),
        replica(
            "{ id: 2, host: 127.0.0.1, port: §5001, internal_port: 7002 }",
            "`port` 5001 on 127.0.0.1 is already used by replica 1",
            "choose a free one",
        ),
        replica(
            "id: 2\n  host: localhost\n  port: §7001 # port: 1\n  internal_port: 7002",
            "`port` 7001 on localhost is already used by replica 1",
            "share one space",
        ),
        replica(
            "{ id: 2, host: 127.0.0.1, port: 5002, internal_port: §5002 }",
            "`internal_port` 5002 on 127.0.0.1 is already used by replica 2",
            "share one space",
        ),
        replica("{ id: 2, host: localhost, port: §0, internal_port: 7002 }", "`port` is 0", "65535"),
        replica(
            "{ id: 2, host: localhost, port: 5002, internal_port: 7002, tls_port: §6002 }\ntls: { ca: ca.pem }",
            "`tls_port` is set, but there is no certificate",
            "add `tls: { cert: FILE, key: FILE }`",
        ),
        replica("{ id: 2, host: §a b, port: 5002, internal_port: 7002 }", "`host` is \"a b\"", "host name"),
        replica(
            "{ id: 2, host: §10.0.0.2, port: 5002, internal_port: 7002 }",
            "other machines reach replica 2: its `host` is 10.0.0.2",
            "openssl rand -hex 32",
        ),
        replica(
            "{ id: 2, host: chat.example, port: 5002, internal_port: 7002 }\nsecret: §''",
            "other machines reach replica 2: its `host` is chat.example",
            "give every host the same",
        ),
        replica(
            "{ id: 2, host: localhost, port: 5002, internal_port: 7002, bind: §0.0.0.0 }",
            "other machines reach replica 2: its `bind` is 0.0.0.0",
            "openssl rand -hex 32",
        ),
        replica(
            "{ id: 2, host: '::1', port: 5002, internal_port: 7002, bind: '::' }\nsecret_file: §''",
            "its `bind` is ::",
            "a `secret_file`",
        ),
        replica(
            "{ id: 2, host: §chat.example, port: 5002, internal_port: 7002, bind: 127.0.0.1 }",
            "its `host` is chat.example",
            "openssl rand -hex 32",
        ),
    ]
}

/// Takes the mark out of a text; returns the text and the `line:column` where the mark stood.
fn unmarked(text: &str) -> (String, String) {
    let (before, after) = text.split_once('§').expect("each case marks its place");
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    (format!("{before}{after}"), format!("{line}:{column}: "))
}

#[test]
fn a_bad_config_is_refused_with_its_place_and_advice() {
    let mut misses = String::new();
    for Bad { text, what, advice } in [grammar(), slips(), values(), oncall(), replicas()].into_iter().flatten() {
        let (text, place) = unmarked(&text);
        let problems = Config::parse(text.as_bytes()).expect_err(&text);
        let said: Vec<_> = problems.iter().map(ToString::to_string).collect();
        if !said.iter().any(|said| said.starts_with(&place) && said.contains(what) && said.contains(advice)) {
            misses += &format!("{text}expected {place}{what}: {advice}\nbut it said {}\n\n", said.join("\n"));
        }
    }
    assert!(misses.is_empty(), "{misses}");
}

/// `~` must mean the home folder, and `[::1]` must work as a host.
#[test]
fn ordinary_spellings_of_a_host_and_a_path_are_read_right() {
    let replica = "replicas: [{ id: 1, host: '[::1]', port: 5001, internal_port: 7001 }]\n";
    let text = format!("{replica}data_dir: ~/plainsong\nlimits:\n# list: 5\n");
    let utf16: Vec<u8> =
        format!("\u{feff}{text}").replace('\n', "\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.clone().into_bytes(), utf16] {
        let (_folder, file) = folder_with("");
        std::fs::write(&file, bytes).expect("written");
        let config = Config::load(&file).expect("sound");
        assert_eq!(config.replicas[0].client_address(), "[::1]:5001");
        assert_eq!(config.data_dir, std::env::home_dir().expect("a home folder").join("plainsong"));
        assert_eq!(Config::client_addresses(&file).expect("sound").servers, ["[::1]:5001"]);
    }
    for (path, said) in [("$HOME/plainsong", "variables are not replaced"), ("~bob/x", "`data_dir` is \"~bob/x\"")] {
        let (folder, _) = folder_with(&format!("{TWO_REPLICAS}data_dir: {path}\n"));
        assert_says(&plainsong(folder.path(), &["check-config"]), 78, &["config.yaml:3:11: ", said]);
    }
    // A client does not look for a host that cannot exist.
    let (folder, _) = folder_with("replicas: [{ host: 'http://127.0.0.1', port: 5001 }]\n");
    assert_says(&plainsong(folder.path(), &["status"]), 78, &["config.yaml:1:20: ", "write 127.0.0.1 alone"]);
}

#[test]
fn all_errors_are_reported_at_once_in_the_order_of_the_file() {
    let text = format!("cluster: a b\n{TWO_REPLICAS}request_timeout_ms: 0\ndata_dir: ''\n");
    let problems = Config::parse(text.as_bytes()).expect_err("three faults");
    assert_eq!(problems.iter().map(|problem| problem.line).collect::<Vec<_>>(), [1, 4, 5]);
}

#[test]
fn a_binary_config_is_reported_with_its_first_bad_byte() {
    let problems = Config::parse(b"cluster: a\nsecret: \xc3\xa4\xff\n").expect_err("not UTF-8");
    assert_eq!((problems[0].line, problems[0].column), (2, 10));
    assert!(problems[0].advice.contains("UTF-8"));
}

/// A quoted YAML key may contain any character, so the error must escape it.
#[test]
fn text_quoted_from_a_file_stays_on_one_line_and_moves_no_cursor() {
    let problems = Config::parse(b"\"a\\nb\\e[2J\": 1\n").expect_err("an unknown key");
    assert_eq!(problems.len(), 1);
    assert!(problems[0].what.contains(r"a\nb\u{1b}[2J"), "{}", problems[0]);
    assert!(!problems[0].to_string().contains(char::is_control));
    let host = Config::parse(b"replicas:\n  - { id: 1, host: \"a\\e[2Jb\", port: 5001, internal_port: 7001 }\n");
    let problems = host.expect_err("no host is called that");
    assert!(problems.iter().all(|problem| !problem.to_string().contains(char::is_control)), "{problems:?}");
}

/// The secret may be in the wrong setting, or be the file itself, as in `plainsong check-config key.pem`.
#[test]
fn no_refusal_of_a_config_quotes_a_secret() {
    const SECRET: &str = "0f1e2d3c4b5a69788796";
    for (text, words) in [
        (SECRET.to_owned(), "there is no key such as `replicas:`"),
        (format!("-----BEGIN PRIVATE KEY-----\n{SECRET}\n-----END PRIVATE KEY-----\n"), "there is no key such as"),
        (format!("limits: {SECRET}\n"), "limits: invalid type: string of 20 bytes, expected struct"),
        (format!("{{ secret:{SECRET}, replicas: [] }}\n"), "unknown field of 27 bytes, expected one of"),
        (format!("secret: [{SECRET}]\n"), "secret: invalid type: sequence"),
        (format!("secret: {{ {SECRET}: 1 }}\n"), "secret: invalid type: map"),
        (format!("{TWO_REPLICAS}web: {{ origins: ['https://bob:{SECRET}@a.example'] }}\n"), "has \"…@a.example\""),
    ] {
        let problems = Config::parse(text.as_bytes()).expect_err(&text);
        let said: Vec<_> = problems.iter().map(ToString::to_string).collect();
        assert!(said.iter().any(|said| said.contains(words)), "{text}{said:?}");
        assert!(!said.concat().contains(&SECRET[..6]), "{said:?}");
    }
}

#[test]
fn a_secret_allows_other_hosts_and_one_machine_needs_none() {
    let elsewhere = TWO_REPLICAS.replace("127.0.0.1", "10.0.0.1");
    for text in [
        elsewhere.clone() + "secret: 0123456789abcdef\n",
        elsewhere + "secret_file: key\n",
        TWO_REPLICAS.replace("127.0.0.1", "'::ffff:127.0.0.9'"),
        TWO_REPLICAS.replace("7001", "7001, bind: 127.0.0.2"),
    ] {
        Config::parse(text.as_bytes()).expect(&text);
    }
}

/// Runs the program in a folder of its own.
fn plainsong(folder: &Path, args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_plainsong"))
        .args(args)
        .current_dir(folder)
        .env_remove("RUST_LOG")
        .output()
        .expect("the program starts")
}

fn folder_with(config: &str) -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("config.yaml");
    std::fs::write(&file, config).expect("written");
    (folder, file)
}

fn set_mode(path: &Path, mode: u32) {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).expect("our own");
}

#[track_caller]
fn assert_says(output: &Output, code: i32, words: &[&str]) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "it said: {said}");
    for word in words {
        assert!(said.contains(word), "no {word:?} in: {said}");
    }
    assert!(said.lines().all(|line| line.starts_with("plainsong: ")), "a line without the program's name: {said}");
}

#[test]
fn every_subcommand_that_reads_a_bad_config_exits_with_78() {
    let (folder, _) = folder_with("replicas: []\nport: 5001\n");
    for args in [&["check-config"][..], &["server", "-i", "1"], &["cluster"], &["log", "-i", "1"]] {
        assert_says(&plainsong(folder.path(), args), 78, &["config.yaml:2:1: ", "unknown field `port`"]);
    }
    for args in [&["client"][..], &["status"], &["send", "--as", "cron", "bob", "hi"]] {
        assert_says(&plainsong(folder.path(), args), 78, &["config.yaml:1:1: ", "names no replica"]);
    }
}

/// `echo $KEY > key.pem` puts the key on one line. The error must not contain it, even as byte values.
#[test]
fn a_private_key_without_its_line_breaks_is_named_and_not_printed() {
    let (folder, _) = folder_with(&(TWO_REPLICAS.to_owned() + "tls: { cert: cert.pem, key: key.pem }\n"));
    let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let key = pair.signing_key.serialize_pem().replace('\n', " ");
    std::fs::write(folder.path().join("cert.pem"), pair.cert.pem()).expect("written");
    std::fs::write(folder.path().join("key.pem"), &key).expect("written");
    for args in [&["check-config"][..], &["server", "-i", "1"]] {
        let output = plainsong(folder.path(), args);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(
            output.status.code() == Some(78) && said.contains("key.pem: the private key has lost its line breaks"),
            "{said}"
        );
        assert!(!said.contains("PRIVATE KEY") && !said.contains("45, 45"), "{said}");
    }
}

#[test]
fn the_file_of_an_authority_is_checked() {
    let (folder, _) = folder_with(&(TWO_REPLICAS.to_owned() + "tls: { ca: ca.pem }\n"));
    let check = || plainsong(folder.path(), &["check-config"]);
    assert_says(&check(), 78, &["ca.pem: cannot be read", "`tls` in the config names it"]);
    let pair = rcgen::generate_simple_self_signed(["a".to_owned()]).expect("a certificate");
    for (text, said) in [
        (pair.signing_key.serialize_pem(), "ca.pem: it contains no certificate"),
        (pair.cert.pem().replace('\n', " "), "ca.pem: the certificate has lost its line breaks"),
        (
            pair.cert.pem().lines().take(3).collect::<Vec<_>>().join("\n"),
            "ca.pem: the end of the certificate is missing",
        ),
    ] {
        std::fs::write(folder.path().join("ca.pem"), text).expect("written");
        assert_says(&check(), 78, &[said]);
    }
    std::fs::write(folder.path().join("ca.pem"), pair.cert.pem()).expect("written");
    assert_says(&check(), 0, &[]);
}

#[test]
fn a_missing_config_exits_with_78_and_says_how_to_name_one() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let cluster = plainsong(folder.path(), &["cluster", "--config", "test.yaml"]);
    assert_says(&cluster, 78, &["test.yaml: no such file", "--config FILE"]);
    let output = plainsong(folder.path(), &["check-config", "."]);
    assert_says(&output, 78, &["cannot be read", "is a file"]);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(said.matches("os error").count(), 1, "the system's word is passed on once: {said}");
}

#[test]
fn a_valid_config_is_summarized() {
    let (folder, file) = folder_with(TWO_REPLICAS);
    let file = file.to_str().expect("a temporary path is text");
    for args in [&["check-config"][..], &["check-config", file], &["check-config", "--config", file]] {
        let output = plainsong(folder.path(), args);
        assert_says(&output, 0, &[]);
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains("2 replicas; 2 of them must agree, 0 may fail"), "{said}");
    }
}

/// Otherwise the internal port would be open to the network without authentication.
#[test]
fn a_replica_that_others_reach_does_not_start_without_a_secret() {
    for (from, to) in
        [("7001 }", "7001, bind: 0.0.0.0 }"), ("host: 127.0.0.1, port: 5001", "host: a.example, port: 5001")]
    {
        let (folder, _) = folder_with(&TWO_REPLICAS.replace(from, to));
        for args in [&["check-config"][..], &["server", "-i", "1"], &["cluster"]] {
            let words =
                ["config.yaml:1:", "`secret` is not set", "other machines reach replica 1", "openssl rand -hex 32"];
            assert_says(&plainsong(folder.path(), args), 78, &words);
        }
    }
}

#[test]
fn only_commands_that_need_the_secret_file_read_it() {
    let text = TWO_REPLICAS.replace("127.0.0.1", "10.0.0.1") + "secret_file: key\naccounts: { signup: closed }\n";
    let (folder, _) = folder_with(&text);
    set_mode(folder.path(), 0o700);
    let needs: [&[&str]; 5] =
        [&["check-config"], &["server", "-i", "1"], &["leave", "-i", "1"], &["remove", "-i", "1"], &["found"]];
    for args in needs {
        assert_says(&plainsong(folder.path(), args), 78, &["key: the secret cannot be read", "openssl rand -hex 32"]);
        std::fs::write(folder.path().join("key"), "short\n").expect("written");
        assert_says(&plainsong(folder.path(), args), 78, &["key: this secret has 5 bytes", "openssl rand -hex 32"]);
        std::fs::remove_file(folder.path().join("key")).expect("it was there");
    }
    for args in [&["log", "-i", "1"][..], &["verify", "-i", "1"]] {
        assert_says(&plainsong(folder.path(), args), 66, &["log.db"]);
    }
    std::fs::write(folder.path().join("key"), "0123456789abcdef\n").expect("written");
    let output = plainsong(folder.path(), &["check-config"]);
    assert_says(&output, 0, &[]);
    assert!(String::from_utf8_lossy(&output.stdout).contains("secret in key\n"), "{output:?}");
}

#[test]
fn check_config_and_server_both_refuse_a_damaged_generated_secret() {
    let (folder, _) = folder_with(TWO_REPLICAS);
    assert_says(&plainsong(folder.path(), &["check-config"]), 0, &[]);
    std::fs::create_dir(folder.path().join("data")).expect("made");
    std::fs::write(folder.path().join("data/secret"), "a secret that the operator has chosen\n").expect("written");
    set_mode(&folder.path().join("data/secret"), 0o600);
    for args in [&["check-config"][..], &["server", "-i", "1"]] {
        assert_says(&plainsong(folder.path(), args), 78, &["the secret is damaged"]);
    }
}

#[test]
fn a_replica_warns_of_a_secret_that_every_user_can_read() {
    let (folder, file) = folder_with(&(TWO_REPLICAS.to_owned() + "secret: 0123456789abcdef\n"));
    set_mode(folder.path(), 0o755);
    for (mode, warns) in [(0o644, true), (0o600, false)] {
        set_mode(&file, mode);
        let said = String::from_utf8(plainsong(folder.path(), &["server", "-i", "7"]).stderr).expect("text");
        assert_eq!(said.contains("config.yaml holds the secret, and every user"), warns, "{mode:o}: {said}");
    }
}

/// With `secret: openssl rand -hex 32`, everyone who has read the manual knows the secret.
#[test]
fn a_weak_secret_is_refused_for_a_new_cluster_and_causes_a_warning_for_an_existing_one() {
    for (line, place) in [
        ("secret: openssl rand -hex 32", "`secret` in the config is a command"),
        ("secret: aaaaaaaaaaaaaaaa", "`secret` in the config repeats a few characters"),
        ("secret_file: key", "key is a command"),
    ] {
        let (folder, _) = folder_with(&format!("{TWO_REPLICAS}{line}\n"));
        std::fs::write(folder.path().join("key"), "openssl rand -hex 32\n").expect("written");
        for args in [&["check-config"][..], &["server", "-i", "1"]] {
            let output = plainsong(folder.path(), args);
            let said = String::from_utf8_lossy(&output.stderr).into_owned();
            let has_advice = said.contains("the output of `openssl rand -hex 32`");
            assert!(output.status.code() == Some(78) && said.contains(place) && has_advice, "{args:?}: {said}");
        }
        std::fs::create_dir_all(folder.path().join("data/2/set-aside")).expect("a replica was here");
        let output = plainsong(folder.path(), &["check-config"]);
        assert_says(&output, 0, &[]);
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains(&format!("warning: {place}")) && said.contains("stop all replicas"), "{said}");
    }
}

/// Runs the program as a user who may not read what only the user of this test may. Root plays `nobody`.
fn stranger(folder: &Path, args: &[&str]) -> Output {
    // The other user may not be allowed into the folders above the program, so it is started through an open file.
    let program = std::fs::File::open(env!("CARGO_BIN_EXE_plainsong")).expect("the program is built");
    let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    if rustix::process::geteuid().is_root() {
        command = Command::new(format!("/dev/fd/{}", program.as_raw_fd()));
        command.uid(65_534).gid(65_534);
    }
    command.args(args).current_dir(folder).env_remove("RUST_LOG").output().expect("the program starts")
}

/// `plainsong log` must not tell a user without permission that the log does not exist.
#[test]
fn an_unreadable_file_is_not_reported_as_missing() {
    let (folder, _) = folder_with(&(TWO_REPLICAS.to_owned() + "tls: { ca: data/1/ca.pem }\n"));
    let closed = folder.path().join("data/1");
    std::fs::create_dir_all(&closed).expect("a folder");
    set_mode(folder.path(), 0o755);
    set_mode(&closed, 0o000);
    let send = ["send", "--as", "a", "--password-file", "data/1/password", "b", "hi"];
    for (args, code, words) in [
        (&["log", "-i", "1"][..], 66, "run this as the user of the replicas"),
        (&["verify", "data/1"], 66, "run this as the user of the replicas"),
        (&["check-config"], 78, "let this user read the file"),
        (&send, 66, "let this user read the file"),
        (&["check-config", "data/1/config.yaml"], 78, "that you may read it"),
    ] {
        let output = stranger(folder.path(), args);
        assert_says(&output, code, &[words]);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!said.contains("does not exist") && !said.contains("o such file"), "{said}");
    }
    set_mode(&closed, 0o700);
    assert_says(&plainsong(folder.path(), &["log", "-i", "1"]), 66, &["log.db does not exist"]);
}

#[test]
fn a_password_file_that_every_user_can_read_is_used_with_a_warning() {
    let (folder, _) = folder_with("replicas: [{ host: 127.0.0.1, port: 1 }]\n");
    let file = folder.path().join("password");
    std::fs::write(&file, "x\n").expect("written");
    set_mode(folder.path(), 0o755);
    for (mode, warnings) in [(0o644, 1), (0o600, 0)] {
        set_mode(&file, mode);
        let args = ["send", "--as", "a", "--password-file", "password", "--wait", "0.1", "b", "hi"];
        let output = plainsong(folder.path(), &args);
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(69), "as without the warning: {said}");
        assert_eq!(said.matches("every user of this machine can read it").count(), warnings, "{mode:o}: {said}");
    }
}

#[test]
fn a_replica_missing_from_the_config_exits_with_78() {
    let (folder, _) = folder_with(TWO_REPLICAS);
    assert_says(&plainsong(folder.path(), &["server", "-i", "7"]), 78, &["no replica 7", "1, 2"]);
}

#[test]
fn a_wrong_command_line_exits_with_2() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for args in [&[][..], &["serve"], &["server"], &["server", "-i", "x"], &["status", "--sever", "x"], &["man", "x"]] {
        assert_eq!(plainsong(folder.path(), args).status.code(), Some(2), "{args:?}");
    }
    // A room is no account. This looked like a cluster that is down.
    assert_eq!(plainsong(folder.path(), &["account", "suspend", "#ops"]).status.code(), Some(2));
}

/// If either of two arguments would do, the error names both.
#[test]
fn a_usage_error_names_the_missing_arguments() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (args, word) in [
        (&["log"][..], "<--id <ID>|DIR>"),
        (&["log", "-i", "1", "folder"], "<--id <ID>|DIR>"),
        (&["log", "--data", "here", "folder"], "cannot be used with"),
        (&["rebuild", "-i", "1"], "<--state|--from-others>"),
        (&["rebuild", "-i", "1", "--state", "--from-others"], "cannot be used with"),
        (&["rebuild", "-i", "1", "--state", "--force"], "cannot be used with"),
        (&["rebuild", "-i", "1", "--force"], "<--state|--from-others>"),
    ] {
        let output = plainsong(folder.path(), args);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.code() == Some(2) && said.contains(word), "{args:?}: {said}");
    }
}

#[test]
fn help_needs_no_config_and_shows_an_example() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for command in ["server", "cluster", "client", "send", "status", "check-config", "log", "drill"] {
        let output = plainsong(folder.path(), &[command, "--help"]);
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && said.contains(&format!("\n  plainsong {command}")), "{command}: {said}");
    }
}

#[test]
fn status_exits_with_69_when_no_replica_answers() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // Bound, but not listening: the port refuses connections, and no other program can take it.
    let refusing = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).expect("a socket");
    refusing.bind(&"127.0.0.1:0".parse::<std::net::SocketAddr>().expect("an address").into()).expect("bound");
    let port = refusing.local_addr().expect("bound").as_socket_ipv4().expect("IPv4").port();
    let server = format!("127.0.0.1:{port}");
    assert_says(&plainsong(folder.path(), &["status", "--server", &server]), 69, &["no replica answers", &server]);
}
