//! A real nginx in front of the web ports, with the manual's configs.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::process::Command;

use drill::recipes::{FAILOVER_PROXY, Recipe};
use drill::{Cluster, free_ports, wait_until};

use crate::messaging::web::{Page, get, http, post, web};
use crate::paging::http::Team;
use crate::support::harness::{Killed, PATIENCE, last_follower, together, with_web_ports};

const RECIPE: Recipe = Recipe(include_str!("../../../docs/hosting/proxy.md"), "listen 443");
/// The site in the recipe.
const SITE: &str = "https://chat.example";

/// A running nginx with one of the manual's configs, but other addresses, and without TLS. It ends with this value.
pub struct Nginx {
    pub address: SocketAddr,
    _program: Killed,
    folder: tempfile::TempDir,
}

impl Nginx {
    /// Starts the proxy in front of all replicas.
    pub fn in_front_of(cluster: &Cluster) -> Self {
        Self::start_site(RECIPE.text(), [1, 2, 3].map(|id| web(cluster, id)))
    }

    /// Starts the proxy of one host.
    pub fn on_host(cluster: &Cluster, id: u16) -> Self {
        let is_kept =
            |line: &&str| !["Delete this line", "10.0.0.2", "10.0.0.3"].iter().any(|part| line.contains(part));
        Self::start_site(&Vec::from_iter(RECIPE.text().lines().filter(is_kept)).join("\n"), [web(cluster, id); 3])
    }

    /// Starts the failover proxy of a sender.
    pub fn at_sender(cluster: &Cluster) -> Self {
        let mut config = FAILOVER_PROXY.text().replace("https://", "http://");
        for id in cluster.ids() {
            config = config.replace(&format!("host{id}.chat.example:443"), &web(cluster, id).to_string());
        }
        Self::start(&config, "127.0.0.1:8480")
    }

    fn start_site(recipe: &str, replicas: [SocketAddr; 3]) -> Self {
        let lines = Vec::from_iter(recipe.lines().filter(|line| !line.contains("ssl_certificate")));
        let mut config = lines.join("\n").replace("/var/log/nginx/", "").replace("$host;", "chat.example;");
        for (id, replica) in (1..).zip(replicas) {
            config = config.replace(&format!("10.0.0.{id}:8001"), &replica.to_string());
        }
        Self::start(&config, "443 ssl")
    }

    /// Starts nginx at a free address, which replaces `listen` in the config.
    fn start(config: &str, listen: &str) -> Self {
        assert!(config.contains(listen), "{config}");
        let folder = tempfile::tempdir().expect("a temporary folder");
        let address = SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a free port")[0]));
        let site = config.replace(listen, &address.to_string());
        let temporary =
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|of| format!("{of}_temp_path {of};\n")).concat();
        let ours = "access_log default.log; add_header X-Replica $upstream_addr always;";
        let config =
            format!("daemon off; master_process off; pid pid; events {{}}\nhttp {{ {ours}\n{temporary}{site}}}\n");
        fs::write(folder.path().join("nginx.conf"), config).expect("written");
        let mut command = Command::new("nginx");
        command.arg("-p").arg(folder.path()).args(["-c", "nginx.conf", "-e", "errors"]);
        command.stderr(fs::File::create(folder.path().join("stderr")).expect("created"));
        let nginx = Self { address, _program: Killed(command.spawn().expect("it starts")), folder };
        let started = wait_until("nginx is up", PATIENCE, || TcpStream::connect(address).ok());
        assert!(started.is_ok(), "{}", nginx.logs());
        nginx
    }

    fn logs(&self) -> String {
        let read = |name| fs::read_to_string(self.folder.path().join(name)).unwrap_or_default();
        ["plainsong.log", "default.log", "errors", "stderr"].map(read).concat()
    }
}

#[test]
#[ignore = "needs nginx"]
fn both_proxies_keep_the_key_of_a_sender_and_join_the_copies_of_alertmanager() {
    let _turn = together();
    let cluster = with_web_ports("");
    let mut team = Team::new(&cluster, "ops");
    let path = format!("/rooms/ops?key={}", team.create_key("post", "monitor"));
    let [site, failover] = [Nginx::in_front_of(&cluster), Nginx::at_sender(&cluster)];
    let notification = include_str!("../../senders/alertmanager.json");
    for (nginx, query, headers, body) in [
        (&site, "", "Idempotency-Key: one\r\n", "first"),
        (&failover, "", "Idempotency-Key: two\r\n", "second"),
        (&site, "&alertmanager", "", notification),
    ] {
        let [original, copy] = [(); 2].map(|()| post(nginx.address, &format!("{path}{query}"), headers, body));
        assert_eq!((original.0, &original.2), (200, &copy.2));
    }
}

#[test]
#[ignore = "needs nginx"]
fn a_replica_that_hangs_loses_no_message_and_gets_neither_its_upload_repeated_nor_its_websocket_cut() {
    let _turn = together();
    let mut cluster = with_web_ports(&format!("web: {{ origins: [{SITE}] }}"));
    let mut team = Team::new(&cluster, "ops");
    let path = format!("/rooms/ops?key={}", team.create_key("post", "job"));
    let nginx = Nginx::in_front_of(&cluster);
    // nginx uses the replicas in turn, so one of three requests goes to the one that hangs.
    let mut pages = [(); 3].map(|()| Page::open(nginx.address, Some(SITE)).expect("it is let in"));
    for page in &mut pages {
        assert!(page.line().starts_with("hello|"));
    }
    let frozen = last_follower(&cluster, cluster.await_leader().expect("it has one"));
    cluster.pause(frozen).expect("it runs");
    let upload = format!("POST {path}&file=a.txt");
    let uploads = [(); 3].map(|()| http::begin(nginx.address, &upload, "", 1).expect("nginx listens"));
    let send = |mut upload: TcpStream| upload.write_all(b"a").map(|()| upload).expect("nginx reads");
    let uploads = uploads.map(send);
    let replicas_tried =
        |head: &str| head.lines().find(|line| line.contains("x-replica")).map(|line| line.split(',').count());
    let tries = ["a", "b", "c"].map(|text| {
        let (status, head, body) = post(nginx.address, &path, "", text);
        assert_eq!(status, 200, "{body}");
        replicas_tried(&head)
    });
    assert!(tries.iter().any(|count| *count > Some(1)), "{tries:?}");
    cluster.resume(frozen).expect("it is paused");
    for upload in uploads {
        assert_eq!(replicas_tried(&http::finish(upload, b"").1), Some(1));
    }
    for page in &mut pages {
        assert_eq!(page.asks("ping|still"), "ok|ping|still");
    }
}

#[test]
#[ignore = "needs nginx"]
fn with_a_proxy_on_each_host_a_late_copy_of_a_recovery_does_not_close_the_next_outage() {
    let _turn = together();
    let cluster = with_web_ports("");
    let mut team = Team::new(&cluster, "ops");
    let path = format!("/hooks/json/{}", team.create_page_key("monitor"));
    let [early, late] = [1, 2].map(|id| Nginx::on_host(&cluster, id));
    for (nginx, state) in [(&early, "alerting"), (&early, "ok"), (&early, "alerting"), (&late, "ok")] {
        let body = format!(r#"{{"alert_uid": "db1", "state": "{state}"}}"#);
        assert_eq!(post(nginx.address, &path, "", &body).0, 200);
    }
    assert_eq!(team.incidents().len(), 1);
}

#[test]
#[ignore = "needs nginx"]
fn web_client_and_websocket_stay_available_behind_a_proxy_while_each_replica_restarts() {
    let _turn = together();
    let mut cluster = with_web_ports(&format!("web: {{ origins: [{SITE}], proxies: [127.0.0.1] }}"));
    let nginx = Nginx::in_front_of(&cluster);
    let at = nginx.address;

    let looks = |when: &str| {
        let (status, _, body) = get(at, "/", "");
        assert!(status == 200 && body.contains("<title>"), "{when}: {status} {body}\n{}", nginx.logs());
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
    let logs = nginx.logs();
    assert!(logs.contains("POST /hooks 4") && !logs.contains("hush") && !logs.contains(&team.ticket), "{logs}");
}

/// Puts the word `hush` wherever a route takes a secret, and where a mistyped URL would have one.
fn send_secrets(at: SocketAddr) {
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
