//! Tests of availability, refusals and durability while some replicas die, hang or lose their disks.
//!
//! Holds: `ok` means that a majority of the replicas has the message on stable storage.
//! Holds: Any majority serves.
//! Holds: A replica with a wiped disk founds no other cluster, and is refilled before it votes.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use drill::wait_until;

use crate::support::harness::{PATIENCE, five, last_follower, soon, start, together};
use crate::support::load::Story;
use crate::support::person::{Person, matches};

/// "At once".
const AT_ONCE: Duration = Duration::from_millis(300);
/// `request_timeout_ms` where replicas lose contact. A replica that has been out of contact for so long refuses at once.
const TIMEOUT: Duration = Duration::from_secs(1);
const OUT_OF_CONTACT: Duration = Duration::from_millis(1500);
/// So long nothing may be acknowledged while a majority hangs; a healthy cluster answers in a few milliseconds.
const SILENCE: Duration = Duration::from_millis(700);

#[test]
#[ignore = "slow"]
fn any_three_of_five_replicas_serve_even_while_two_hang() {
    let _turn = together();
    let mut cluster = five();
    let mut story = Story::begin(&cluster);
    for first in 1..=5 {
        for second in first + 1..=5 {
            cluster.kill_all(&[first, second]).expect("both were running");
            let survivors = cluster.running();
            story.goes_on(&cluster, &survivors, 3);
            story.is_whole_at(&cluster, survivors[2]);
            cluster.restart(first).expect("it comes back");
            cluster.restart(second).expect("it comes back");
        }
    }
    story.is_whole(&cluster);
    let leader = cluster.await_leader().expect("a leader");
    let hung = [leader, last_follower(&cluster, leader)];
    for &id in hung.iter() {
        cluster.pause(id).expect("it ran");
    }
    story.goes_on(&cluster, &cluster.running(), 10);
    story.is_whole(&cluster);
    for &id in hung.iter() {
        cluster.resume(id).expect("it was paused");
    }
    cluster.await_whole().expect("they take part again");
    story.is_whole(&cluster);
    story.goes_on(&cluster, &[leader], 1);
}

/// A write is acknowledged while three of five replicas run, but not while only two do.
#[test]
fn nothing_is_acknowledged_while_a_majority_hangs_until_one_resumes() {
    let _turn = together();
    let mut cluster = five();
    let leader = cluster.await_leader().expect("a leader");
    let mut ann = Person::new(&cluster, leader, "ann");
    let hung: Vec<u16> = cluster.ids().into_iter().filter(|&id| id != leader).take(3).collect();
    for &id in hung[..2].iter() {
        cluster.pause(id).expect("it ran");
    }
    ann.expect("@j|5|ann|three of five", "@j|ok|*|ann|*");
    cluster.pause(hung[2]).expect("it ran");
    ann.client().send("@k|5|ann|two of five").expect("the connection is there");
    // It may be refused in the meantime, as UNKNOWN. It may not be ok.
    let early = ann.answer_within(SILENCE);
    assert!(early.as_ref().is_none_or(|answer| answer.starts_with("@k|retry|")), "{early:?}");
    assert!(ann.client().pushes_so_far().iter().all(|push| push.text != "two of five"), "nor is it pushed");
    cluster.resume(hung[2]).expect("it was paused");
    if early.is_none() {
        ann.answer_within(PATIENCE).expect("every request is answered");
    }
    ann.expect("@k|5|ann|two of five", "@k|ok|*|ann|*");
    for &id in hung[..2].iter() {
        cluster.resume(id).expect("it was paused");
    }
    cluster.await_whole().expect("all take part again");
    for id in cluster.ids() {
        let reply = Person::back(&cluster, id, "ann").0.reply_to("7");
        let texts: Vec<_> = reply.data.iter().filter_map(|line| line.rsplit('|').next()).collect();
        assert_eq!(texts, ["three of five", "two of five"], "at replica {id}");
    }
}

#[test]
#[ignore = "slow"]
fn two_of_five_replicas_refuse_in_time_and_resume_when_a_third_returns() {
    let _turn = together();
    let mut cluster = start(5, &format!("request_timeout_ms: {}", TIMEOUT.as_millis()));
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[1], 5);
    let leader = cluster.await_leader().expect("a leader");
    let survivors: Vec<u16> = cluster.ids().into_iter().filter(|&id| id != leader).take(2).collect();
    let mut people: Vec<Person> = survivors.iter().map(|&id| Person::back(&cluster, id, "writer").0).collect();
    let victims: Vec<u16> = cluster.ids().into_iter().filter(|id| !survivors.contains(id)).collect();
    cluster.kill_all(&victims).expect("all were running");
    let lost = Instant::now();
    for person in &mut people {
        // Held while an election could still come, then refused: proposed or not, it must not take longer.
        let answer = timed(person, "@late|5|writer|late", TIMEOUT);
        assert!(matches("@late|retry|*", &answer), "{answer}");
        let note = person.client().note().expect("the session is told");
        assert!(matches("note|NO_QUORUM|*", &note), "{note}");
    }
    let out_of_contact = || (lost.elapsed() > OUT_OF_CONTACT).then_some(());
    wait_until("contact has been lost for longer", PATIENCE, out_of_contact).expect("time passes");
    for person in &mut people {
        for request in ["5|reader|x", "0|", "6", "7", "8|1", "13|new", "4", "1|somebody", "2|reader"] {
            let answer = timed(person, request, AT_ONCE);
            assert!(matches("retry|NO_QUORUM|*", &answer), "{request:?}: {answer:?}");
        }
        // What is local goes on.
        person.expect("12|x", "ok|ping|x");
        person.expect("11", "ok|status|*|0|*");
        assert!(person.reply_to("10").is_ok());
    }
    cluster.restart(victims[2]).expect("a third comes back");
    for person in &mut people {
        let mut note = person.client().note().expect("the session is told");
        // The other replicas can learn of the new leader before this one does.
        if matches("note|NO_LEADER|*", &note) {
            note = person.client().note().expect("the session is told");
        }
        assert!(matches("note|QUORUM_BACK|*", &note), "{note}");
    }
    story.goes_on(&cluster, &survivors, 5);
    let (mut late, _) = Person::back(&cluster, survivors[0], "writer");
    late.expect("@late|5|writer|late", "@late|ok|*|writer|*");
    for id in cluster.running() {
        let sent = Person::back(&cluster, id, "writer").0.reply_to("7|writer").data;
        assert_eq!(sent.len(), 1, "once, under its key: {sent:?}");
    }
}

#[track_caller]
fn timed(person: &mut Person, request: &str, promised: Duration) -> String {
    let began = Instant::now();
    let answer = person.asks(request);
    assert!(began.elapsed() <= soon(promised), "{request:?} took {:?}: {answer:?}", began.elapsed());
    answer
}

#[test]
#[ignore = "slow"]
fn a_wiped_replica_returns_as_a_learner_and_votes_only_after_catching_up() {
    let _turn = together();
    let mut cluster = five();
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[1], 20);
    let leader = cluster.await_leader().expect("a leader");
    let others: Vec<u16> = cluster.ids().into_iter().filter(|&id| id != leader).collect();
    let wiped = others[3];
    // The leader, another and the wiped one die: with a vote from nothing, three of five would elect a leader.
    cluster.kill_all(&[leader, others[2], wiped]).expect("all were running");
    cluster.empty(wiped).expect("it had a directory");
    cluster.restart(wiped).expect("it starts blank");
    for id in [others[0], wiped] {
        let answer = Person::at(&cluster, id).asks("1|from-nothing");
        assert!(answer.starts_with("retry|"), "two voters and a blank one are no majority: {answer}");
        assert_eq!(cluster.status(id).expect("status is local").leader, None);
    }
    cluster.restart(leader).expect("it comes back");
    story.goes_on(&cluster, &[others[0]], 20);
    cluster.restart(others[2]).expect("it comes back");
    cluster.await_whole().expect("the wiped one votes again in the end");
    story.is_whole(&cluster);
    // It counts: with two others gone, it is one of the three.
    cluster.kill_all(&[others[0], others[1]]).expect("both were running");
    story.goes_on(&cluster, &[wiped], 5);
    story.is_whole_at(&cluster, wiped);
}

#[test]
#[ignore = "slow"]
fn a_restored_old_copy_of_a_disk_breaks_nothing_that_was_acknowledged() {
    let _turn = together();
    let mut cluster = five();
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[1], 10);
    let leader = cluster.await_leader().expect("a leader");
    let restored = last_follower(&cluster, leader);
    assert_eq!(cluster.terminate(restored).expect("it ends").code(), Some(0));
    let copy = cluster.dir().join("old-copy");
    copy_dir(&cluster.data_dir(restored), &copy);
    cluster.restart(restored).expect("it comes back");
    cluster.await_whole().expect("it catches up");
    story.goes_on(&cluster, &[restored], 20);
    cluster.kill(restored).expect("it ran");
    cluster.empty(restored).expect("it had a directory");
    copy_dir(&copy, &cluster.data_dir(restored));
    cluster.spawn(restored).expect("the binary runs");
    story.goes_on(&cluster, &[leader], 5);
    // Whatever becomes of the copy: without the leader three are left that hold everything.
    let leader = cluster.await_leader().expect("a leader");
    cluster.kill(leader).expect("it ran");
    let rest: Vec<u16> = cluster.running().into_iter().filter(|&id| id != restored).collect();
    story.goes_on(&cluster, &rest, 5);
    for &id in rest.iter() {
        story.is_whole_at(&cluster, id);
    }
    cluster.restart(leader).expect("it comes back");
    cluster.await_whole().expect("the copy counts as wiped, and is let in again");
    story.is_whole(&cluster);
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a fresh directory");
    for entry in fs::read_dir(from).expect("a data directory").flatten() {
        let from = entry.path();
        let to = to.join(entry.file_name());
        if from.is_dir() {
            copy_dir(&from, &to);
        } else {
            fs::copy(from, to).expect("a file");
        }
    }
}
