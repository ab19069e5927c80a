//! Files that earlier releases wrote: this build opens, restores and replays them, and answers as that release did.
//!
//! `scripts/record_release.sh` runs [`record`] with the program of a release. It plays `tests/released/conversation.txt`, packs
//! the files, lets the same program open them, and asks `tests/released/questions.txt`. A folder of `tests/released` keeps both:
//! `quorum.tar.gz` the files, `quorum.txt` the questions with their answers. The tests play that page again with this build.
//!
//! The marks of a page are
//! - `# bob 2`: bob's terminal, on a new connection to replica 2; `# bob`: on the one that he has.
//! - `> history|alice`: a line that is typed. `first> send|…`: the id or the ticket in its answer is `{first}` from here on,
//!   and its time `{first.time}`.
//! - `< paged`: waits until the terminal receives an event of this kind.
//! - `% /path {key.secret} {…}`: posts JSON to that path, optionally with the integration key that `key>` has created.
//! - `$ log -i 1`: a command of the program. `secret$ account …`: what it prints is `{secret}`.
//!
//! Answers are indented. Every other line is prose.
//!
//! Holds: Every release reads the files of the releases before it, back to 0.2.0.

mod pager;

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use drill::{Cluster, ClusterOptions, Host, LineClient, wait_until};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_storage::{LogReader, StateView};

use crate::messaging::web::web;
use crate::paging::http as oncall_http;
use crate::replication::snapshots::{MESSAGES, await_cut, send};
use crate::support::harness::{PATIENCE, binary, said, together};
use crate::support::person::Person;

/// The program of a release. [`record`] keeps its files.
const PROGRAM: &str = "PLAINSONG_RELEASED";
/// What one release may take in the repository.
const RELEASE_BYTES_MAX: u64 = 5 << 19;
/// Longer answers are recorded by their first lines and a checksum.
const LINES_MAX: usize = 200;
/// The same for the bytes of a line.
const LINE_BYTES_MAX: usize = 400;
/// A text that takes more than a page of SQLite.
const LONG_TEXT: (&str, usize) = ("long, ", 1_000);
/// The events that are a part of the answer to `history` and `find`.
const ABOUT_MESSAGES: [&str; 13] = [
    "replied",
    "mentioned",
    "file",
    "edited",
    "reacted",
    "pinned",
    "triggered",
    "paged",
    "page_result",
    "acknowledged",
    "escalated",
    "resolved",
    "expired",
];

/// The one answer that has been corrected, before and after: release 0.7.0 left the key of a calendar out of the list of devices.
const CORRECTION: [&str; 2] = ["Linux\n  ok|device|1\n", "Linux\n  device|calendar|||Calendar link\n  ok|device|2\n"];

/// This line is not compared. `verify` skips an index of an earlier release, and the answers to `find` check the one that replaces it.
const INDEX_LINE: &str = "  index  search.db: sound\n";

/// The questions whose answers change with a restore, because unresolved incidents page again.
const ABOUT_PAGING: [&str; 2] = ["> incidents", "> history|#pager"];

/// A cluster whose files are kept. Later releases may add another one. What is here stays as it is: it says how to open the files.
struct Kept {
    name: &'static str,
    replicas: u16,
    config: &'static str,
}

const QUORUM: Kept = Kept { name: "quorum", replicas: 3, config: "limits: { retention_days: 9999 }" };
const PRIMARY_BACKUP: Kept = Kept { name: "primary-backup", replicas: 3, config: "replication: primary-backup" };
const ARCHIVED: Kept = Kept { name: "archived", replicas: 1, config: "log: { keep_entries: 1000, archive: archive }" };

/// How a page begins: with the files as they were packed, or with their backup.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Files,
    Backup,
}

impl Source {
    /// Returns the page without the questions whose answers depend on the moment of the test.
    fn lasting_part(self, page: &str) -> String {
        let mut is_left_out = false;
        let is_kept = |line: &&str| {
            if !line.starts_with("  ") {
                is_left_out = self == Self::Backup && ABOUT_PAGING.iter().any(|question| line.starts_with(question));
            }
            !is_left_out
        };
        page.split_inclusive('\n').filter(is_kept).collect()
    }
}

#[test]
#[ignore = "slow"]
fn released_quorum_files_give_the_recorded_answers_after_one_replica_was_killed() {
    check(&QUORUM, Source::Files);
}

#[test]
#[ignore = "slow"]
fn released_primary_backup_files_give_the_recorded_answers() {
    check(&PRIMARY_BACKUP, Source::Files);
}

#[test]
#[ignore = "slow"]
fn a_released_log_and_its_archive_give_the_recorded_answers() {
    check(&ARCHIVED, Source::Files);
}

#[test]
#[ignore = "slow"]
fn a_released_backup_is_restored_and_gives_the_recorded_answers() {
    check(&QUORUM, Source::Backup);
}

/// Plays what each release has recorded, with this build.
#[track_caller]
fn check(kept: &Kept, from: Source) {
    let _turn = together();
    let mut played = 0;
    for release in fs::read_dir(folder()).expect("it is there").flatten().map(|entry| entry.path()) {
        let page = kept.page(&release, from);
        let Ok(recorded) = fs::read_to_string(&page) else { continue };
        let recorded = from.lasting_part(&recorded.replace(CORRECTION[0], CORRECTION[1]));
        let answers = kept.answers(binary(), &release, from, &recorded);
        let [recorded, answers] = [recorded, answers].map(|page| page.replace(INDEX_LINE, ""));
        if let Some(difference) = first_difference(&recorded, &answers) {
            panic!("{}: {difference}", page.display());
        }
        played += 1;
    }
    assert!(played > 0, "no release has recorded {}", kept.name);
}

/// Not a test: records the files of a release, and its answers.
#[test]
#[ignore = "helper: scripts/record_release.sh runs it"]
fn record() {
    let program = PathBuf::from(std::env::var_os(PROGRAM).expect("the script names the program"));
    let version = output(&program, &["--version"], None);
    let release = folder().join(version.trim().rsplit(' ').next().expect("a version"));
    fs::create_dir(&release).expect("no files of this version are there: a release is recorded once");
    let questions = fs::read_to_string(folder().join("questions.txt")).expect("it is there");
    for kept in [QUORUM, PRIMARY_BACKUP, ARCHIVED] {
        let names = kept.write(&program, &release);
        let backup = (kept.name == QUORUM.name).then_some(Source::Backup);
        for from in [Source::Files].into_iter().chain(backup) {
            let replicas = if from == Source::Backup { 1 } else { kept.replicas };
            let page = from.lasting_part(&asked(&questions, &names, replicas));
            let answers = kept.answers(&program, &release, from, &page);
            let again = kept.answers(&program, &release, from, &answers);
            assert_eq!(first_difference(&answers, &again), None, "it does not answer the same twice: record it again");
            fs::write(kept.page(&release, from), answers).expect("written");
        }
    }
    let files = fs::read_dir(&release).expect("just made").flatten();
    let bytes: u64 = files.map(|file| file.metadata().expect("just written").len()).sum();
    assert!(bytes <= RELEASE_BYTES_MAX, "{bytes} bytes are too many for the repository");
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

impl Kept {
    fn files(&self, release: &Path) -> PathBuf {
        release.join(self.name).with_extension("tar.gz")
    }

    fn page(&self, release: &Path, from: Source) -> PathBuf {
        let restored = if from == Source::Backup { "-restored" } else { "" };
        release.join(format!("{}{restored}.txt", self.name))
    }

    /// Plays the conversation, and packs the files of a replica that was killed and of others that were stopped. Returns what the
    /// page calls by a name.
    fn write(&self, program: &Path, release: &Path) -> BTreeMap<String, String> {
        // The log may keep these addresses, and later builds try them. So no other cluster has them.
        let hosts = Host::loopback(self.replicas).into_iter().zip(1..);
        let hosts: Vec<Host> = hosts.map(|(host, id)| Host { address: [127, 77, 0, id].into(), ..host }).collect();
        // The services for phones never answer, so a page stays in the state as one that may be ringing.
        let services = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("url: 'http://{}'", services.local_addr().expect("it is bound"));
        let oncall = format!(
            "oncall: {{ min_seconds: 1, rooms: ['#phones'], ntfy: {{ {url} }}, pushover: {{ {url}, token_file: token }} }}"
        );
        let options = ClusterOptions { replicas: self.replicas, extra: format!("{}\n{oncall}", self.config) };
        let cluster = Cluster::start_on(program, &options, &hosts, |cluster| {
            let token = cluster.dir().join("token");
            fs::write(&token, "t".repeat(30)).expect("written");
            fs::set_permissions(token, fs::Permissions::from_mode(0o600)).expect("our own file");
            cluster.add_ports("web_port")
        });
        let mut cluster = cluster.expect("a fresh cluster");
        if self.name == QUORUM.name {
            // Since a disk was replaced, the log has an entry with the members and their addresses.
            cluster.kill(2).and_then(|()| cluster.empty(2)).and_then(|()| cluster.restart(2)).expect("it starts blank");
            cluster.await_whole().expect("it is filled");
        }
        let conversation = fs::read_to_string(folder().join("conversation.txt")).expect("it is there");
        let mut player = Player::new(program, &cluster);
        player.names.insert("break".to_owned(), "\u{2028}".to_owned());
        player.names.insert("long".to_owned(), LONG_TEXT.0.repeat(LONG_TEXT.1));
        player.play(&conversation);
        assert!(!player.page.contains("err|"), "a line of the conversation is refused: {}", player.page);
        let names = player.names;
        if self.name == ARCHIVED.name {
            drop(Person::new(&cluster, 1, "ann"));
            send(&mut Person::new(&cluster, 1, "joe"), 0, MESSAGES);
            await_cut(&cluster, &[1], 1_000);
        }
        let is_written = || {
            let dir = cluster.data_dir(1);
            let state = StateView::open(&dir).ok()??;
            (state.store().applied() == LogReader::open(&dir).ok()?.last().ok()?).then_some(())
        };
        wait_until("the state is written", PATIENCE, is_written).expect("it takes a moment");
        let backup = cluster.dir().join("backup").display().to_string();
        output(program, &["backup", "-i", "1", "--to", &backup], Some(&cluster));
        // What is killed now has a state that is older than its log.
        let mut zoe = Person::new(&cluster, 1, "zoe");
        for n in 0..10 {
            zoe.sends("zoe", &format!("note {n}"));
        }
        for id in (1..=self.replicas).rev() {
            if id == self.replicas {
                cluster.kill(id).expect("it ran");
            } else {
                assert!(cluster.terminate(id).expect("it ran").success());
            }
        }
        let archive = cluster.dir().join("archive").exists().then_some("archive");
        let parts = ["data", "backup"].into_iter().chain(archive);
        tar("-cf", &self.files(release), cluster.dir(), parts);
        names
    }

    /// Opens the files with this program, and asks it everything on the page. Returns the page with these answers. A backup is
    /// restored as if all disks were lost: one replica gets it, and fills the others.
    fn answers(&self, program: &Path, release: &Path, from: Source, page: &str) -> String {
        let options = ClusterOptions { replicas: self.replicas, extra: self.config.to_owned() };
        let (commands, lines) = page.split_at(page.find("\n# ").expect("somebody asks"));
        let mut answers = String::new();
        let cluster = Cluster::start_on(program, &options, &Host::loopback(self.replicas), |cluster| {
            tar("-xf", &self.files(release), cluster.dir(), []);
            if from == Source::Backup {
                fs::remove_dir_all(cluster.dir().join("data")).expect("it was packed");
                let backup = cluster.dir().join("backup").display().to_string();
                output(program, &["restore", "-i", "1", "--from", &backup], Some(cluster));
            }
            let mut player = Player::new(program, cluster);
            player.play(commands);
            answers = player.page;
            if from == Source::Backup {
                output(program, &["recover", "-i", "1", "--force", "--lost", "2,3", "--yes"], Some(cluster));
            }
            Ok(())
        });
        let cluster = cluster.expect("a cluster starts on the files of an earlier release");
        let mut player = Player::new(program, &cluster);
        player.play(lines);
        let mut bob = Person::back(&cluster, 1, "bob").0;
        let newest = bob.sends("bob", "it goes on").1;
        let last = bob.reply_to("history|||1").data;
        assert!(last[0].starts_with(&format!("past|{newest}|bob|bob|")), "a new message is the newest: {last:?}");
        answers + &player.page
    }
}

/// The questions with what the names stand for. A command about `{each}` replica becomes one for each.
fn asked(questions: &str, names: &BTreeMap<String, String>, replicas: u16) -> String {
    let each = |line: &str| match line.contains("{each}") {
        true => (1..=replicas).map(|id| line.replace("{each}", &id.to_string())).collect::<String>(),
        false => line.to_owned(),
    };
    named(&questions.split_inclusive('\n').map(each).collect::<String>(), names)
}

fn named(text: &str, names: &BTreeMap<String, String>) -> String {
    names.iter().fold(text.to_owned(), |text, (name, it)| text.replace(&format!("{{{name}}}"), it))
}

/// Plays a page on a cluster, and writes it down with the answers.
struct Player<'c> {
    program: &'c Path,
    cluster: &'c Cluster,
    people: BTreeMap<String, LineClient>,
    /// Whose terminal it is.
    at: String,
    names: BTreeMap<String, String>,
    page: String,
}

impl<'c> Player<'c> {
    fn new(program: &'c Path, cluster: &'c Cluster) -> Self {
        Self {
            program,
            cluster,
            people: BTreeMap::new(),
            at: String::new(),
            names: BTreeMap::new(),
            page: String::new(),
        }
    }

    fn play(&mut self, page: &str) {
        for line in page.lines().filter(|line| !line.starts_with("  ")) {
            self.page += &format!("{line}\n");
            let (name, step) = line.split_once(' ').unwrap_or((line, ""));
            let step = named(step, &self.names);
            let (name, mark) = name.split_at(name.len() - usize::from(name.ends_with(['#', '>', '<', '$', '%'])));
            let answers = match mark {
                "#" => self.sit_down(&step),
                ">" => self.types(&step),
                "<" => vec![self.await_event(&step)],
                "%" => vec![self.post(&step)],
                "$" => self.runs(&step),
                _ => continue,
            };
            if let Some(answer) = answers.last().filter(|_| !name.is_empty()) {
                let fields: Vec<&str> = answer.split('|').collect();
                let value = match fields[..] {
                    ["ok", "sent" | "queued", _, id, time] | [_, "ok", "sent" | "queued", _, id, time] => {
                        self.names.insert(format!("{name}.time"), time.to_owned());
                        id
                    }
                    ["ok", "trigger", id, _, _] | [_, "ok", "trigger", id, _, _] => id,
                    ["ok", "ticket", ticket] => ticket,
                    ["ok", "integration", id, secret] => {
                        self.names.insert(format!("{name}.secret"), secret.to_owned());
                        id
                    }
                    ["ok", "absence", id] => id,
                    ["ok", "admin", "invite" | "reset", _, token] => token,
                    _ => answer,
                };
                self.names.insert(name.to_owned(), value.to_owned());
            }
            self.page.extend(shortened(&answers).iter().map(|line| format!("  {line}\n")));
        }
    }

    fn sit_down(&mut self, step: &str) -> Vec<String> {
        let (name, replica) = step.split_once(' ').unwrap_or((step, ""));
        self.at = name.to_owned();
        if let Ok(replica) = replica.parse::<u16>() {
            let id = replica.min(self.cluster.ids().len() as u16);
            self.people.insert(self.at.clone(), self.cluster.connect(id, PATIENCE).expect("a replica greets"));
        }
        Vec::new()
    }

    /// The reply, without what may differ: the human text after a code, and who is online.
    fn types(&mut self, line: &str) -> Vec<String> {
        let client = self.people.get_mut(&self.at).expect("somebody has sat down");
        let reply = wait_until(line, PATIENCE, || {
            let reply = client.request(line).unwrap_or_else(|error| panic!("{line:?}: {error}"));
            (!reply.last.starts_with("retry|")).then_some(reply)
        });
        let reply = reply.expect("it is answered");
        let last = match reply.last.strip_prefix("err|").and_then(|rest| rest.split('|').next()) {
            Some(code) => format!("err|{code}"),
            None => reply.last,
        };
        let data = reply.data.into_iter().map(|line| match line.rsplit_once('|') {
            Some((member, "online" | "offline")) if line.starts_with("member|") => member.to_owned(),
            _ => line,
        });
        let key = reply.key.map(|key| format!("@{key}|")).unwrap_or_default();
        let is_about_message = |event: &String| ABOUT_MESSAGES.contains(&event.split('|').nth(3).unwrap_or_default());
        client.events_so_far().into_iter().filter(is_about_message).chain(data).chain([key + &last]).collect()
    }

    /// Waits for the next event of this kind at the current terminal, and returns its line.
    fn await_event(&mut self, kind: &str) -> String {
        let client = self.people.get_mut(&self.at).expect("somebody has sat down");
        let next =
            || Some(client.event().expect("another event")).filter(|event| event.split('|').nth(3) == Some(kind));
        wait_until(kind, PATIENCE, next).expect("the event comes")
    }

    /// Posts to the first replica. `step` is the path, an optional integration key, and a JSON object.
    fn post(&self, step: &str) -> String {
        let (target, body) = step.split_at(step.find(" {").expect("it has a body"));
        let (path, headers) = match target.split_once(' ') {
            Some((path, key)) => (path, format!("Authorization: Bearer {key}\r\n")),
            None => (target, String::new()),
        };
        let (status, line) = oncall_http::post(web(self.cluster, 1), path, &headers, body.trim_start());
        assert_eq!(status, 200, "{step}: {line}");
        line
    }

    fn runs(&self, words: &str) -> Vec<String> {
        let new = tempfile::tempdir_in(self.cluster.dir()).expect("a folder");
        let new = new.path().join("new").display().to_string();
        let words: Vec<&str> = words.split(' ').map(|word| if word == "{new}" { &new } else { word }).collect();
        output(self.program, &words, Some(self.cluster)).lines().map(without_hash).collect()
    }
}

/// Release 0.2.0 printed the hashes of passwords and tickets, at the end of a line. Others print `(hidden)`.
fn without_hash(line: &str) -> String {
    let is_hash = |field: &str| {
        field.starts_with("$argon2id$") || field.len() == 64 && field.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    match line.rsplit_once('|') {
        Some((rest, field)) if is_hash(field) => format!("{rest}|(hidden)"),
        _ => line.to_owned(),
    }
}

/// Long lines and long answers, with a checksum in place of what is left out.
fn shortened(answers: &[String]) -> Vec<String> {
    let sum =
        |text: &str| format!("… {} bytes more, with the checksum {:08x}", text.len(), crc32fast::hash(text.as_bytes()));
    let line = |line: &String| match line.len() {
        ..=LINE_BYTES_MAX => line.clone(),
        _ => {
            let (head, tail) = line.split_at(line.floor_char_boundary(LINE_BYTES_MAX));
            format!("{head}{}", sum(tail))
        }
    };
    let (shown, left_out) = answers.split_at(answers.len().min(LINES_MAX));
    let rest = (!left_out.is_empty()).then(|| sum(&left_out.join("\n")));
    shown.iter().map(line).chain(rest).collect()
}

/// Runs the program to its end, with the cluster's config, and returns its standard output.
#[track_caller]
fn output(program: &Path, words: &[&str], cluster: Option<&Cluster>) -> String {
    let mut command = Command::new(program);
    command.args(words).stdin(Stdio::null());
    if let Some(cluster) = cluster {
        command.arg("--config").arg(cluster.config());
    }
    let output = command.output().expect("the program runs");
    assert!(output.status.success(), "{words:?}: {}", said(&output));
    String::from_utf8(output.stdout).expect("text")
}

/// Packs these parts of a folder, or unpacks a file into it.
fn tar<'p>(what: &str, file: &Path, folder: &Path, parts: impl IntoIterator<Item = &'p str>) {
    let mut command = Command::new("tar");
    command
        .args(["--use-compress-program=gzip -9", "--no-same-owner", what])
        .arg(file)
        .arg("-C")
        .arg(folder)
        .args(parts);
    let output = command.output().expect("tar and gzip are installed");
    assert!(output.status.success(), "{}", said(&output));
}

/// The first line that is not as it was recorded, with its question.
fn first_difference(recorded: &str, answers: &str) -> Option<String> {
    let mut recorded = recorded.lines();
    let mut answers = answers.lines();
    let mut question = "";
    loop {
        match (recorded.next(), answers.next()) {
            (None, None) => return None,
            (then, now) if then != now => {
                let then = then.unwrap_or("nothing more");
                let now = now.unwrap_or("nothing more");
                return Some(format!("{question}\nwas answered\n{then}\nand now\n{now}"));
            }
            (then, _) => question = then.filter(|line| !line.starts_with("  ")).unwrap_or(question),
        }
    }
}

#[test]
fn an_answer_that_differs_from_the_recording_is_detected() {
    let recorded = "> list\n  user|bob\n  ok|list|1|1\n";
    assert_eq!(first_difference(recorded, recorded), None);
    for answers in
        ["> list\n  user|eve\n  ok|list|1|1\n", "> list\n  user|bob\n", "> list\n  user|bob\n  ok|list|1|1\n  more\n"]
    {
        assert!(first_difference(recorded, answers).expect("they differ").starts_with("> list\n"), "{answers}");
    }
}
