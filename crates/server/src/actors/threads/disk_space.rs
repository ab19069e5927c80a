//! Notices that the disk has little space left or is full, and that it has space again.
//!
//! The threads that write report when a write finds no space. Then the [`Reserve`] is released so that they can finish the work in
//! progress, and the Replicator refuses new requests. A separate thread checks whether there is space again.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use plainsong_replica::replica::events::Event;
use plainsong_storage::Reserve;

use super::worker::Worker;
use crate::actors::envelope::ActorSender;

/// The delay before the reserve is released. Whatever is filling the disk may take the reserve's space too, unless it has finished by then.
const RELEASED_AFTER: Duration = Duration::from_millis(100);
/// How often the thread checks the disk's space.
const INTERVAL: Duration = Duration::from_secs(1);

/// The handle with which writing threads report a full disk. The thread that monitors the space ends when all handles are dropped.
#[derive(Clone)]
pub struct DiskSpace {
    space: Arc<SpaceMonitor>,
    _jobs: Sender<()>,
}

struct SpaceMonitor {
    reserve: Reserve,
    is_full: Mutex<bool>,
    to: ActorSender<Event>,
}

impl DiskSpace {
    /// Allocates the reserve, and starts the thread that monitors free space. If there is no space for the reserve, the disk counts as full
    /// from the start.
    pub fn start(reserve: Reserve, to: ActorSender<Event>) -> io::Result<(Self, JoinHandle<()>)> {
        let space = Arc::new(SpaceMonitor { reserve, is_full: Mutex::new(false), to });
        space.check_space();
        let watched = Arc::clone(&space);
        let Worker { jobs, thread } = Worker::start("disk-space", move |queue: Receiver<()>| {
            let mut is_low = watched.check_low_space(false);
            while queue.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                watched.check_space();
                is_low = watched.check_low_space(is_low);
            }
        })?;
        Ok((Self { space, _jobs: jobs }, thread))
    }

    /// Reports that a write has found no space. Returns whether the reserved disk space was released just now, so that the write can be
    /// retried at once.
    pub fn on_disk_full(&self) -> bool {
        self.space.on_disk_full()
    }

    /// Writes and syncs one byte, so that the caller can tell how fast the disk is. Errors are only logged: real writes will report them.
    pub fn probe(&self) {
        if let Err(error) = self.space.reserve.probe() {
            log::debug!("the disk cannot be probed: {error}");
        }
    }
}

impl SpaceMonitor {
    fn on_disk_full(&self) -> bool {
        let Ok(mut is_full) = self.is_full.try_lock() else {
            // Another thread is releasing it.
            drop(self.is_full.lock());
            return true;
        };
        if *is_full {
            return false;
        }
        *is_full = true;
        log::error!("the disk is full: requests are refused; free some space, and the replica continues");
        self.to.do_send(Event::DiskFull(true));
        std::thread::sleep(RELEASED_AFTER);
        self.reserve.release().inspect_err(|error| log::error!("{error}")).is_ok()
    }

    /// Returns whether the disk has little space left, and reports a change.
    fn check_low_space(&self, was_low: bool) -> bool {
        let is_low = self.reserve.is_low_on_space(was_low);
        if is_low && !was_low {
            log::warn!("the disk has little space left; free some, or enlarge it");
        }
        if is_low != was_low {
            self.to.do_send(Event::LowSpace(is_low));
        }
        is_low
    }

    fn check_space(&self) {
        let is_full = *self.is_full.lock().expect("a panic aborts the process");
        // A new replica has to allocate the reserve, and one that ran out of space has to allocate it again.
        let is_held = self.reserve.take().unwrap_or_else(|error| {
            // Such as a folder that became read-only. The next write says so.
            log::debug!("{error}");
            true
        });
        if !is_held || !is_full && self.reserve.is_disk_full() {
            self.on_disk_full();
        } else if is_full {
            *self.is_full.lock().expect("a panic aborts the process") = false;
            log::warn!("the disk has space again");
            self.to.do_send(Event::DiskFull(false));
        }
    }
}
