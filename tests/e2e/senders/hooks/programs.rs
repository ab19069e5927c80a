//! Real senders, each with a URL for every host: Gitea, Apprise, and moto's emulation of Amazon SNS.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use drill::{Cluster, free_ports, wait_until};
use serde_json::{Value, json};

use super::{sample, texts_of};
use crate::messaging::web::{basic, http, web};
use crate::paging::http::Team;
use crate::support::harness::{Killed, PATIENCE, said, shared};

const TOOLS: &str = env!("CARGO_TARGET_TMPDIR");
/// The user and the group `nobody`.
const NOBODY: u32 = 65_534;

fn hook_urls(cluster: &Cluster, scheme: &str, sender: &str, key: &str) -> [String; 3] {
    [1, 2, 3].map(|id| format!("{scheme}://{}/hooks/{sender}/{key}", web(cluster, id)))
}

fn free_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a free port")[0]))
}

/// Prepares a program without the user's proxies and credentials.
fn command(program: impl AsRef<Path>) -> Command {
    let mut command = Command::new(program.as_ref());
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default()).stdin(Stdio::null());
    command
}

fn python_program(package: &str, name: &str) -> Command {
    let mut command = command(format!("{TOOLS}/{package}/bin/{name}"));
    command.env("PYTHONPATH", format!("{TOOLS}/{package}"));
    command
}

#[track_caller]
fn run(command: &mut Command) {
    let output = command.output().expect("the program is installed");
    assert!(output.status.success(), "{}", said(&output));
}

/// Starts a server, and waits until it answers at `path`. Its output goes to the file `log`.
fn serve(command: &mut Command, log: &Path, at: SocketAddr, path: &str) -> Killed {
    let file = File::create(log).expect("the folder exists");
    let starting = command.stdout(file.try_clone().expect("it is open")).stderr(file).spawn();
    let mut server = Killed(starting.expect("the program is installed"));
    let is_ready = || {
        assert!(server.0.try_wait().expect("our own child").is_none(), "{:?}", fs::read_to_string(log));
        http::try_send(at, &format!("GET {path}"), "", b"").ok().filter(|(status, ..)| *status == 200)
    };
    wait_until("the server is ready", PATIENCE, is_ready).expect("it starts");
    server
}

#[test]
#[ignore = "needs Apprise"]
fn apprise_posts_and_pages_once() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-apprise");
    for (purpose, kind, unresolved) in [("post", "failure", 0), ("page", "success", 0), ("page", "failure", 1)] {
        let name = format!("apprise-{purpose}-{kind}");
        let urls = hook_urls(&cluster, "json", "json", &team.create_key(purpose, &name));
        let arguments = ["-t", "Backup", "-b", "Köln: disk 3\nis full", "-n", kind];
        run(python_program("apprise", "apprise").env("LC_ALL", "C.UTF-8").args(arguments).args(urls));
        assert_eq!(texts_of(&mut team, &name), ["Backup\nKöln: disk 3\nis full"]);
        assert_eq!(team.incidents().len(), unresolved);
    }
}

#[test]
#[ignore = "needs moto"]
fn an_alarm_through_sns_makes_one_incident_and_its_recovery_resolves_it() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-moto");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let at = free_address();
    let mut server = python_program("moto", "moto_server");
    server.env("AWS_EC2_METADATA_DISABLED", "true").args(["-H", "127.0.0.1", "-p", &at.port().to_string()]);
    let _server = serve(&mut server, &folder.path().join("log"), at, "/moto-api/");
    // moto takes the service from this header, and checks no signature.
    let headers = "Authorization: AWS4-HMAC-SHA256 Credential=test/20270101/eu-west-1/sns/aws4_request\r\n\
                   Content-Type: application/x-www-form-urlencoded\r\n";
    let call = |action: &str, last_value: &str| {
        let encoded: String = last_value.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let topic = "TopicArn=arn:aws:sns:eu-west-1:123456789012:alarms";
        let (status, _, body) = http::post(at, "/", headers, &format!("{topic}&Action={action}={encoded}"));
        assert_eq!(status, 200, "{body}");
    };
    call("CreateTopic&Name", "alarms");
    for url in hook_urls(&cluster, "http", "sns", &team.create_page_key("hook-cloudwatch")) {
        call("Subscribe&Protocol=http&Endpoint", &url);
    }
    // moto's alarms have no actions, so the test publishes what CloudWatch would. It is delivered before moto answers.
    let alarms = sample("sns").map(|body| serde_json::from_str::<Value>(&body).expect("it is JSON")["Message"].take());
    for (alarm, unresolved) in alarms.iter().zip([1, 0]) {
        call("Publish&Message", alarm.as_str().expect("a text"));
        assert_eq!(team.incidents().len(), unresolved);
    }
    call("Publish&Subject=Export&Message", "It has failed.");
    assert_eq!(team.incidents().len(), 1);
    let texts = texts_of(&mut team, "hook-cloudwatch");
    assert!(texts.len() == 2 && texts[0].starts_with("queue-4711\n"), "{texts:?}");
    assert!(texts[1].starts_with("Export\nIt has failed.\n") && !texts.concat().contains("nsubscribe"), "{texts:?}");
}

/// A running Gitea with the users ann and bob.
struct Gitea {
    at: SocketAddr,
    _server: Killed,
    _folder: tempfile::TempDir,
}

impl Gitea {
    fn start() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let home = folder.path();
        let at = free_address();
        let config = format!(
            "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {}\nROOT_URL = http://{at}/\nDISABLE_SSH = true\nOFFLINE_MODE = true\n\
             [database]\nDB_TYPE = sqlite3\nSQLITE_JOURNAL_MODE = WAL\n[security]\nINSTALL_LOCK = true\nPASSWORD_HASH_ALGO = pbkdf2_v1\n\
             [webhook]\nALLOWED_HOST_LIST = loopback\nDELIVER_TIMEOUT = 60\n[cron.update_checker]\nENABLED = false\n\
             [oauth2]\nENABLED = false\n[indexer]\nISSUE_INDEXER_TYPE = db\n[queue]\nTYPE = channel\n",
            at.port()
        );
        fs::write(home.join("app.ini"), config).expect("written");
        // Gitea must not run as root, and another user may be unable to reach the repository.
        let is_root = rustix::process::geteuid().is_root();
        let folders = format!("{TOOLS}/gitea/bin:{}", std::env::var("PATH").unwrap_or_default());
        let program = std::env::split_paths(&folders).map(|folder| folder.join("gitea")).find(|path| path.exists());
        run(command("cp").arg(program.expect("Gitea is installed")).arg(home));
        if is_root {
            for path in [home, &home.join("app.ini")] {
                chown(path, Some(NOBODY), Some(NOBODY)).expect("root may");
            }
        }
        let gitea = |arguments: &str| {
            let mut command = command(home.join("gitea"));
            command.current_dir(home).env("HOME", home).env("USER", "git").arg("--config").arg(home.join("app.ini"));
            if is_root {
                command.uid(NOBODY).gid(NOBODY);
            }
            command.args(arguments.split(' '));
            command
        };
        run(&mut gitea("migrate"));
        for name in ["ann", "bob"] {
            let account = format!("--username {name} --email {name}@git.example --password long-secret");
            run(&mut gitea(&format!("admin user create {account} --must-change-password=false")));
        }
        let server = serve(&mut gitea("web"), &home.join("log.txt"), at, "/api/healthz");
        Self { at, _server: server, _folder: folder }
    }

    /// Calls the API, and repeats the call while Gitea is still checking whether a pull request can be merged.
    #[track_caller]
    fn call(&self, user: &str, request: &str, body: &Value) {
        let headers = basic(&format!("{user}:long-secret")) + "Content-Type: application/json\r\n";
        let request = request.replacen(' ', " /api/v1", 1);
        let calling =
            || Some(http::send(self.at, &request, &headers, body.to_string().as_bytes())).filter(|it| it.0 != 405);
        let (status, _, text) = wait_until(&request, PATIENCE, calling).expect("it is allowed");
        assert!(status < 300, "{request}: {status} {text}");
    }
}

#[test]
#[ignore = "needs Gitea"]
fn gitea_posts_one_line_for_each_event_that_matters() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-gitea");
    let gitea = Gitea::start();
    let repo = |user, request: &str, body| gitea.call(user, &request.replacen(' ', " /repos/ann/shop", 1), &body);
    gitea.call("ann", "POST /user/repos", &json!({ "name": "shop", "auto_init": true, "default_branch": "main" }));
    let urls = hook_urls(&cluster, "http", "github", &team.create_key("post", "hook-forge"));
    for (url, content_type) in urls.iter().zip(["json", "form", "json"]) {
        let events = ["create", "push", "issues", "issue_comment", "pull_request", "release"];
        let config = json!({ "url": url, "content_type": content_type });
        repo("ann", "POST /hooks", json!({ "type": "gitea", "active": true, "events": events, "config": config }));
    }
    repo("bob", "POST /issues", json!({ "title": "@all Wrong prices" }));
    repo("ann", "POST /issues/1/comments", json!({ "body": "I will look." }));
    repo("ann", "POST /contents/prices", json!({ "content": "MQ==", "message": "Round", "new_branch": "fix" }));
    repo("ann", "POST /pulls", json!({ "title": "WIP: Round", "head": "fix", "base": "main" }));
    repo("ann", "PATCH /pulls/2", json!({ "title": "Round" }));
    repo("bob", "POST /pulls/2/reviews", json!({ "event": "APPROVED" }));
    repo("ann", "POST /pulls/2/merge", json!({ "Do": "squash", "MergeTitleField": "Round prices" }));
    repo("ann", "PATCH /issues/1", json!({ "state": "closed" }));
    repo("ann", "POST /releases", json!({ "tag_name": "v1", "name": "First" }));

    let site = format!("http://{}/ann/shop", gitea.at);
    let expected = [
        format!("ann asks for a review of pull request #2: Round {site}/pulls/2"),
        format!("ann closed issue #1: @all Wrong prices {site}/issues/1"),
        format!("ann merged pull request #2: Round {site}/pulls/2"),
        format!("ann pushed 1 commit to main: Round prices {site}/compare/"),
        format!("ann released v1: First {site}/releases/tag/v1"),
        format!("bob approved pull request #2: Round {site}/pulls/2"),
        format!("bob opened issue #1: @all Wrong prices {site}/issues/1"),
    ]
    .map(|line| format!("ann/shop: {line}"));
    let mut lines = Vec::new();
    let have_all_come = || {
        lines = texts_of(&mut team, "hook-forge");
        expected.iter().all(|start| lines.iter().any(|line| line.starts_with(start))).then_some(())
    };
    let waited = wait_until("all events arrive", PATIENCE, have_all_come);
    assert!(waited.is_ok() && lines.len() == expected.len(), "{lines:#?}");
}
