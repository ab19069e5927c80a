//! Follows the processor time and the memory of replicas, also of those that end meanwhile.

use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use rustix::process::Pid;

use crate::proc;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Default)]
struct Samples {
    /// The id of each running process, and its processor time at the last sample.
    processes: Vec<(String, Duration)>,
    cpu: Duration,
    memory_kib: u64,
}

impl Samples {
    fn add(&mut self) {
        self.processes.retain_mut(|(pid, before)| {
            let (Ok(cpu), Ok(kib)) = (proc::cpu_of(pid), proc::resident_kib(pid)) else { return false };
            self.cpu += cpu.saturating_sub(std::mem::replace(before, cpu));
            self.memory_kib = self.memory_kib.max(kib);
            true
        });
    }
}

/// Samples on a thread of its own, until it is dropped.
pub struct Meter(Arc<Mutex<Samples>>);

impl Meter {
    pub fn start() -> Self {
        let samples = Arc::default();
        let shared = Arc::downgrade(&samples);
        thread::spawn(move || {
            while let Some(samples) = shared.upgrade() {
                Self(samples).lock().add();
                drill::pass(SAMPLE_INTERVAL);
            }
        });
        Self(samples)
    }

    /// Counts a process from its start, unless it is counted already.
    pub fn watch(&self, pid: Pid) {
        let pid = pid.as_raw_nonzero().to_string();
        let processes = &mut self.lock().processes;
        if processes.iter().all(|(known, _)| *known != pid) {
            processes.push((pid, Duration::ZERO));
        }
    }

    /// Returns the processor time of all processes since the last call, and the most memory in MiB that one of them has had.
    pub fn take(&self) -> (Duration, u64) {
        let mut samples = self.lock();
        samples.add();
        (std::mem::take(&mut samples.cpu), std::mem::take(&mut samples.memory_kib) >> 10)
    }

    fn lock(&self) -> MutexGuard<'_, Samples> {
        self.0.lock().expect("sampling does not panic")
    }
}
