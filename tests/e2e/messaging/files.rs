//! Tests of attached files: uploads while replicas die, downloads from each replica, and the repair of damaged copies.
//!
//! Holds: An acknowledged file is whole on a majority of the replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use drill::{Cluster, ClusterOptions, Host, wait_until};
use sha2::{Digest as _, Sha256};

use crate::access::accounts::ticket;
use crate::messaging::web::{basic, get, http, post, web};
use crate::support::harness::{PATIENCE, binary, run, said, says, together, with_web_ports};
use crate::support::person::Person;
use crate::tier::runs;

/// Files that are sent while replicas die: so many, of up to so many bytes.
const FILES_QUICK: usize = 8;
const FILES: usize = 200;
const BYTES_MAX: usize = 10 << 20;
/// What no message has is gone a minute later.
const CLEANED_WITHIN: Duration = Duration::from_secs(120);
/// A phone sends its file again to the next replica.
const SENT_WITHIN: Duration = Duration::from_secs(60);

/// The status and the body of an answer. `None`: the replica is gone.
fn ask(at: SocketAddr, request: &str, headers: &str, body: &[u8]) -> Option<(u16, String, Vec<u8>)> {
    ask_as("ann:secret-of-ann", at, request, headers, body)
}

/// Like [`ask`], with the given `name:password`.
fn ask_as(login: &str, at: SocketAddr, request: &str, headers: &str, body: &[u8]) -> Option<(u16, String, Vec<u8>)> {
    http::try_send(at, request, &format!("{headers}{}", basic(login)), body).ok()
}

fn hash(bytes: &[u8]) -> String {
    chat::Hex(&Sha256::digest(bytes)).to_string()
}

fn files_in(cluster: &Cluster, id: u16) -> BTreeSet<String> {
    let files = fs::read_dir(cluster.data_dir(id).join("files")).expect("the folder is there").flatten();
    files.filter_map(|file| file.file_name().into_string().ok()).collect()
}

/// Sends a file until it is stored, through the replicas in turn. Returns the id of its message.
fn sends(web_ports: &[SocketAddr], n: usize, bytes: &[u8]) -> u64 {
    let began = Instant::now();
    let request = format!("POST /rooms/ops?file=f{n}.bin");
    let key = format!("Idempotency-Key: f{n}\r\n");
    for door in web_ports.iter().cycle().skip(n) {
        assert!(began.elapsed() < SENT_WITHIN, "file {n} is not stored");
        match ask(*door, &request, &key, bytes) {
            Some((200, _, line)) => {
                let line = String::from_utf8(line).expect("a line");
                return line.split('|').nth(3).and_then(|id| id.parse().ok()).unwrap_or_else(|| panic!("{line}"));
            }
            Some((500.., _, _)) | None => {}
            Some((status, _, line)) => panic!("file {n}: {status} {}", String::from_utf8_lossy(&line)),
        }
    }
    unreachable!("there are always more doors")
}

fn size(n: usize) -> usize {
    // Most are small, and each of the largest kind is among them.
    1_000 << (n % 14) & !1 | 1
}

fn files_survive(mode: &str) {
    let _turn = together();
    let options = ClusterOptions { replicas: 5, extra: mode.to_owned() };
    let hosts = Host::loopback(5);
    let cluster = Cluster::start_on(binary(), &options, &hosts, |cluster| cluster.add_ports("web_port"));
    let mut cluster = cluster.expect("a fresh cluster elects a leader");
    let mut ann = Person::at(&cluster, 1);
    ann.expect("1|ann|secret-of-ann", "ok|create|ann");
    ann.expect("14|#ops", "ok|join|#ops|1");
    // With the password, each of a thousand downloads would compute an Argon2 hash.
    let login = format!("ann:{}", ticket(&mut ann));
    let web_ports: Vec<SocketAddr> = cluster.ids().into_iter().map(|id| web(&cluster, id)).collect();
    let count = runs(FILES_QUICK, FILES);
    let bytes = |n: usize| -> Vec<u8> {
        let mut random = fastrand::Rng::with_seed(n as u64);
        let mut bytes = vec![0; size(n).min(BYTES_MAX)];
        random.fill(&mut bytes);
        bytes
    };
    let mut sent: BTreeMap<u64, String> = BTreeMap::new();
    thread::scope(|scope| {
        let senders: Vec<_> = (0..4)
            .map(|sender| {
                let web_ports = &web_ports;
                scope.spawn(move || {
                    let own = (0..count).filter(|n| n % 4 == sender);
                    own.map(|n| (sends(web_ports, n, &bytes(n)), hash(&bytes(n)))).collect::<Vec<_>>()
                })
            })
            .collect();
        for id in cluster.ids() {
            cluster.kill(id).expect("it ran");
            // One that ends in the middle leaves nothing.
            let other = web_ports.iter().find(|door| **door != web(&cluster, id)).expect("five");
            if let Ok(mut half) =
                http::begin(*other, "POST /rooms/ops?file=half", &basic("ann:secret-of-ann"), 9_000_000)
            {
                let _ = half.write_all(&vec![7; 3_000_000]);
                let _ = half.shutdown(Shutdown::Both);
            }
            cluster.restart(id).expect("it comes back");
            cluster.await_whole().expect("all vote again");
        }
        for sender in senders {
            sent.extend(sender.join().expect("all are stored"));
        }
    });
    assert_eq!(sent.len(), count, "each is one message");
    let wanted: BTreeSet<String> = sent.values().cloned().collect();
    for id in cluster.ids() {
        let whole = wait_until("the replica has all files", PATIENCE, || {
            wanted.is_subset(&files_in(&cluster, id)).then_some(())
        });
        whole.unwrap_or_else(|late| panic!("replica {id}: {late}"));
        for (message, hashed) in &sent {
            let (status, _, bytes) =
                ask_as(&login, web(&cluster, id), &format!("GET /files/{message}"), "", b"").expect("it serves");
            assert_eq!((status, &hash(&bytes)), (200, hashed), "message {message} at replica {id}");
        }
    }
    let mut ann = Person::at(&cluster, 3);
    ann.expect("2|ann|secret-of-ann", "ok|login|ann|*");
    ann.expect("7|#ops|>0|1000", &format!("ok|history|{count}"));
    for id in cluster.ids() {
        let clean = wait_until("others are gone", CLEANED_WITHIN, || (files_in(&cluster, id) == wanted).then_some(()));
        clean.unwrap_or_else(|late| panic!("replica {id}: {late}"));
    }
}

#[test]
#[ignore = "slow"]
fn every_replica_has_one_intact_copy_of_each_file_while_each_dies_in_turn() {
    files_survive("");
}

#[test]
#[ignore = "slow"]
fn in_primary_backup_every_replica_has_one_intact_copy_of_each_file_while_each_dies_in_turn() {
    files_survive("replication: primary-backup");
}

/// Ann and bob are in `#ops`, and eve is not.
fn team() -> Cluster {
    let cluster = with_web_ports("limits: { file_bytes: 2000000, files_total: 5000000 }");
    for name in ["ann", "bob", "eve"] {
        let mut one = Person::at(&cluster, 1);
        one.expect(&format!("1|{name}|secret-of-{name}"), &format!("ok|create|{name}"));
        if name != "eve" {
            one.expect("14|#ops", "ok|join|#ops|*");
        }
    }
    cluster
}

fn file_of(cluster: &Cluster, id: u16, hash: &str) -> PathBuf {
    cluster.data_dir(id).join("files").join(hash)
}

/// Deletes every copy of these files, until all replicas report them as lost. The replicas repair each other, so a copy can come back
/// before the last one is deleted.
fn lose(cluster: &Cluster, files: &[&[u8]]) {
    let copies_at = |id| files.iter().map(move |bytes| file_of(cluster, id, &hash(bytes)));
    let lost = format!("\nplainsong_files_lost {}\n", files.len());
    let reports_loss = |id| get(web(cluster, id), "/metrics", "").2.contains(&lost);
    wait_until("all replicas report the loss", PATIENCE, || {
        let deleted =
            cluster.ids().into_iter().flat_map(copies_at).filter(|copy| fs::remove_file(copy).is_ok()).count();
        (deleted == 0 && cluster.ids().into_iter().all(reports_loss)).then_some(())
    })
    .expect("no copy is left");
}

#[test]
fn a_flipped_bit_is_never_shown_and_the_file_comes_from_another_replica() {
    let _turn = together();
    let cluster = team();
    let bytes = [b"\x89PNG\r\n\x1a\n".as_slice(), &[7; 400_000]].concat();
    let (status, _, line) = ask(web(&cluster, 1), "POST /rooms/ops?file=a.png", "", &bytes).expect("it serves");
    assert_eq!(status, 200, "{}", String::from_utf8_lossy(&line));
    let line = String::from_utf8(line).expect("a line");
    let id = line.split('|').nth(3).expect("an id");
    for replica in [1, 2, 3] {
        let file = file_of(&cluster, replica, &hash(&bytes));
        wait_until("it has the file", PATIENCE, || file.exists().then_some(())).expect("all fetch it");
    }
    // What a running replica has applied it writes a little later.
    let verified = || run(&cluster, &["verify", "-i", "2"]).stdout;
    let has_file = || String::from_utf8_lossy(&verified()).contains("files  1, ").then_some(());
    wait_until("the state has the message", PATIENCE, has_file).expect("it is written");
    let damaged = file_of(&cluster, 2, &hash(&bytes));
    let mut other = bytes.clone();
    other[300_000] ^= 1;
    // The replica's daily check of its files begins soon after its start, and can repair the file before `verify` reads it.
    let found = wait_until("verify finds the damage", PATIENCE, || {
        fs::write(&damaged, &other).expect("written");
        Some(run(&cluster, &["verify", "-i", "2"])).filter(|verified| !verified.status.success())
    })
    .expect("it does");
    assert!(found.status.code() == Some(65) && said(&found).contains("missing or damaged"), "{found:?}");
    let (status, head, shown) = ask(web(&cluster, 2), &format!("GET /files/{id}"), "", b"").expect("it serves");
    assert!(status == 200 && shown == bytes, "{head}");
    assert_eq!(fs::read(&damaged).expect("it is there again"), bytes);
    assert!(says(&cluster, 0, &["verify", "-i", "2"]).contains("files  1, "));
    // A backup has it, too.
    let to = cluster.dir().join("backup");
    let back = cluster.dir().join("back");
    let [to, back] = [to, back].map(|path| path.display().to_string());
    assert!(says(&cluster, 0, &["backup", "-i", "3", "--to", &to]).contains("files: 1,"));
    says(&cluster, 0, &["restore", "-i", "3", "--from", &to, "--data", &back]);
    let restored = PathBuf::from(&back).join("3/files").join(hash(&bytes));
    assert_eq!(fs::read(restored).expect("it is put back"), bytes);
    // One that the backup has lost costs no message.
    fs::remove_file(PathBuf::from(&to).join("files").join(hash(&bytes))).expect("it was there");
    let restored = run(&cluster, &["restore", "-i", "3", "--from", &to, "--data", &format!("{back}2")]);
    assert!(
        restored.status.success() && said(&restored).contains("1 attached files are missing or damaged"),
        "{restored:?}"
    );
    // And it goes with its message.
    let mut ann = Person::at(&cluster, 1);
    ann.expect("2|ann|secret-of-ann", "ok|login|ann|*");
    ann.expect(&format!("8|{id}"), "ok|erase|1");
    let (status, ..) = ask(web(&cluster, 1), &format!("GET /files/{id}"), "", b"").expect("it serves");
    assert_eq!(status, 404);
}

#[test]
#[ignore = "slow"]
fn a_file_is_shown_only_to_those_who_can_read_its_message_and_never_runs() {
    let _turn = together();
    let cluster = team();
    let at = web(&cluster, 2);
    let sent = |query: &str, body: &[u8]| {
        let (status, _, line) = ask(at, &format!("POST {query}"), "", body).expect("it serves");
        (status, String::from_utf8(line).expect("a line").trim_end().to_owned())
    };
    let (_, line) = sent("/rooms/ops?file=a%22b%7C.svg&text=see+%40bob", b"<svg onload='alert(1)'/>");
    let id = line.split('|').nth(3).expect("an id").to_owned();
    let (_, head, _) = ask(web(&cluster, 3), &format!("GET /files/{id}"), "", b"").expect("it serves");
    for part in [
        "content-type: application/octet-stream",
        "content-disposition: attachment; filename=\"a_b_.svg\"; filename*=UTF-8''a%22b%7C%2Esvg",
        "x-content-type-options: nosniff",
        "content-security-policy: default-src 'none'",
    ] {
        assert!(head.contains(&part.to_lowercase()), "{part} is not in\n{head}");
    }
    let eve = get(at, &format!("/files/{id}"), &basic("eve:secret-of-eve"));
    let nobody = get(at, &format!("/files/{id}"), "");
    assert_eq!((eve.0, nobody.0), (404, 401));
    let mut bob = Person::at(&cluster, 3);
    bob.expect("2|bob|secret-of-bob", "ok|login|bob|*");
    let found = says(&cluster, 0, &["log", "-i", "2", "--kind", "send"]);
    assert!(found.contains("|5|#ops|see @bob"), "{found}");
    bob.expect("27|svg", "ok|find|1");
    for (query, body, status, code) in [
        ("/rooms/ops?file=..%2F..%2Fx", &b"x"[..], 400, "err|BAD_NAME|"),
        ("/rooms/ops?file=", b"x", 400, "err|BAD_NAME|"),
        ("/rooms/ops?file=x", b"", 400, "err|BAD_REQUEST|the file is empty"),
        ("/rooms/none?file=x", b"x", 404, "err|NO_SUCH_ROOM|"),
        ("/users/none?file=x", b"x", 404, "err|NO_SUCH_USER|"),
        ("/rooms/ops?file=x", &vec![1; 2_000_001], 413, "err|TOO_LONG|a file has at most 1 MiB (2000000 bytes)"),
    ] {
        let answer = sent(query, body);
        assert!(answer.0 == status && answer.1.starts_with(code), "{query}: {answer:?}");
    }
    let under_key = || {
        let answer = ask(at, "POST /users/bob?file=x", "Idempotency-Key: k\r\n", &vec![0; 2_000_000]);
        answer.map(|(status, _, line)| (status, line)).expect("it serves")
    };
    let first = under_key();
    assert_eq!((first.0, sent("/users/bob?file=x", &vec![1; 2_000_000]).0), (200, 200));
    let full = sent("/users/bob?file=x", &vec![2; 2_000_000]);
    assert!(full.0 == 507 && full.1.starts_with("err|TOO_MANY|"), "{full:?}");
    assert_eq!(under_key(), first, "it is there already");
    assert!(says(&cluster, 0, &["status"]).contains("files of messages: 3, 3 MiB"));
    // A page of another replica may do it, and no other page.
    let origin = format!("Origin: http://{}\r\n", web(&cluster, 1));
    let (status, head, _) = get(at, &format!("/files/{id}"), &format!("{origin}{}", basic("ann:secret-of-ann")));
    assert!(status == 200 && head.contains("access-control-allow-origin: http://"), "{head}");
    assert_eq!(
        post(at, "/rooms/ops?file=x", &format!("Origin: http://evil.example\r\n{}", basic("ann:secret-of-ann")), "x").0,
        403
    );
}

#[test]
#[ignore = "slow"]
fn a_wiped_replica_counts_as_spare_only_with_all_files() {
    let _turn = together();
    let mut cluster = with_web_ports("");
    let mut ann = Person::at(&cluster, 1);
    ann.expect("1|ann|secret-of-ann", "ok|create|ann");
    ann.expect("14|#ops", "ok|join|#ops|1");
    for n in 0..40_u8 {
        sends(&[web(&cluster, 1)], n.into(), &vec![n; 1_000_000]);
    }
    let await_spare = |cluster: &Cluster, spare| {
        let has = || cluster.status(1).ok().filter(|status| status.spare == spare).map(drop);
        wait_until("status says how many may fail", PATIENCE, has).expect("it does");
    };
    cluster.kill(3).expect("it ran");
    await_spare(&cluster, 0);
    fs::remove_dir_all(cluster.data_dir(3)).expect("it is wiped");
    cluster.spawn(3).expect("it starts");
    await_spare(&cluster, 1);
    assert_eq!(files_in(&cluster, 3), files_in(&cluster, 1));
}

#[test]
#[ignore = "slow"]
fn a_file_is_sent_from_a_shell() {
    let _turn = together();
    let mut cluster = team();
    let file = cluster.dir().join("graph one.png");
    let password = cluster.dir().join("password");
    fs::write(&file, b"GIF89a, and more").expect("written");
    fs::write(&password, "secret-of-ann").expect("written");
    cluster.kill(1).expect("it ran");
    let [file, password] = [file, password].map(|path| path.display().to_string());
    let send = |words: &[&str]| {
        let common = ["send", "--as", "ann", "--password-file", &password, "--file", &file];
        run(&cluster, &[&common[..], words].concat())
    };
    for _ in 0..2 {
        let sent = send(&["--key", "k1", "#ops", "the load"]);
        assert!(sent.status.success() && sent.stdout.is_empty(), "{sent:?}");
    }
    let mut bob = Person::at(&cluster, 2);
    bob.expect("2|bob|secret-of-bob", "ok|login|bob|*");
    bob.expect("7|#ops", "ok|history|1");
    assert_eq!(send(&["#none"]).status.code(), Some(1));
}

/// The limit must also count uploads that are still in progress.
#[test]
#[ignore = "slow"]
fn concurrent_uploads_do_not_exceed_the_total_limit() {
    let _turn = together();
    let cluster = team();
    let login = basic("ann:secret-of-ann");
    let begin = |n: u8| {
        let mut stream =
            http::begin(web(&cluster, 1), "POST /rooms/ops?file=f", &login, 1_000_000).expect("it listens");
        stream.write_all(&[n; 1_000]).expect("it reads");
        (n, stream)
    };
    let begun: Vec<_> = (0..12).map(begin).collect();
    wait_until("all have begun", PATIENCE, || (files_in(&cluster, 1).len() == 12).then_some(())).expect("they fit");
    let end = |(n, stream): (u8, TcpStream)| http::finish(stream, &vec![n; 999_000]).0;
    let answers: Vec<u16> = thread::scope(|scope| {
        let ending: Vec<_> = begun.into_iter().map(|one| scope.spawn(move || end(one))).collect();
        ending.into_iter().map(|one| one.join().expect("it ends")).collect()
    });
    let count = |status: u16| answers.iter().filter(|answer| **answer == status).count();
    assert_eq!((count(200), count(507)), (4, 8), "{answers:?}");
}

#[test]
#[ignore = "slow"]
fn slow_uploads_of_one_account_block_neither_alerts_nor_other_accounts_files() {
    let _turn = together();
    let cluster = team();
    Person::at(&cluster, 1).expect("1|slow", "ok|create|slow");
    let begin = |_| {
        let mut stream =
            http::begin(web(&cluster, 1), "POST /users/slow?file=f", &basic("slow:"), 9_000).expect("it listens");
        stream.write_all(b"x").expect("it reads");
        stream
    };
    let _slow: Vec<_> = (0..64).map(begin).collect();
    wait_until("all have begun", PATIENCE, || (files_in(&cluster, 1).len() == 64).then_some(())).expect("they fit");
    for (request, body) in [("POST /rooms/ops", vec![b'x'; 900_000]), ("POST /rooms/ops?file=a", vec![7; 9])] {
        let (status, _, line) = ask(web(&cluster, 1), request, "", &body).expect("it serves");
        assert_eq!(status, 200, "{}", String::from_utf8_lossy(&line));
    }
}

#[test]
#[ignore = "slow"]
fn a_missing_file_is_fetched_and_a_lost_one_does_not_abort_a_backup() {
    let _turn = together();
    let cluster = team();
    let bytes = b"the minutes".as_slice();
    let id = sends(&[web(&cluster, 1)], 1, bytes);
    let file = |replica| file_of(&cluster, replica, &hash(bytes));
    let all_have_it = || wait_until("all have it", PATIENCE, || (1..=3).all(|id| file(id).exists()).then_some(()));
    all_have_it().expect("all fetch it");
    fs::remove_file(file(2)).expect("it was there");
    all_have_it().expect("it is fetched again");

    lose(&cluster, &[bytes]);
    let made = run(&cluster, &["backup", "-i", "3", "--to", &cluster.dir().join("backup").display().to_string()]);
    let names_it = String::from_utf8_lossy(&made.stderr).contains(&format!("message {id} in #ops, from ann: f1.bin"));
    assert!(made.status.success() && names_it, "{made:?}");
    let has_backup =
        || get(web(&cluster, 3), "/metrics", "").2.contains("\nplainsong_backup_age_seconds ").then_some(());
    wait_until("the backup is counted", PATIENCE, has_backup).expect("it was made");

    // From an earlier backup.
    fs::write(file(1), bytes).expect("written");
    wait_until("it is back", PATIENCE, || {
        ask(web(&cluster, 1), &format!("GET /files/{id}"), "", b"").filter(|got| got.2 == bytes)
    })
    .expect("the replica finds it");
}

/// `status --check` must fail. So must `verify` on a backup, even if the message is too new to be in the backup's state.
#[test]
#[ignore = "slow"]
fn a_lost_file_is_reported_until_it_is_put_back_or_its_message_is_erased() {
    let _turn = together();
    let cluster = team();
    let backup = |name: &str| {
        let to = cluster.dir().join(name).display().to_string();
        (says(&cluster, 0, &["backup", "-i", "1", "--to", &to]), to)
    };
    // These commands take a directory, and no config.
    let verify = |dir: &str| std::process::Command::new(binary()).args(["verify", dir]).output().expect("it runs");
    let contents = [b"the minutes".as_slice(), b"the agenda"];
    let [first, second] = [0, 1].map(|n| sends(&[web(&cluster, 1)], n, contents[n]));
    let (_, early) = backup("early");
    assert!(verify(&early).status.success());
    fs::remove_file(PathBuf::from(&early).join("files").join(hash(contents[1]))).expect("it was there");
    let verified = verify(&early);
    let names_second = format!("message {second} in #ops, from ann: f1.bin");
    assert!(verified.status.code() == Some(65) && said(&verified).contains(&names_second), "{verified:?}");

    let copies: Vec<_> = (1..=3).flat_map(|id| contents.map(|bytes| file_of(&cluster, id, &hash(bytes)))).collect();
    wait_until("all have both", PATIENCE, || copies.iter().all(|copy| copy.exists()).then_some(())).expect("fetched");
    let await_check = |code, words: &str| {
        let check = || Some(run(&cluster, &["status", "--check"]));
        let is_expected =
            |output: &std::process::Output| output.status.code() == Some(code) && said(output).contains(words);
        wait_until(words, PATIENCE, || check().filter(is_expected))
            .unwrap_or_else(|late| panic!("{late}: {:?}", check()));
    };
    await_check(0, "survives 1");
    lose(&cluster, &contents);
    await_check(1, "lost files of messages: 2");
    assert!(says(&cluster, 0, &["status"]).contains("lost files of messages: "));
    assert!(says(&cluster, 65, &["verify", "-i", "2"]).contains(&format!("message {first} in #ops, from ann: f0.bin")));

    fs::write(&copies[0], contents[0]).expect("written");
    await_check(1, "lost files of messages: 1");
    let mut ann = Person::at(&cluster, 1);
    ann.expect("2|ann|secret-of-ann", "ok|login|ann|*");
    ann.expect(&format!("unsend|{second}"), "ok|unsend|*");
    let (printed, late) = backup("late");
    assert!(!printed.contains("missing") && verify(&late).status.success(), "{printed}");
    await_check(0, "survives 1");
}

#[test]
#[ignore = "slow"]
fn a_refusal_does_not_wait_for_the_body_and_names_its_cause() {
    let _turn = together();
    let cluster = team();
    let at = web(&cluster, 1);
    for (path, account, status) in
        [("ops?file=a", "ann:secret-of-ann", "413"), ("ops?file=a", "ann:x", "401"), ("ops", "ann:x", "401")]
    {
        let headers = format!("Connection: keep-alive\r\n{}", basic(account));
        let mut stream = http::begin(at, &format!("POST /rooms/{path}"), &headers, 9_000_000).expect("it listens");
        stream.write_all(b"x").expect("it is sent");
        let mut first = [0; 12];
        stream.read_exact(&mut first).expect("it answers at once");
        // On a busy machine, a password may not be checked in time.
        assert!(first.ends_with(status.as_bytes()) || first.ends_with(b"503"), "{}", String::from_utf8_lossy(&first));
        stream.write_all(&vec![b'x'; 8_999_999]).expect("the rest is read");
    }
    let post = |headers: &str| {
        wait_until("it is answered", PATIENCE, || ask(at, "POST /rooms/ops", headers, b"hi").filter(|got| got.0 != 503))
    };
    let (status, _, line) = post("Content-Type: multipart/form-data; boundary=x\r\n").expect("it serves");
    assert!(status == 400 && String::from_utf8_lossy(&line).contains("-d TEXT"));
    let long = |end| {
        post(&format!("Idempotency-Key: \"{}{end}\"\r\n", "f".repeat(63))).map(|got| (got.0, got.2)).expect("it serves")
    };
    let one = long(1);
    let again = long(1);
    let other = long(2);
    assert!(one.0 == 200 && one == again && other.0 == 200 && one != other, "{one:?}, {again:?}, {other:?}");
}
