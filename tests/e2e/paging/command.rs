//! `oncall.command`: what the program gets, for which rooms it runs, how many run at once, and what follows when it fails.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use drill::{Cluster, ClusterOptions, Host, wait_until};
use tempfile::TempDir;

use crate::messaging::web::{get, web};
use crate::support::harness::{PATIENCE, await_log, binary, says, start, together};
use crate::support::person::Person;

/// A program for `oncall.command` that records each of its runs.
struct Recorder(TempDir);

impl Recorder {
    /// Writes the program. After it has recorded a run, it continues with the shell commands in `rest`.
    fn new(rest: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let program = folder.path().join("page.sh");
        let record = r#"printf '%s\n' "$(printf '%s|' "$@"; cat; echo '|end')" >>"$0.runs"; echo $PPID >"$0.parent""#;
        fs::write(&program, format!("#!/bin/sh\n{record}\n{rest}\n")).expect("written");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is ours");
        Self(folder)
    }

    /// Writes a program whose runs each wait for [`Recorder::release`]. They give up when the folder is gone.
    fn blocking() -> Self {
        Self::new(r#"while [ -e "$0" ] && [ ! -e "$0.release.$1" ]; do sleep 0.2; done"#)
    }

    fn release(&self, account: &str) {
        fs::write(self.0.path().join(format!("page.sh.release.{account}")), "").expect("written");
    }

    /// Returns the config section that runs the program for `rooms`.
    fn config(&self, rooms: &str) -> String {
        format!("oncall: {{ command: {}/page.sh, rooms: {rooms}, min_seconds: 1 }}\n", self.0.path().display())
    }

    fn read(&self, suffix: &str) -> String {
        fs::read_to_string(self.0.path().join(format!("page.sh.{suffix}"))).unwrap_or_default()
    }

    /// Returns the arguments and the input of each run so far.
    fn runs(&self) -> Vec<String> {
        self.read("runs").lines().map(str::to_owned).collect()
    }

    fn await_runs(&self, count: usize) -> Vec<String> {
        let runs = wait_until("the program is run", PATIENCE, || Some(self.runs()).filter(|runs| runs.len() >= count));
        runs.unwrap_or_else(|error| panic!("{error}: {:?}", self.runs()))
    }
}

/// Starts one replica with a web port. It never loses its leadership, so no page is repeated.
fn with_web_port(extra: String) -> Cluster {
    let options = ClusterOptions { replicas: 1, extra };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(1), |cluster| cluster.add_ports("web_port"));
    cluster.expect("a fresh cluster elects a leader")
}

fn member(cluster: &Cluster, name: &str, room: &str) -> Person {
    let mut person = Person::new(cluster, 1, name);
    person.expect(&format!("join|{room}"), "ok|join|*");
    person
}

/// Triggers an incident, and returns its id.
fn trigger(sender: &mut Person, room: &str, text: &str) -> String {
    let answer = sender.insists(&format!("trigger|{room}|||{text}"));
    let id = answer.strip_prefix("ok|trigger|").and_then(|rest| rest.split('|').next());
    id.unwrap_or_else(|| panic!("the trigger was answered {answer:?}")).to_owned()
}

/// Waits until the newest step of the room's only incident is logged under `name`.
fn await_paged(member: &mut Person, room: &str, name: &str) {
    let is_paged = || {
        let reply = member.reply_to(&format!("incidents|{room}"));
        reply.data.iter().any(|line| line.contains(&format!("|triggered|{name}|"))).then_some(())
    };
    wait_until("the step is logged", PATIENCE, is_paged).expect("the account is paged");
}

/// Returns the value of `plainsong_pages_total` for an outcome.
pub fn pages(cluster: &Cluster, id: u16, outcome: &str) -> u64 {
    let (_, _, metrics) = get(web(cluster, id), "/metrics", "");
    let series = format!("plainsong_pages_total{{outcome=\"{outcome}\"}} ");
    let value = metrics.lines().find_map(|line| line.strip_prefix(&series)?.parse().ok());
    value.unwrap_or_else(|| panic!("{series} is not in\n{metrics}"))
}

#[test]
fn the_command_is_a_child_of_the_replica_and_gets_five_arguments_and_the_text() {
    let _turn = together();
    let recorder = Recorder::new("");
    let cluster = with_web_port(recorder.config("['#Größe']"));
    assert_eq!((pages(&cluster, 1, "done"), pages(&cluster, 1, "failed")), (0, 0));
    let mut anna = member(&cluster, "anna", "#größe");
    anna.expect("set|#größe|rotation|anna", "ok|set|#größe");
    let text = "-n $(disk) `3` is \"full\" | *\u{2028}😀";
    let id = trigger(&mut anna, "#größe", text);
    await_paged(&mut anna, "#größe", "anna");
    let link = format!("http://{}/#gr%C3%B6%C3%9Fe/{id}", web(&cluster, 1));
    assert_eq!(recorder.runs(), [format!("anna|#größe|{id}|1|{link}|{text}|end")]);
    assert_eq!(recorder.read("parent").trim(), cluster.pid(1).expect("it runs").as_raw_nonzero().to_string());
    assert_eq!((pages(&cluster, 1, "done"), pages(&cluster, 1, "failed")), (1, 0));
}

#[test]
fn the_command_runs_only_for_listed_rooms_and_gets_no_link_without_a_web_port() {
    let _turn = together();
    let recorder = Recorder::new("");
    let cluster = start(1, &recorder.config("['#ops']"));
    let mut anna = member(&cluster, "anna", "#other");
    trigger(&mut anna, "#other", "not listed");
    await_paged(&mut anna, "#other", "@all");
    anna.expect("join|#ops", "ok|join|*");
    let id = trigger(&mut anna, "#ops", &"é".repeat(301));
    await_paged(&mut anna, "#ops", "@all");
    assert_eq!(recorder.runs(), [format!("anna|#ops|{id}|1||{}|end", "é".repeat(300))]);
}

#[test]
#[ignore = "slow"]
fn a_failure_is_logged_and_counted_and_does_not_stop_escalation() {
    let _turn = together();
    let recorder = Recorder::new(r#"[ "$1" = bob ] || { echo "$1 has no phone" >&2; exit 3; }"#);
    let cluster = with_web_port(recorder.config("['#ops']"));
    let mut anna = member(&cluster, "anna", "#ops");
    let _bob = member(&cluster, "bob", "#ops");
    anna.expect("set|#ops|rotation|anna,bob", "ok|set|#ops");
    anna.expect("set|#ops|escalate|1s", "ok|set|#ops");
    let id = trigger(&mut anna, "#ops", "disk 3 is full");
    // The third run follows the end of the second, which has been counted by then.
    let runs = recorder.await_runs(3);
    let accounts: Vec<_> = runs.iter().filter_map(|run| run.split('|').next()).take(3).collect();
    assert_eq!(accounts, ["anna", "bob", "anna"]);
    let cause = format!("page.sh failed (exit status: 3): anna has no phone (paging anna for incident {id} in #ops)");
    await_log(&cluster, 1, &cause);
    assert!(pages(&cluster, 1, "done") >= 1 && pages(&cluster, 1, "failed") >= 1);
}

#[test]
fn a_missing_command_is_reported_and_its_steps_are_logged() {
    let _turn = together();
    let cluster = start(1, "oncall: { command: /none/of/these, rooms: ['#ops'] }\n");
    let summary = says(&cluster, 0, &["check-config"]);
    assert!(summary.contains("\npages in #ops run /none/of/these\n"), "{summary}");
    assert!(summary.contains("warning: `oncall.command`: /none/of/these does not exist"), "{summary}");
    let mut anna = member(&cluster, "anna", "#ops");
    anna.expect("set|#ops|escalate|59s", "err|BAD_REQUEST|*");
    anna.expect("set|#ops|escalate|60s", "ok|set|#ops");
    trigger(&mut anna, "#ops", "disk 3 is full");
    await_paged(&mut anna, "#ops", "@all");
    await_log(&cluster, 1, "`oncall.command`: /none/of/these cannot be started: No such file");
}

#[test]
#[ignore = "slow"]
fn eight_commands_run_at_a_time() {
    let _turn = together();
    let recorder = Recorder::blocking();
    let cluster = start(1, &recorder.config("['#ops']"));
    let names: Vec<String> = (0..10).map(|number| format!("user{number}")).collect();
    let mut members: Vec<Person> = names.iter().map(|name| member(&cluster, name, "#ops")).collect();
    let sender = &mut members[0];
    trigger(sender, "#ops", "disk 3 is full");
    let first = recorder.await_runs(8);
    // A later page that needs no command goes out meanwhile. A ninth command would have started before it.
    sender.expect("join|#other", "ok|join|*");
    trigger(sender, "#other", "not listed");
    await_paged(sender, "#other", "@all");
    assert_eq!(recorder.runs().len(), 8);
    recorder.release(first[0].split('|').next().expect("a run has an account"));
    assert_eq!(recorder.await_runs(9).len(), 9);
    names.iter().for_each(|name| recorder.release(name));
    await_paged(sender, "#ops", "@all");
    let mut paged: Vec<_> = recorder.runs().iter().filter_map(|run| Some(run.split_once('|')?.0.to_owned())).collect();
    paged.sort();
    assert_eq!(paged, names);
}

#[test]
#[ignore = "slow"]
fn a_page_that_waits_for_a_command_is_still_sent_after_a_more_urgent_one() {
    let _turn = together();
    let recorder = Recorder::blocking();
    let cluster = start(1, &recorder.config("['#ops']"));
    let names: Vec<String> = (0..9).map(|number| format!("user{number}")).collect();
    let mut members: Vec<Person> = names.iter().map(|name| member(&cluster, name, "#ops")).collect();
    let sender = &mut members[0];
    // The first page of any room begins the log format in which pages have urgencies.
    sender.expect("join|#first", "ok|join|*");
    trigger(sender, "#first", "not listed");
    await_paged(sender, "#first", "@all");
    for name in &names[..8] {
        sender.expect(&format!("trigger|#ops|{name}|{name}|busy"), "ok|trigger|*");
    }
    recorder.await_runs(8);
    // A page in another room shows that the leader has dealt with the one before it.
    for (other, page) in [("#second", "disk|a monitor's alert"), ("#third", "|a person's page")] {
        sender.expect(&format!("trigger|#ops|user8|{page}"), "ok|trigger|*");
        sender.expect(&format!("join|{other}"), "ok|join|*");
        trigger(sender, other, "not listed");
        await_paged(sender, other, "@all");
    }
    recorder.release("user0");
    recorder.release("user8");
    let runs = recorder.await_runs(10);
    assert!(runs[8].ends_with("|a person's page|end") && runs[9].ends_with("|a monitor's alert|end"), "{runs:?}");
}
