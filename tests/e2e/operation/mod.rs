//! Upgrades, earlier releases, imports and the benchmark.

pub mod bench;
pub mod importing;
pub mod older_data;
pub mod previous_release;
pub mod released;
pub mod rolling;
pub mod upgrades;
