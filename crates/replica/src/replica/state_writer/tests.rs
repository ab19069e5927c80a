//! Tests of the purge. The simulator checks the rest of the writer, but its state has nothing to purge.

use chat::{Answer, DraftEntry, DraftScope, Drafted, Query};
use plainsong_consensus::Index;

use super::*;
use crate::replica::events::StateQuery;

const STEP: Duration = Duration::from_millis(10);

/// A state whose purge needs a number of steps. Its only error is a full disk.
struct Purge {
    now: Instant,
    steps_left: u32,
    committed_steps_left: u32,
    is_full: bool,
    syncs: u32,
}

impl Purge {
    fn of(steps: u32) -> Self {
        Self { now: Instant::now(), steps_left: steps, committed_steps_left: steps, is_full: false, syncs: 0 }
    }

    /// Runs turns as the state's thread does, until the writer asks for none or `time` has passed.
    fn run(&mut self, writer: &mut StateWriter<()>, time: Duration) {
        let end = self.now + time;
        let mut next = Some(self.now);
        while let Some(at) = next.filter(|at| *at < end) {
            self.now = self.now.max(at);
            writer.run_turn(self, []).expect("nothing is damaged");
            next = writer.next_turn_at(self.now);
        }
    }
}

impl StateBackend for Purge {
    type Error = ();

    fn now(&self) -> Instant {
        self.now
    }

    fn random(&mut self) -> u64 {
        0
    }

    fn applied(&self) -> Index {
        Index(1)
    }

    fn begin(&mut self) -> Result<(), ()> {
        Ok(())
    }

    fn apply(&mut self, _: &[Entry]) -> Result<StateEvent, ()> {
        unreachable!("no entry arrives")
    }

    fn answer(&mut self, _: &StateQuery) -> Result<(Answer, Duration), ()> {
        unreachable!("no query arrives")
    }

    fn work_ahead(&mut self) -> Result<(), ()> {
        self.now += STEP;
        self.steps_left = self.steps_left.saturating_sub(1);
        Ok(())
    }

    fn is_purging(&self) -> bool {
        self.steps_left > 0
    }

    fn commit(&mut self) -> Result<(), ()> {
        if self.is_full {
            return Err(());
        }
        self.committed_steps_left = self.steps_left;
        Ok(())
    }

    fn recover(&mut self, (): ()) -> Recovery {
        self.steps_left = self.committed_steps_left;
        Recovery::DiskFull
    }

    fn wait_for_space(&mut self, _: Duration) -> bool {
        unreachable!("queries would wait too")
    }

    fn open_draft(&mut self, _: &[Vec<Entry>]) -> bool {
        unreachable!("there is no draft")
    }

    fn change_draft(&mut self, _: &DraftEntry) -> Option<Drafted> {
        unreachable!("there is no draft")
    }

    fn ask_draft(&mut self, _: &Query, _: DraftScope) -> Option<Answer> {
        unreachable!("there is no draft")
    }

    fn close_draft(&mut self) {}

    fn report(&mut self, _: Vec<StateEvent>) {}

    fn feed_index(&mut self) {}

    fn checkpoint(&mut self, awaited: Option<Index>) {
        self.syncs += u32::from(awaited.is_some());
    }
}

#[test]
fn a_purge_takes_a_fifth_of_the_time_and_is_committed_before_the_writer_sleeps() {
    let mut state = Purge::of(100);
    let mut writer = StateWriter::default();
    state.run(&mut writer, 200 * STEP);
    assert_eq!(state.steps_left, 60);
    state.run(&mut writer, 400 * STEP);
    assert_eq!((state.committed_steps_left, writer.next_turn_at(state.now)), (0, None));
}

#[test]
fn a_purge_on_a_full_disk_delays_no_sync_and_ends_when_there_is_space() {
    let mut state = Purge { is_full: true, ..Purge::of(2) };
    let mut writer = StateWriter::default();
    state.run(&mut writer, 100 * STEP);
    writer.run_turn(&mut state, [StateJob::Sync]).expect("nothing is damaged");
    assert_eq!((state.committed_steps_left, state.syncs), (2, 1));
    state.is_full = false;
    state.run(&mut writer, 100 * STEP);
    assert_eq!((state.committed_steps_left, writer.next_turn_at(state.now)), (0, None));
}
