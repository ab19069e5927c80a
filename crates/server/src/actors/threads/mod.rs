//! Threads that work for the actors: on disks, passwords and searches.

pub mod away_command;
pub mod bodies;
mod buffers;
pub mod checkpoint;
pub mod compaction;
pub mod disk_space;
pub mod files;
pub mod hasher;
pub mod kept;
pub mod matcher;
pub mod paging_command;
pub mod prefetching;
mod programs;
pub mod sign_ins;
pub mod store;
pub mod transfer;
pub mod watchdog;
pub(super) mod worker;
