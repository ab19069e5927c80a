//! A real nginx in front of the web ports, with the config of docs/hosting/proxy.md.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use drill::{free_ports, wait_until};

use crate::harness::{Killed, PATIENCE, together, with_web_ports};
use crate::oncall_http::Team;
use crate::web::{Page, get, post, web};

const PAGE: &str = include_str!("../../docs/hosting/proxy.md");
/// The site on the page.
const SITE: &str = "https://chat.example";

#[test]
#[ignore = "needs nginx"]
fn web_client_and_websocket_stay_available_behind_a_proxy_while_each_replica_restarts() {
    let _turn = together();
    let mut cluster = with_web_ports(&format!("web: {{ origins: [{SITE}], proxies: [127.0.0.1] }}"));
    let folder = tempfile::tempdir().expect("a temporary folder");
    let at = std::net::SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a free port")[0]));
    let (_, site) = PAGE.split_once("```nginx\n").expect("the page has a config");
    let mut site = site.split_once("```").expect("it ends").0.to_owned();
    for (on_page, here) in [
        ("10.0.0.1:8001", web(&cluster, 1).to_string()),
        ("10.0.0.2:8001", web(&cluster, 2).to_string()),
        ("10.0.0.3:8001", web(&cluster, 3).to_string()),
        // Without a certificate: what nginx does with it is not ours.
        ("listen 443 ssl;", format!("listen {at};")),
        ("/var/log/nginx/", String::new()),
        // The test uses an address.
        ("$host;", "chat.example;".to_owned()),
        ("  ssl_certificate /etc/nginx/fullchain.pem;\n", String::new()),
        ("  ssl_certificate_key /etc/nginx/privkey.pem;\n", String::new()),
    ] {
        assert!(site.contains(on_page), "{on_page}");
        site = site.replace(on_page, &here);
    }
    let temporary =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|of| format!("{of}_temp_path {of};\n")).concat();
    let ours = "access_log default.log; add_header X-Replica $upstream_addr;";
    let config = format!("daemon off; master_process off; pid pid; events {{}}\nhttp {{ {ours}\n{temporary}{site}}}\n");
    fs::write(folder.path().join("nginx.conf"), config).expect("written");
    let mut nginx = Command::new("nginx");
    nginx
        .arg("-p")
        .arg(folder.path())
        .args(["-c", "nginx.conf", "-e", "errors"])
        .stderr(fs::File::create(folder.path().join("stderr")).expect("created"));
    let _nginx = Killed(nginx.spawn().expect("it starts"));
    wait_until("nginx is up", PATIENCE, || std::net::TcpStream::connect(at).ok()).expect("its config is good");

    let looks = |when: &str| {
        let (status, _, body) = get(at, "/", "");
        let errors = || fs::read_to_string(folder.path().join("errors")).unwrap_or_default();
        assert!(status == 200 && body.contains("<title>"), "{when}: {status} {body}\n{}", errors());
        let mut page = Page::open(at, Some(SITE)).unwrap_or_else(|status| panic!("{when}: {status}"));
        assert!(page.line().starts_with("hello|"), "{when}");
        assert_eq!(page.asks("ping|x"), "ok|ping|x", "{when}");
        page
    };
    // With `ip_hash`, all files of a visitor are of one release.
    let replica_of = |path| get(at, path, "").1.lines().find(|line| line.contains("x-replica")).map(str::to_owned);
    let replicas = BTreeSet::from(["/", "/main.js", "/worker.js", "/style.css"].map(replica_of));
    assert!(replicas.len() == 1 && !replicas.contains(&None), "{replicas:?}");
    // A page that leaves its replica must reach another one.
    let greetings: BTreeSet<_> = (0..3).map(|_| Page::open(at, Some(SITE)).expect("it is let in").line()).collect();
    assert_eq!(greetings.len(), 3, "{greetings:?}");
    // The paths for on-call paging reach a replica unchanged.
    let team = Team::new(&cluster, "köln");
    let login = format!("as=k%C3%B6ln&ticket={}", team.ticket);
    let key = team.routing_key().replace('ö', "%C3%B6");
    let event = format!(r#"{{"routing_key":"{key}","event_action":"resolve","dedup_key":"db1"}}"#);
    let statuses = || {
        [
            post(at, &format!("/rooms/k%C3%B6ln/incidents?dedup=db1&{login}"), "", "disk 3 is full").0,
            post(at, "/v2/enqueue", "", &event).0,
            get(at, &format!("/ping/{key}/backup/0"), "").0,
            get(at, &format!("/rooms/k%C3%B6ln/oncall.ics?{login}"), "").0,
        ]
    };
    let answered = || Some(statuses()).filter(|statuses| statuses.iter().all(|status| *status < 503));
    assert_eq!(wait_until("the replicas serve", PATIENCE, answered).expect("they do"), [200, 202, 200, 200]);
    for id in 1..=3 {
        let mut open = looks("before");
        cluster.terminate(id).expect("it ran");
        looks("while it is down");
        looks("again");
        send_secrets(at);
        cluster.restart(id).expect("it starts");
        cluster.await_whole().expect("it votes again");
        // The page that was open is still there, unless it was at that replica: then it is told so.
        let line = open.asks("ping|still");
        assert!(line == "ok|ping|still" || line.starts_with("bye|DRAINING|"), "{line}");
    }
    let logs = ["plainsong.log", "default.log", "errors", "stderr"]
        .map(|name| fs::read_to_string(folder.path().join(name)).unwrap_or_default())
        .concat();
    assert!(logs.contains("POST /hooks 4") && !logs.contains("hush") && !logs.contains(&team.ticket), "{logs}");
}

/// Puts the word `hush` wherever a route takes a secret, and where a mistyped URL would have one.
fn send_secrets(at: std::net::SocketAddr) {
    let headers = "Authorization: Basic aHVzaDpodXNo\r\nReferer: https://chat.example/?code=hush\r\n";
    for path in [
        "/hooks/sns/hush",
        "/ping/hush/job",
        "/rooms/ops?key=hush",
        "/rooms/ops/incidents?key=hush",
        "/users/ann?as=a&ticket=hush",
        "/v2/enqueue?key=hush",
        "/rooms/ops/oncall.ics?key=hush",
        "/users/ann/oncall.ics?key=hush",
        "/files/7?as=a&ticket=hush",
        "/?code=hush",
        "/hush",
    ] {
        get(at, path, headers);
        post(at, path, headers, "");
    }
}
