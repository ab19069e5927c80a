//! Follows docs/hosting/containers.md and docs/reference/one-machine.md with a real engine, and with the image that the release workflow
//! saves.

use std::fs;

use drill::wait_until;

use crate::PATIENCE;
use crate::engine::{Engine, SOURCE, with_engine};
use crate::program::package;

const PAGES: [&str; 2] =
    [include_str!("../../docs/hosting/containers.md"), include_str!("../../docs/reference/one-machine.md")];
const SECRET: &str = "9f86d081884c7d659a2feaa0c55ad015";
/// The addresses of the manual's three hosts, in a network of the test.
const HOSTS: [(u8, &str); 3] = [(1, "10.0.0.11"), (2, "10.0.0.12"), (3, "10.0.0.13")];

/// Returns the first script after `heading` in the manual that contains `words`.
pub fn section(heading: &str, words: &str) -> &'static str {
    let found = PAGES.iter().find_map(|page| page.split_once(heading));
    let (_, text) = found.unwrap_or_else(|| panic!("no page has {heading}"));
    let mut scripts = text.split("```sh\n").skip(1).filter_map(|block| Some(block.split_once("\n```")?.0));
    scripts.find(|script| script.contains(words)).unwrap_or_else(|| panic!("no script has {words}"))
}

/// Answers the question of a restore in advance.
fn unattended(script: &str) -> String {
    script.replace(" -it", "").replace("--whole-cluster", "--whole-cluster --yes")
}

/// Returns the HTTP status with which the published `url` answers a page from `origin` that asks for a WebSocket.
fn websocket_status(url: &str, origin: &str) -> u16 {
    use tungstenite::client::IntoClientRequest as _;

    let mut request = format!("{}/lines", url.replacen("http", "ws", 1)).into_client_request().expect("a URL");
    request.headers_mut().insert("Origin", origin.parse().expect("a header"));
    match tungstenite::connect(request) {
        Ok((_, response)) => response.status().as_u16(),
        Err(tungstenite::Error::Http(response)) => response.status().as_u16(),
        Err(error) => panic!("{url}: {error}"),
    }
}

/// Checks that `url` has the web client, and accepts connections only from that.
pub fn assert_serves_a_browser(engine: &Engine, url: &str) {
    engine.await_success(&format!("curl -fsS {url}/health"));
    assert!(engine.run(&format!("curl -fsS {url}/")).contains("id=\"gate\""));
    assert_eq!(websocket_status(url, url), 101);
    assert_eq!(websocket_status(url, "http://other.example"), 403);
}

/// Makes the image as the release workflow does, and loads it from the saved file.
fn load_released_image(engine: &Engine) {
    engine.run(&format!(
        "'{SOURCE}/.ci/image' 1.2.3 saved
         docker rmi plainsong:1.2.3
         docker load -i saved/plainsong-1.2.3-image-$(uname -m).tar.gz
         docker tag plainsong:1.2.3 plainsong"
    ));
}

fn await_log(engine: &Engine, container: &str, words: &str) -> String {
    let found = wait_until(words, PATIENCE, || {
        Some(engine.run(&format!("docker logs {container}"))).filter(|log| log.contains(words))
    });
    found.expect("the log says so")
}

/// Returns the ports of a container that other machines reach, once its replica serves.
fn open_ports(engine: &Engine, container: &str) -> Vec<u16> {
    engine.await_success(&format!("docker exec {container} plainsong status"));
    let address = engine.run(&format!("docker inspect --format '{{{{.NetworkSettings.IPAddress}}}}' {container}"));
    let is_open = |port: &u16| std::net::TcpStream::connect((address.trim(), *port)).is_ok();
    [5001, 7001, 8001].into_iter().filter(is_open).collect()
}

fn check_one_replica(engine: &Engine) {
    engine.run("docker run -d --name plain -v plainsong:/var/lib/plainsong plainsong");
    assert_eq!(open_ports(engine, "plain"), [0; 0]);
    await_log(engine, "plain", "-e PLAINSONG_URL=http://localhost:8001");
    assert!(engine.run("docker exec plain plainsong backup -i 1 --to /backups --keep 2").contains("WILL BE LOST"));
    engine.run("docker rm -f plain");

    engine.run(section("## One replica", "docker run"));
    assert_serves_a_browser(engine, "http://localhost:8001");
    assert_eq!(open_ports(engine, "plainsong"), [8001]);
    assert_eq!(create_account("http://localhost:8001", "ann"), "ok|create|ann");
    let status = engine.run("docker exec plainsong plainsong status");
    assert!(
        status.contains("last backup: none") && !status.contains("other settings") && !status.contains("apply"),
        "{status}"
    );
    assert!(!engine.run(section("## Backups", "--keep")).contains("warning"));
    engine.run(&format!(
        "echo 'request_timeout_ms: 4321' >> config/config.yaml; {}",
        section("## Changing", "check-config")
    ));
    engine.run("docker rm -f plainsong");

    // The same volume, behind a proxy.
    engine.run(&section("## One replica", "docker run").replace("=http://localhost:8001", "=https://chat.example"));
    engine.await_success("curl -fsS -H 'Host: chat.example' http://localhost:8001/health");
    let accepted = || (websocket_status("http://localhost:8001", "https://chat.example") == 101).then_some(());
    wait_until("the new origin is accepted", PATIENCE, accepted).expect("the variable names it");
    assert!(create_account("http://localhost:8001", "bob").starts_with("err|FORBIDDEN|"));
    await_log(engine, "plainsong", "sign-up is closed");
    let kept = engine.run("docker exec plainsong plainsong check-config --print");
    assert!(kept.contains("request_timeout_ms: 4321") && kept.contains("names: members"), "{kept}");
    engine.await_success("docker exec plainsong plainsong status | grep 'min ago on replica 1'");
    assert_eq!(
        engine.run("docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' plainsong"),
        "unless-stopped\n"
    );
    engine.run("docker exec plainsong plainsong account create cyd --generate");
    let restore = unattended(section("## One replica", "--volumes-from"));
    let refused = engine.run(&restore.replace("docker run", "! docker run"));
    assert!(refused.contains("new accounts: 1 (cyd)"), "{refused}");
    engine.run(&restore.replace("--yes", "--yes --ignore-newer"));
    engine.await_success("docker exec plainsong plainsong status --check");
    assert_eq!(engine.run("docker exec plainsong plainsong account list | cut -f1"), "ann\n");
    engine.run("docker rm -f plainsong && docker volume rm plainsong");
}

/// Signs up through a web port, and returns the answer.
fn create_account(url: &str, name: &str) -> String {
    let (mut socket, _) =
        tungstenite::connect(format!("{}/lines", url.replacen("http", "ws", 1))).expect("it connects");
    socket.send(format!("create|{name}|correct horse").into()).expect("sent");
    let lines = std::iter::repeat_with(|| socket.read().expect("an answer comes").to_string());
    let is_final = |line: &&str| ["ok|", "err|", "retry|"].iter().any(|start| line.starts_with(start));
    lines.take(10).find_map(|text| text.lines().find(is_final).map(str::to_owned)).expect("it is answered")
}

/// Three replicas get their ids from the environment, and the same secret in three ways.
fn check_secrets(engine: &Engine) {
    let replica = |(id, host)| format!("- {{ id: {id}, host: {host}, port: 5001, internal_port: 7001 }}\n");
    let config = format!("data_dir: /var/lib/plainsong\nreplicas:\n{}", HOSTS.map(replica).concat());
    fs::write(engine.work().join("config.yaml"), &config).expect("written");
    fs::write(engine.work().join("with-file.yaml"), config + "secret_file: /secret\n").expect("written");
    engine.run(&format!("umask 077; echo {SECRET} | tee of-root > of-user; chown 1000:1000 of-user"));
    let ways = [
        format!("-v $PWD/config.yaml:/etc/plainsong/config.yaml -e PLAINSONG_SECRET={SECRET}"),
        "-v $PWD/config.yaml:/etc/plainsong/config.yaml -v $PWD/of-user:/key:ro -e PLAINSONG_SECRET_FILE=/key"
            .to_owned(),
        "-v $PWD/with-file.yaml:/etc/plainsong/config.yaml -v $PWD/of-root:/secret:ro".to_owned(),
    ];
    for ((id, host), way) in HOSTS.into_iter().zip(ways) {
        engine.run(&format!(
            "docker run -d --name r{id} --network hosts --ip {host} -e PLAINSONG_ID={id} {way} plainsong"
        ));
    }
    engine.await_success("docker exec r1 plainsong status --check");
    for (id, _) in HOSTS {
        engine.run(&format!("docker exec r{id} plainsong account list && docker kill --signal HUP r{id}"));
        let log = await_log(engine, &format!("r{id}"), "SIGHUP: the limits of new connections are as before");
        assert!(!log.contains(SECRET) && !log.contains("need a restart") && !log.contains("can read it"), "{log}");
    }
    assert_eq!(engine.run("find ../data/volumes/*/_data -printf '%U\\n' | sort -u"), "65532\n");
    engine.run("docker rm -fv r1 r2 r3");
}

/// Runs a script of the manual as if on one of its hosts. The hosts share one engine, so each has its own names, folders and address.
fn on_host(engine: &Engine, (id, address): (u8, &str), script: &str) -> String {
    let names = HOSTS.map(|(id, address)| format!("--add-host host{id}.chat.example:{address}")).join(" ");
    // Unlike a host's network, Docker's own would let any user listen at port 443.
    let network = format!("--network hosts --ip {address} {names} --sysctl net.ipv4.ip_unprivileged_port_start=1024");
    let mut script = script.replace("--network host", &network);
    for before in ["--name ", "exec ", "stop ", "docker rm ", "-v "] {
        script = script.replace(&format!("{before}plainsong"), &format!("{before}host{id}"));
    }
    let folder = format!("{}/host{id}", engine.work().display());
    for path in ["/etc/plainsong", "/var/backups/plainsong"] {
        script = script.replace(&format!(" {path}"), &format!(" {folder}{path}"));
    }
    // A timeout ends the loops in which the manual waits.
    let mut shell =
        engine.shell(&format!("mkdir -p {folder}/etc; exec timeout {} sh -ec \"$SCRIPT\"", PATIENCE.as_secs()));
    crate::run(shell.env("SCRIPT", script).env("ID", id.to_string()))
}

fn check_three_hosts(engine: &Engine) {
    let first = HOSTS[0];
    // There is no certificate authority here, so the cluster gets a certificate from files.
    let own =
        rcgen::generate_simple_self_signed(["chat.example".to_owned(), "*.chat.example".to_owned()]).expect("made");
    fs::write(engine.work().join("cert.pem"), own.cert.pem()).expect("written");
    fs::write(engine.work().join("key.pem"), own.signing_key.serialize_pem()).expect("written");
    let init = section("**1. Write", "init").replace("--rm", "--rm -v $PWD:/given").replace(
        "192.0.2.1 198.51.100.2 203.0.113.3 --accept-terms",
        &format!("{} --cert /given/cert.pem --key /given/key.pem", HOSTS.map(|(_, address)| address).join(" ")),
    );
    on_host(engine, first, &init);
    let ssh = r#"ssh() { sh -ec "$(echo "$2" | sed "s,/host1/,/${1%%.*}/,g")"; }"#;
    on_host(engine, first, &format!("{ssh}\n{}", section("**2. Copy", "tar")));
    let start = |host| on_host(engine, host, section("**4. Start", "docker run"));
    let await_all = || engine.await_success("docker exec host1 plainsong status --check");
    for host in HOSTS {
        start(host);
    }
    await_all();
    let https = "curl -fsS --cacert cert.pem --resolve chat.example:443:10.0.0.12 https://chat.example/";
    assert!(engine.run(https).contains("id=\"gate\""));
    let link = on_host(engine, first, section("## The first admin", "first-admin"));
    assert!(link.contains("https://chat.example/#link="), "{link}");
    engine.run("docker exec host2 plainsong account create ann --generate");

    for host in HOSTS {
        await_all();
        on_host(engine, host, &section("## Backups", "--keep").replace("-i 1", "-i $ID"));
        on_host(engine, host, section("## Upgrades", "docker stop"));
        start(host);
    }
    await_all();

    engine.run("docker rm -f host1 host2 host3 && docker volume rm host1 host2 host3");
    on_host(engine, first, &unattended(section("## Restoring", "$ID")));
    for host in HOSTS {
        start(host);
    }
    await_all();
    assert_eq!(engine.run("docker exec host3 plainsong account list | cut -f1"), "ann\n");
}

#[test]
#[ignore = "needs root and Docker"]
fn the_image_runs_alone_and_on_three_hosts_as_the_manual_says() {
    package();
    with_engine(|engine| {
        load_released_image(engine);
        check_one_replica(engine);
        engine.run("docker network create --subnet 10.0.0.0/24 hosts");
        check_secrets(engine);
        check_three_hosts(engine);
    });
}
