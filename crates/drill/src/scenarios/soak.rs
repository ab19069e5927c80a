//! Many clients chat for a long time, and every few seconds a fault hits one or two replicas.
//!
//! At most two of five fail at a time, and all vote again before the next fault. So a majority always serves, and no client
//! may give up. The seed decides the faults, but not their exact times.

use std::time::{Duration, Instant};

use fastrand::Rng;

use crate::judge::{Verdict, judge_each};
use crate::load::{Load, Pace, Written};
use crate::stage::{DrillRun, create_accounts, read_at};
use crate::{DrillError, KeyedWriter, NOBODY};

/// The number of clients.
const CLIENTS: usize = 50;
/// The range of the pause between two messages of one client.
const PAUSE_MS: std::ops::Range<u64> = 150..650;
/// The range of the quiet time between two faults.
const CALM_MS: std::ops::Range<u64> = 500..3000;
/// How long a fault lasts.
const FAULT_MS: std::ops::Range<u64> = 300..4000;
/// One in this many faults hits two replicas.
const TWO_ONE_IN: u32 = 4;

/// What a client wrote, and its recipients in turn.
type ClientRecord = (Written, Vec<String>);

/// A function that injects a fault into these replicas for the given time, and then repairs it.
type Fault = fn(&mut DrillRun, &[u16], Duration) -> Result<(), DrillError>;
/// The kinds of fault, with their names in the report. The last one needs a network.
const FAULTS: [(&str, Fault); 4] = [("kills", kill), ("pauses", pause), ("restarts", restart), ("partitions", cut)];

/// Lets 50 clients chat under keys, while replicas are killed, stopped, restarted or cut off, and then reads every mailbox from every
/// replica. One message in forty goes to an account that does not exist, and must be refused. The pushes of each connection must ascend,
/// and a replica that is asked to stop must exit with 0. `gap_ms` is the median and the worst, over all faults, of the longest time without
/// an `ok`.
pub fn soak(stage: &mut DrillRun) -> Result<(), DrillError> {
    let mut rng = Rng::with_seed(stage.options.seed);
    let (leader, _) = stage.roles()?;
    let names: Vec<String> = (1..=CLIENTS).map(|n| format!("client{n}")).collect();
    create_accounts(&stage.cluster, leader, &names)?;
    let ids = stage.cluster.ids();
    // Each client writes to all accounts in turn, and to one that does not exist.
    let recipients: Vec<String> = names.iter().cloned().chain([NOBODY.to_owned()]).collect();
    let chat = |name: &String| {
        let mut through = stage.cluster.addresses(&ids);
        let mut to = recipients.clone();
        rng.shuffle(&mut through);
        rng.shuffle(&mut to);
        let pace = Pace { between: Duration::from_millis(rng.u64(PAUSE_MS)), text_bytes: 0 };
        (Load::start(KeyedWriter::new(name, NOBODY, through).to_each(to.clone()), pace, 0), to)
    };
    let crowd: Vec<_> = names.iter().map(chat).collect();
    let faults = &FAULTS[..if stage.network.is_some() { 4 } else { 3 }];
    let began = Instant::now();
    let mut counts = [0; FAULTS.len()];
    while began.elapsed() < stage.options.lasting {
        stage.last(Duration::from_millis(rng.u64(CALM_MS)));
        let fault = rng.usize(..faults.len());
        counts[fault] += 1;
        let mut victims = ids.clone();
        rng.shuffle(&mut victims);
        victims.truncate(if rng.u32(0..TWO_ONE_IN) == 0 { 2 } else { 1 });
        faults[fault].1(stage, &victims, Duration::from_millis(rng.u64(FAULT_MS)))?;
        stage.cluster.await_whole()?;
        stage.await_acks(1)?;
        let done = began.elapsed().as_secs();
        let all = stage.options.lasting.as_secs();
        let answered: usize = crowd.iter().map(|(load, _)| load.acked()).sum();
        stage.show_progress(&format!("{done} of {all} s, {answered} messages answered"));
    }
    stage.recover()?;
    let diaries: Vec<ClientRecord> = crowd.into_iter().map(|(load, to)| (load.finish(), to)).collect();
    stage.add_fact("clients", diaries.len());
    let refused: usize = diaries.iter().map(|(it, to)| sent_to(NOBODY, it.acknowledged(), to).len()).sum();
    stage.add_fact("attempted", diaries.iter().map(|(it, _)| it.attempted.len()).sum::<usize>());
    stage.add_fact("acknowledged", diaries.iter().map(|(it, _)| it.sent.len()).sum::<usize>() - refused);
    stage.add_fact("refused", refused);
    for (n, (name, _)) in FAULTS.iter().enumerate() {
        stage.add_fact(name, if n < faults.len() { counts[n].to_string() } else { "skipped".to_owned() });
    }
    stage.add_fact("seed", stage.options.seed);
    for error in diaries.iter().filter_map(|(it, _)| it.gave_up.as_ref()) {
        stage.check(false, &format!("a client gave up: {error}"));
    }
    let verdict = judge_all(stage, &names, &diaries)?;
    stage.judge_also(verdict);
    Ok(())
}

fn kill(stage: &mut DrillRun, victims: &[u16], lasting: Duration) -> Result<(), DrillError> {
    stage.kill(victims)?;
    stage.last(lasting);
    stage.start(victims)
}

fn pause(stage: &mut DrillRun, victims: &[u16], lasting: Duration) -> Result<(), DrillError> {
    stage.mark_fault(&format!("stop {victims:?}"));
    victims.iter().try_for_each(|&id| stage.cluster.pause(id))?;
    stage.last(lasting);
    stage.heal("");
    victims.iter().try_for_each(|&id| stage.cluster.resume(id))
}

fn restart(stage: &mut DrillRun, victims: &[u16], _: Duration) -> Result<(), DrillError> {
    stage.mark_fault(&format!("SIGTERM {victims:?}"));
    for &id in victims {
        let end = stage.cluster.terminate(id)?;
        stage.check(end.success(), "a replica that was asked to stop did not exit with 0");
    }
    stage.start(victims)
}

fn cut(stage: &mut DrillRun, victims: &[u16], lasting: Duration) -> Result<(), DrillError> {
    let rest: Vec<u16> = stage.cluster.ids().into_iter().filter(|id| !victims.contains(id)).collect();
    stage.cut(&format!("cut {victims:?}"), &[(victims, &rest), (&rest, victims)])?;
    stage.last(lasting);
    stage.join()
}

/// Judges every client's mailbox, as each running replica shows it.
fn judge_all(stage: &DrillRun, names: &[String], diaries: &[ClientRecord]) -> Result<Verdict, DrillError> {
    let mut verdict = Verdict::default();
    for name in names {
        stage.show_progress(&format!("reading {name}'s mailbox at every replica"));
        let mut worst: Option<Verdict> = None;
        for id in stage.cluster.running() {
            let writers = names.iter().zip(diaries).map(|(from, (it, to))| {
                (from.as_str(), sent_to(name, &it.attempted, to), sent_to(name, it.acknowledged(), to))
            });
            let seen = judge_each(writers, &read_at(&stage.cluster, id, name)?);
            worst = Some(worst.map_or(seen, |worst| worst.worse(seen)));
        }
        verdict = verdict.plus(worst.unwrap_or_default());
    }
    Ok(verdict)
}

/// Returns those of `texts` that went to `name`, given that they were sent to `recipients` in rotation.
fn sent_to(name: &str, texts: &[String], recipients: &[String]) -> Vec<String> {
    texts.iter().zip(recipients.iter().cycle()).filter(|(_, to)| *to == name).map(|(text, _)| text.clone()).collect()
}
