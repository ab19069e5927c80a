//! The commands with which an operator sets up and examines a cluster: `init`, `check-config --online` and `report`. The whole installation
//! is in tests/package/https.rs.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use drill::{Cluster, ClusterOptions, Host, free_ports};

const BINARY: &str = env!("CARGO_BIN_EXE_plainsong");
const SECRET: &str = "5f1c9be2a7d04c38b6e1f0a9d2c47e835f1c9be2a7d04c38b6e1f0a9d2c47e83";

/// Runs the program with `config`. Returns its exit code, and both of its outputs.
fn plainsong(config: &Path, words: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(BINARY);
    command.arg("--config").arg(config).args(words).env_remove("PLAINSONG_ACME_DIRECTORY").env("NO_PROXY", "*");
    let output = command.output().expect("the program starts");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[test]
fn init_needs_the_terms_accepted_and_never_replaces_a_secret() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let config = folder.path().join("config.yaml");
    let init =
        |more: &[&str]| plainsong(&config, &[&["init", "chat.example", "203.0.113.1", "203.0.113.2"], more].concat());
    let (code, printed) = init(&["203.0.113.3"]);
    assert!(code == Some(2) && printed.contains("https://letsencrypt.org/repository/"), "{printed}");
    assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0, "nothing is written");

    let (code, printed) = init(&["203.0.113.3", "--accept-terms"]);
    assert!(code == Some(0) && printed.contains("plainsong apply"), "{printed}");
    let plan = folder.path().join("backup.env");
    assert!(printed.contains("3 daily backups") && fs::read_to_string(&plan).is_ok_and(|it| it == "KEEP=3\n"));
    fs::remove_file(&plan).expect("it is there");
    let secrets =
        || ["secret", "acme-account.key"].map(|name| fs::read_to_string(folder.path().join(name)).expect(name));
    let first = secrets();
    assert!(first.iter().flat_map(|text| text.lines()).all(|line| !printed.contains(line)), "{printed}");
    assert_eq!(fs::metadata(folder.path().join("secret")).expect("it exists").mode() & 0o777, 0o600);

    let (code, printed) = init(&["other.example=203.0.113.4", "--accept-terms"]);
    assert!(code == Some(1) && printed.contains("config.yaml exists already: add --force"), "{printed}");
    assert_eq!(init(&["203.0.113.4", "--accept-terms", "--force"]).0, Some(0));
    assert_eq!((secrets(), plan.exists()), (first, false));
    assert!(fs::read_to_string(folder.path().join("firewall.nft")).expect("it exists").contains("203.0.113.4"));

    fs::write(folder.path().join("firewall.nft"), "corrected by hand").expect("written");
    let (code, printed) = init(&["203.0.113.4", "--accept-terms"]);
    assert!(code == Some(1) && printed.contains("firewall.nft exists already"), "{printed}");
    let (code, printed) = init(&["203.0.113.4,2001:db8::4", "--accept-terms", "--force"]);
    assert!(code == Some(0) && printed.contains("only some hosts have an IPv6 address"), "{printed}");
    assert_eq!(fs::read_to_string(folder.path().join("firewall.nft.old")).expect("it is kept"), "corrected by hand");

    let (code, printed) = plainsong(&config, &["setup", "-i", "2", "--via", "false -tt {host}"]);
    assert!(code == Some(2) && printed.contains("remove -tt from --via"), "{printed}");
}

#[test]
fn a_certificate_needs_only_the_names_of_the_replicas_on_this_host() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let config = folder.path().join("config.yaml");
    // 203.0.113.x is on no machine, and is never contacted.
    let warnings = |first_host: &str, names: [&str; 2]| {
        let pair = rcgen::generate_simple_self_signed(names.map(str::to_owned)).expect("a certificate");
        fs::write(folder.path().join("c.pem"), pair.cert.pem() + &pair.signing_key.serialize_pem()).expect("written");
        let replica = |id, host| {
            format!(
                "- {{ id: {id}, host: {host}, port: 1, internal_port: 2, web_port: 443, web_url: 'https://host{id}.chat.example' }}\n"
            )
        };
        let replicas = replica(1, first_host) + &replica(2, "203.0.113.2");
        fs::write(&config, format!("secret: {SECRET}\ntls: {{ cert: c.pem, key: c.pem }}\nreplicas:\n{replicas}"))
            .expect("written");
        let (code, printed) = plainsong(&config, &["check-config"]);
        assert_eq!(code, Some(0), "{printed}");
        let unnamed = printed.split("it does not name ").skip(1).map(|rest| rest[..5].to_owned());
        unnamed.collect::<Vec<_>>()
    };
    assert!(warnings("127.0.0.1", ["host1.chat.example", "chat.example"]).is_empty());
    assert_eq!(warnings("127.0.0.1", ["host2.chat.example", "chat.example"]), ["host1"]);
    assert!(
        warnings("203.0.113.1", ["host2.chat.example", "chat.example"]).is_empty(),
        "behind a NAT, it may be host 2"
    );
    assert_eq!(warnings("203.0.113.1", ["other.example", "chat.example"]), ["host1", "host2"]);
}

/// Writes a config for one replica on loopback that does not run.
fn write_config(config: &Path, more: &str) {
    let ports = free_ports(2).expect("free ports");
    let replicas = format!("replicas: [{{ id: 1, host: 127.0.0.1, port: {}, internal_port: {} }}]", ports[0], ports[1]);
    fs::write(config, format!("{replicas}\n{more}\n")).expect("written");
}

#[test]
fn a_secret_that_is_pasted_in_place_of_its_file_is_never_printed() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let config = folder.path().join("config.yaml");
    for setting in [format!("secret_file: {SECRET}"), format!("tls: {{ cert: config.yaml, key: {SECRET} }}")] {
        write_config(&config, &setting);
        for words in [&["check-config"][..], &["check-config", "--print"], &["report"], &["server", "-i", "1"]] {
            let (_, printed) = plainsong(&config, words);
            assert!(!printed.contains(SECRET) && printed.contains("takes the name of a file"), "{words:?}: {printed}");
        }
        // An earlier release has written it to the host's log.
        let log = folder.path().join("log");
        fs::write(&log, format!("cannot read {SECRET}\n")).expect("written");
        let (_, printed) = plainsong(&config, &["report", "--via", &format!("cat {}; true {{id}}", log.display())]);
        assert!(!printed.contains(SECRET) && printed.contains("cannot read (hidden)"), "{printed}");
    }
}

#[test]
#[ignore = "slow"]
fn a_report_hides_the_secret_that_another_host_prints_and_does_not_wait_for_each_command_that_hangs() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let config = folder.path().join("config.yaml");
    write_config(&config, &format!("secret: {SECRET}"));
    // This host runs an earlier release, and hangs after its first command.
    let host = folder.path().join("host.sh");
    fs::write(&host, format!("case \"$*\" in *--version) echo {SECRET} ;; *) exec tail -f /dev/null ;; esac"))
        .expect("written");
    let began = Instant::now();
    let (code, printed) = plainsong(&config, &["report", "--via", &format!("sh {} {{id}}", host.display())]);
    assert!(code == Some(0) && printed.contains("--version\n(hidden)\n") && !printed.contains(SECRET), "{printed}");
    assert_eq!(printed.matches("it did not finish within 15 s").count(), 4, "{printed}");
    assert!(began.elapsed() < Duration::from_secs(45), "the commands run at the same time");
}

#[test]
#[ignore = "slow"]
fn the_online_check_passes_a_healthy_cluster_and_names_what_is_wrong_with_another() {
    let push_port = free_ports(1).expect("a free port")[0];
    let options = ClusterOptions { replicas: 3, extra: format!("push: {{ hosts: ['127.0.0.1:{push_port}'] }}") };
    let start =
        Cluster::start_on(Path::new(BINARY), &options, &Host::loopback(3), |cluster| cluster.add_ports("web_port"));
    let mut cluster = start.expect("it starts");
    let config = cluster.config();
    let check = |config: &Path, code, expected: &[&str]| {
        let (found, printed) = plainsong(config, &["check-config", "--online"]);
        assert!(found == Some(code) && expected.iter().all(|line| printed.contains(line)), "{found:?}: {printed}");
    };
    let push = format!("warning: the push service 127.0.0.1:{push_port} cannot be reached");
    check(&config, 0, &["ok: replicas 2 and 3 are linked", "ok: replica 3 (127.0.0.1): its clock agrees", &push]);

    let text = fs::read_to_string(&config).expect("it exists");
    let other = config.with_file_name("other.yaml");
    let lines = text.lines().filter(|line| !line.starts_with("secret"));
    fs::write(&other, lines.map(|line| format!("{line}\n")).collect::<String>() + "secret: " + SECRET)
        .expect("written");
    check(&other, 1, &["problem: replica 1 (127.0.0.1): `internal_port` refuses this machine's config or secret"]);
    let (code, printed) = plainsong(&other, &["account", "list"]);
    assert!(
        code == Some(69) && printed.contains("use the config and the secret") && !printed.contains("start the"),
        "{printed}"
    );
    fs::write(&other, text.replace("id: 1,", "id: 0,").replace("id: 2,", "id: 1,").replace("id: 0,", "id: 2,"))
        .expect("written");
    check(&other, 1, &["problem: replica 1 (127.0.0.1): replica 2 answers there"]);

    let web = cluster.port(3, "web_port").expect("it has one");
    cluster.kill(3).expect("it is killed");
    check(&config, 1, &["problem: replica 3 (127.0.0.1): 127.0.0.1 refuses all connections"]);

    // In its place answers a web server whose clock is an hour ahead. The first connection only tests the port.
    let listener = TcpListener::bind(web).expect("the port is free");
    let server = thread::spawn(move || {
        for mut stream in listener.incoming().take(2).flatten() {
            let date = httpdate::fmt_http_date(SystemTime::now() + Duration::from_secs(3630));
            let _ = stream.read(&mut [0; 1024]);
            let _ = write!(stream, "HTTP/1.1 200 OK\r\nDate: {date}\r\nContent-Length: 0\r\n\r\n");
        }
    });
    check(&config, 1, &["problem: replica 3 (127.0.0.1): its clock is 36", "s ahead of this machine's"]);
    server.join().expect("it has answered");
}

fn one_replica() -> Cluster {
    Cluster::start(Path::new(BINARY), &ClusterOptions { replicas: 1, extra: String::new() }).expect("it starts")
}

#[test]
#[ignore = "slow"]
fn status_shows_the_last_backup_and_an_outdated_config() {
    let cluster = one_replica();
    let config = cluster.config();
    let status = || plainsong(&config, &["status"]);
    assert!(!status().1.contains("other settings"), "{:?}", status());
    let folder = tempfile::tempdir().expect("a temporary folder");
    let series = folder.path().to_str().expect("UTF-8");
    let old = format!("{series}/2020-01-01-000000");
    assert_eq!(plainsong(&config, &["backup", "-i", "1", "--to", &old]).0, Some(0));
    assert_eq!(plainsong(&config, &["backup", "-i", "1", "--to", series, "--keep", "1"]).0, Some(0));
    assert!(!Path::new(&old).exists() && fs::read_dir(series).expect("a folder").count() == 1);
    fs::write(&config, fs::read_to_string(&config).expect("it exists") + "\naway: { after_minutes: 7 }\n")
        .expect("written");
    let has_backup = || Some(status()).filter(|(_, printed)| printed.contains("last backup: 0 min ago on replica 1"));
    let (code, printed) =
        drill::wait_until("the backup is shown", Duration::from_secs(50), has_backup).expect("in time");
    assert!(code == Some(0) && printed.contains("are in force on replica 1:"), "{printed}");
}

#[test]
#[ignore = "slow"]
fn a_new_account_gets_its_ticket_even_if_a_private_room_refuses_it() {
    let cluster = one_replica();
    let connect = || cluster.connect(1, Duration::from_secs(60)).expect("it serves");
    let mut ann = connect();
    for request in ["create|ann", "join|#ops", "set|#ops|access|closed"] {
        assert!(ann.request(request).expect("an answer").is_ok(), "{request}");
    }
    let (code, printed) =
        plainsong(&cluster.config(), &["account", "create", "cron", "--ticket", "--join", "#ops", "--join", "#log"]);
    assert!(
        code == Some(1) && printed.contains("cron has joined #log") && printed.contains("have a member add cron"),
        "{printed}"
    );
    let ticket = printed.lines().next().expect("the first line");
    assert!(connect().request(&format!("login|cron|{ticket}")).expect("an answer").is_ok(), "{printed}");
}
