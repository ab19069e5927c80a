//! Runs a replica's *turn* to forget, in which it stops serving and rewrites its files without removed content. It also tells
//! `plainsong forget` how far it has come.
//!
//! During the turn no actor runs. A thread holds the internal port, and answers one question without a handshake, because the answer is no
//! secret. Other replicas find their connections closed, as if the replica were down.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use chat::ForgetRecord;
use plainsong_consensus::{Member, ReplicaId};
use plainsong_replica::replica::{FailedTurns, ForgetSettings};
use plainsong_storage::{ForgetStep, LogStore, StateStore, StorageError};

use super::data_dir::set_aside_state;
use super::listeners::bind;
use super::{ServerError, from_config};
use crate::config::{Config, ReplicaConfig};
use crate::memory;

/// The line that asks a replica for its progress. The internal port answers it during a turn.
pub const PROGRESS_QUESTION: &str = "forgetting?\n";
/// The prefix of the answer to [`PROGRESS_QUESTION`]. A description of the current step follows it.
pub const PROGRESS_ANSWER: &str = "forgetting|";

/// How often the thread looks for new connections.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(10);
/// How long the thread waits for the question on one connection.
const QUESTION_TIMEOUT: Duration = Duration::from_millis(200);

/// Reads what a starting replica needs to schedule its turns. `failures` are the turns that have failed in this process.
pub(super) fn settings(
    config: &Config,
    me: Member,
    log: &LogStore,
    state: &StateStore,
    failures: Option<FailedTurns>,
) -> ForgetSettings {
    // Damage to these rows must not keep the replica from starting. The next `forget` entry writes them again.
    let unreadable = |error: StorageError| log::error!("the records of forgetting cannot be read: {error}");
    let recovered_at = chat::pager::last_recovery(state).map_err(unreadable).ok().flatten();
    ForgetSettings {
        interval: from_config::forget_interval(&config.log),
        requested: ForgetRecord::newest(state).map_err(unreadable).ok().flatten(),
        done: plainsong_storage::forgotten_up_to(&config.replica_dir(me.id.0), me),
        founded_at: recovered_at.map(|time| time.0).or_else(|| log.founded_at().map_err(unreadable).ok().flatten()),
        failures,
    }
}

/// Takes the turn of the stopped `replica`. Returns `None` if that succeeded, and otherwise the updated record of consecutive failures.
pub(super) fn take_turn(
    config: &Config,
    replica: &ReplicaConfig,
    failures: Option<FailedTurns>,
) -> Result<Option<FailedTurns>, ServerError> {
    let began = Instant::now();
    let id = ReplicaId(replica.id);
    let dir = config.replica_dir(replica.id);
    let archive = config.archive_dir(replica.id);
    let listener = bind(replica, replica.internal_port)?;
    let result = std::thread::scope(|scope| {
        let (steps, progress) = mpsc::channel();
        scope.spawn(move || report_progress(&listener, &progress));
        plainsong_storage::forget(&dir, archive.as_deref(), id, &config.cluster, &mut |step| {
            log::info!("forgetting: {}", step.describe());
            // The thread ends only after the sender is dropped.
            let _ = steps.send(step);
            Ok(())
        })
    });
    memory::release_to_os();
    let Err(error) = result else {
        log::info!("this replica has forgotten what was removed, in {:.1?}", began.elapsed());
        return Ok(None);
    };
    log::error!("this replica could not forget, and will try again: {error}");
    if error.is_state_unusable() {
        // It has the removed content, and the next turn succeeds only with a new state.
        plainsong_storage::release_set_aside(&set_aside_state(&dir, id)?).map_err(ServerError::from_storage)?;
    } else if matches!(error, StorageError::Io { doing: "sync", .. } | StorageError::Sqlite(_))
        && error.is_failed_disk()
    {
        // After a failed fsync, this process cannot know what is on the disk.
        return Err(ServerError::from_storage(error));
    }
    let count = failures.map_or(0, |failures| failures.count).saturating_add(1);
    Ok(Some(FailedTurns { count, reason: error.to_string() }))
}

/// Answers questions about the progress until the sender of `progress` is dropped. The listener does not block.
fn report_progress(listener: &TcpListener, progress: &Receiver<ForgetStep>) {
    let mut step = ForgetStep::Purging;
    let mut pause = Duration::ZERO;
    loop {
        match progress.recv_timeout(pause) {
            Ok(next) => step = next,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        pause = match listener.accept() {
            Ok((stream, _)) => {
                // A caller that gets no answer asks again.
                let _ = answer(stream, step);
                Duration::ZERO
            }
            Err(_) => ACCEPT_INTERVAL,
        };
    }
}

fn answer(mut stream: TcpStream, step: ForgetStep) -> io::Result<()> {
    stream.set_read_timeout(Some(QUESTION_TIMEOUT))?;
    let mut question = [0; PROGRESS_QUESTION.len()];
    // A single read, so that no caller can hold the thread for longer than the timeout.
    let read = stream.read(&mut question)?;
    if question[..read] == *PROGRESS_QUESTION.as_bytes() {
        stream.write_all(format!("{PROGRESS_ANSWER}{}\n", step.describe()).as_bytes())?;
    }
    Ok(())
}
