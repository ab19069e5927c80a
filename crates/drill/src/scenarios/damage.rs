//! Damaged files: truncated, or with one flipped bit.
//!
//! A damaged replica may refuse to start, stop, or repair itself from the others. If the damaged place is not in use, it may
//! continue. It must never show or replicate anything that was not sent.
//!
//! Holds: Damage on disk is found, never shown to a client, and never copied to other replicas.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::time::Duration;

use crate::stage::{BETWEEN, DrillRun, READER};
use crate::{DrillError, read_mailbox, wait_until};

/// How often the log is torn.
const TRUNCATIONS: usize = 4;
/// How long a damaged replica may take to exit or to vote again. After that it is killed, and counts as refused.
const SETTLE_WAIT: Duration = Duration::from_secs(60);
/// The files in which bits are flipped, and whether the replica is killed first. A clean shutdown would empty its `-wal` files.
const FILES: [(&str, bool); 4] = [("log.db", false), ("log.db-wal", true), ("state.db", false), ("state.db-wal", true)];

/// How damaged replicas fared, for the verdict line.
#[derive(Default)]
struct Tally {
    /// The number of damaged replicas that exited by themselves, or did not rejoin.
    refused: usize,
    went_on: usize,
}

/// Kills a follower four times while a client writes, truncates its write-ahead log at a random place, and starts it. It must vote again
/// each time. `set_aside` counts how often it started blank.
pub fn torn_log(stage: &mut DrillRun) -> Result<(), DrillError> {
    let mut random = fastrand::Rng::with_seed(stage.options.seed);
    let mut tally = Tally::default();
    for _ in 0..TRUNCATIONS {
        let victim = stage.choose_victim()?;
        stage.await_acks(BETWEEN)?;
        stage.mark_fault(&format!("kill -9 {victim}, tear its log")).kill(victim)?;
        let file = stage.cluster.data_dir(victim).join("log.db-wal");
        let length = written(&fs::read(&file).map_err(DrillError::io("read a log"))?) as u64;
        let torn = File::options().write(true).open(&file).and_then(|file| file.set_len(random.u64(..=length)));
        torn.map_err(DrillError::io("tear a log"))?;
        stage.await_acks(BETWEEN)?;
        revive(stage, victim, &mut tally)?;
    }
    close(stage, &tally)
}

/// Corrupts a stopped follower's databases and their `-wal` files, and restarts it. Each file gets two single-bit flips, one at a time: one
/// anywhere, and one inside a stored message text, where it damages no structure. A replica that refuses to start is started blank. The
/// mailbox is read from the damaged replica each time.
pub fn flip_a_bit(stage: &mut DrillRun) -> Result<(), DrillError> {
    let mut random = fastrand::Rng::with_seed(stage.options.seed);
    let mut tally = Tally::default();
    for (file, is_crash) in FILES {
        for in_text in [false, true] {
            let victim = stage.choose_victim()?;
            stage.await_acks(BETWEEN)?;
            let label = format!("a bit of {file} of {victim}{}", if in_text { ", in a text" } else { "" });
            let cluster = stage.mark_fault(&label);
            if is_crash { cluster.kill(victim) } else { cluster.terminate(victim).map(drop) }?;
            flip(&stage.cluster.data_dir(victim).join(file), in_text, &mut random)?;
            stage.await_acks(BETWEEN)?;
            revive(stage, victim, &mut tally)?;
        }
    }
    close(stage, &tally)
}

fn flip(file: &PathBuf, in_text: bool, random: &mut fastrand::Rng) -> Result<(), DrillError> {
    let mut bytes = fs::read(file).map_err(DrillError::io("read a replica's file"))?;
    let written = written(&bytes);
    if written == 0 {
        return Ok(());
    }
    let texts: Vec<usize> = if in_text { places_of_texts(&bytes) } else { Vec::new() };
    let at = random.choice(&texts).copied().unwrap_or_else(|| random.usize(..written));
    bytes[at] ^= 1 << random.u8(..8);
    fs::write(file, bytes).map_err(DrillError::io("write a replica's file"))
}

/// Returns the length of a file's content without its trailing zeros, which were never written.
fn written(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

/// Returns the offsets of message texts in a file. A page that was split keeps stale copies of texts, so the offsets of texts that occur
/// only once are preferred: those are certainly in use.
fn places_of_texts(bytes: &[u8]) -> Vec<usize> {
    const START: &[u8] = b"message ";
    let mut places: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
    for at in bytes.windows(START.len()).enumerate().filter(|(_, window)| *window == START).map(|(at, _)| at) {
        let digits = bytes[at + START.len()..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        places.entry(&bytes[at..at + START.len() + digits]).or_default().push(at);
    }
    let single: Vec<usize> = places.values().filter(|places| places.len() == 1).flatten().copied().collect();
    if single.is_empty() { places.into_values().flatten().collect() } else { single }
}

/// Starts a damaged replica, reads at it if it serves, and replaces its disk by an empty one if it does not.
fn revive(stage: &mut DrillRun, victim: u16, tally: &mut Tally) -> Result<(), DrillError> {
    stage.heal(&format!("start {victim}")).spawn(victim)?;
    if settles(stage, victim)? && is_right(stage, victim)? {
        tally.went_on += 1;
    } else {
        tally.refused += 1;
        stage.cluster.empty(victim)?;
        stage.start(&[victim])?;
    }
    stage.recover()
}

/// Returns whether the damaged replica rejoins the cluster. One that neither rejoins nor exits in time is killed.
fn settles(stage: &mut DrillRun, victim: u16) -> Result<bool, DrillError> {
    let cluster = &mut stage.cluster;
    let settled = wait_until("a damaged replica ends or takes part", SETTLE_WAIT, || match cluster.ended(victim) {
        Err(error) => Some(Err(error)),
        Ok(Some(_)) => Some(Ok(false)),
        Ok(None) => cluster.status(victim).is_ok_and(|status| status.is_whole()).then_some(Ok(true)),
    });
    settled.unwrap_or_else(|_| cluster.kill(victim).map(|()| false))
}

/// Checks that the damaged replica shows nothing wrong, before all replicas are read at the end. Returns `false` if it noticed the damage
/// while reading, and exited.
fn is_right(stage: &mut DrillRun, victim: u16) -> Result<bool, DrillError> {
    let acked = stage.acked();
    let cluster = &mut stage.cluster;
    let read = wait_until("a damaged replica serves or ends", SETTLE_WAIT, || match cluster.ended(victim) {
        Ok(None) => read_mailbox(cluster.address(victim), READER).ok().map(|read| Ok(Some(read))),
        Ok(Some(_)) => Some(Ok(None)),
        Err(error) => Some(Err(error)),
    })??;
    let Some(read) = read else {
        return Ok(false);
    };
    let wrong = read.iter().zip(1..).find(|(shown, n)| shown.text != format!("message {n}"));
    let wrong = wrong.map(|(shown, n)| format!("replica {victim} shows {:?} as message {n}", shown.text));
    stage.check(wrong.is_none(), &wrong.unwrap_or_default());
    let missing = acked.saturating_sub(read.len());
    stage.check(missing == 0, &format!("replica {victim} lacks {missing} acknowledged messages"));
    Ok(true)
}

fn close(stage: &mut DrillRun, tally: &Tally) -> Result<(), DrillError> {
    stage.add_fact("refused", tally.refused);
    stage.add_fact("went_on", tally.went_on);
    stage.add_fact("set_aside", set_aside(stage)?);
    stage.add_fact("seed", stage.options.seed);
    stage.route_through_followers()?;
    stage.await_acks(BETWEEN)
}

/// Counts how often a replica replaced its own damaged files: it keeps the old ones next to the new. Part of the output, not of the
/// verdict.
fn set_aside(stage: &DrillRun) -> Result<usize, DrillError> {
    let mut count = 0;
    for id in stage.cluster.ids() {
        let files = fs::read_dir(stage.cluster.data_dir(id)).map_err(DrillError::io("list a data directory"))?;
        let names = files.flatten().map(|file| file.file_name());
        count += names.filter(|name| name.to_string_lossy().starts_with("set-aside-")).count();
    }
    Ok(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flip_changes_exactly_one_bit_inside_a_message_text() {
        let file = std::env::temp_dir().join(format!("plainsong-flip-{}", std::process::id()));
        let before = b"..................message 1..................".to_vec();
        for seed in 0..20 {
            fs::write(&file, &before).expect("written");
            flip(&file, true, &mut fastrand::Rng::with_seed(seed)).expect("flipped");
            let after = fs::read(&file).expect("read");
            let changed: Vec<usize> = (0..before.len()).filter(|&at| before[at] != after[at]).collect();
            assert_eq!(changed, [18], "seed {seed}");
            assert_eq!((before[18] ^ after[18]).count_ones(), 1);
        }
        fs::remove_file(file).expect("ours");
    }
}
