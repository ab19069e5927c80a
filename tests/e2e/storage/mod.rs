//! Disks, damage, backups and removal.

pub mod backups;
pub mod busy_replicas;
pub mod damage;
pub mod data_directories;
pub mod disaster;
pub mod disks;
pub mod forgetting;
pub mod restore_guard;
pub mod restore_runs;
pub mod restores;
pub mod search_index;
pub mod slow_disks;
pub mod succession;
