//! Full disks and quotas, as clients without keys meet them.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::judge::judge_each;
use crate::load::{ACK_WAIT, Load, Pace};
use crate::stage::{BETWEEN, DrillRun, WEB, create_accounts, read_at};
use crate::{DrillError, KeyedWriter, LineClient, wait_until};

const CLIENTS: [&str; 3] = ["ann", "ben", "cleo"];
const TYPING: Pace = Pace { between: Duration::from_millis(50), text_bytes: 0 };
const RECIPIENT: &str = "hall";
/// The HTTP Basic credentials of the account `hall`, which has no password.
const AS_HALL: &str = "aGFsbDo=";
/// The free bytes at which a disk refuses files, but still accepts messages.
const LEFT_FOR_MESSAGES: u64 = 40 << 20;
/// How long a disk stays full.
const FULL_FOR: Duration = Duration::from_secs(5);
/// The time limit for storing a message, whichever disk is full.
const STORED_WITHIN: Duration = Duration::from_secs(1);
/// The time limit for a refusal.
const REFUSED_WITHIN: Duration = Duration::from_secs(1);
/// The time within which all replicas must learn of a full disk.
const NOTICED_WITHIN: Duration = Duration::from_secs(30);

/// Fills the leader's disk, and then a follower's. Clients that are refused go to another replica. At the end one disk is full, and another
/// replica is killed, which `status` has said that the cluster does not survive. No client may wait for more than a second (`longest_ms`),
/// be told `UNKNOWN`, or have a message stored twice.
pub fn one_is_full(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, _) = stage.route_through_followers()?;
    create_accounts(&stage.cluster, leader, &[&CLIENTS[..], &[RECIPIENT]].concat())?;
    let mut all = stage.cluster.addresses(&stage.cluster.ids());
    let clients = CLIENTS.map(|name| {
        all.rotate_left(1);
        Load::start(KeyedWriter::new(name, RECIPIENT, all.clone()).without_keys(), TYPING, 0)
    });
    stage.await_acks(BETWEEN)?;
    for victim in ["leader", "follower"] {
        let (leader, followers) = stage.roles()?;
        let full = if victim == "leader" { leader } else { followers[0] };
        stage.mark_fault(&format!("disk of {victim} {full} full"));
        fill_until_noticed(stage, full)?;
        stage.last(FULL_FOR);
        let status = stage.cluster.status(if full == leader { followers[0] } else { leader })?;
        stage.check(status.leader != Some(full), "a replica with a full disk leads");
        stage.check(status.spare == 0, "a replica with a full disk counts as spare");
        stage.free(&[full])?;
        stage.recover()?;
    }
    judge_clients(stage, clients)?;
    one_more_fails(stage)
}

/// Checks that one more failure beside a full disk stops writes, as `status` predicts.
fn one_more_fails(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.roles()?;
    let full = followers[0];
    let killed = followers[1];
    fill_until_noticed(stage, full)?;
    stage.kill(&[killed])?;
    let mut client = LineClient::visit(stage.cluster.address(leader), CLIENTS[0], ACK_WAIT)?;
    wait_until("writes are refused", NOTICED_WITHIN, || {
        let answer = client.request(&format!("5|{}|one more", CLIENTS[0]));
        answer.map(|answer| answer.last.starts_with("retry|DISK_FULL|").then_some(())).transpose()
    })??;
    stage.free(&[full])?;
    stage.await_acks(BETWEEN)?;
    stage.restart_and_recover(&[killed])
}

/// Checks that a nearly full disk refuses files, and accepts messages.
fn is_full_for_files(stage: &mut DrillRun, id: u16) -> Result<(), DrillError> {
    stage.fill_but(id, LEFT_FOR_MESSAGES)?;
    let at = stage.cluster.port(id, WEB).ok_or(DrillError::WrongState { id, state: "without a web port" })?;
    let mut stream = TcpStream::connect(at).map_err(DrillError::io("connect"))?;
    let head = format!("POST /users/{RECIPIENT}?file=a HTTP/1.1\r\nHost: {at}\r\nAuthorization: Basic {AS_HALL}\r\n");
    let request = format!("{head}Connection: close\r\nContent-Length: 1\r\n\r\na");
    let mut answer = String::new();
    stream.write_all(request.as_bytes()).map_err(DrillError::io("send a file"))?;
    stream.read_to_string(&mut answer).map_err(DrillError::io("read an answer"))?;
    stage.check(answer.contains("\nretry|DISK_FULL|"), &format!("a file was answered {answer:?}"));
    LineClient::visit(stage.cluster.address(id), RECIPIENT, ACK_WAIT)?.request_ok(&format!("5|{RECIPIENT}|x")).map(drop)
}

/// Checks that in `primary-backup` mode one full disk stops all writes, but no read.
pub fn one_stops_all(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.roles()?;
    create_accounts(&stage.cluster, leader, &[RECIPIENT])?;
    stage.await_acks(BETWEEN)?;
    let full = followers[0];
    is_full_for_files(stage, full)?;
    stage.mark_fault(&format!("disk of follower {full} full"));
    fill_until_noticed(stage, full)?;
    for id in stage.cluster.ids() {
        let mut client = LineClient::visit(stage.cluster.address(id), RECIPIENT, ACK_WAIT)?;
        for (request, expected) in [(format!("5|{RECIPIENT}|x"), "retry|DISK_FULL|"), ("6|".to_owned(), "ok|deliver|")]
        {
            let began = Instant::now();
            let answer = client.request(&request)?.last;
            let is_right = answer.starts_with(expected) && began.elapsed() <= REFUSED_WITHIN;
            stage.check(is_right, &format!("replica {id} answered {answer:?} after {:.1?}", began.elapsed()));
        }
    }
    stage.free(&[full])?;
    stage.await_acks(BETWEEN)?;
    stage.recover()
}

/// Fills a disk, and waits until the cluster knows it. Something has to be written for that.
fn fill_until_noticed(stage: &mut DrillRun, id: u16) -> Result<(), DrillError> {
    stage.fill(id)?;
    let other = stage.cluster.running().into_iter().find(|other| *other != id).unwrap_or(id);
    let is_noticed = || stage.cluster.status(other).map(|status| status.is_disk_full.then_some(())).transpose();
    wait_until("a full disk is noticed", NOTICED_WITHIN, is_noticed)?
}

fn judge_clients(stage: &mut DrillRun, clients: [Load; 3]) -> Result<(), DrillError> {
    let written = clients.map(Load::finish);
    let longest = written.iter().flat_map(|it| &it.sent).map(|sent| sent.acked - sent.began).max().unwrap_or_default();
    stage.add_fact("longest_ms", longest.as_millis());
    stage.add_fact("changes", written.iter().map(|it| it.refusals).sum::<usize>());
    stage.check(longest <= STORED_WITHIN, "a client waited for more than a second");
    for error in written.iter().filter_map(|it| it.gave_up.as_ref()) {
        stage.check(false, &format!("a client gave up: {error}"));
    }
    for id in stage.cluster.running() {
        let writers =
            written.iter().zip(CLIENTS).map(|(it, name)| (name, it.attempted.clone(), it.acknowledged().to_vec()));
        let verdict = judge_each(writers, &read_at(&stage.cluster, id, RECIPIENT)?);
        stage.check(verdict.passes(), &format!("the clients' messages at replica {id}: {verdict:?}"));
    }
    Ok(())
}
