//! Both cores without the replica around them: whole clusters in one thread, under simulated time, links and disks.
//!
//! One test program, because each takes longer to link than most of these tests take. `tests/mutants` builds it, too.

#[path = "../crates/sim/src/disk.rs"]
mod disk;
mod golden;
mod tier;
mod views;
