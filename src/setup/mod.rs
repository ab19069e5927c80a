//! Prepares a production cluster: `plainsong init` writes its files, and `plainsong setup` installs them on a host and starts its replica.

mod bundle;
mod hosts;
pub(super) mod init;
pub(super) mod install;
mod plan;

/// The file with the firewall rules, next to the config. `plainsong-firewall.service` loads it.
const FIREWALL_FILE: &str = "firewall.nft";
