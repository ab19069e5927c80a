//! Prepares a production cluster, and changes it later.
//!
//! | file | job |
//! |---|---|
//! | `init` | `plainsong init` writes the files; `plan` has their texts, and `merge` keeps the settings of an existing config |
//! | `install` | `plainsong setup` installs them on one host, here or through `ssh` |
//! | `local`, `service` | what is done on that host: its files, and its systemd units |
//! | `apply` | `plainsong apply` makes all hosts match the config; `rollout` has its decisions |
//! | `host` | `plainsong host` changes the list of hosts, as `changes` decides, and applies the result |
//! | `bundle` | the files that are copied |
//! | `edit`, `firewall` | change the texts of the config and of the firewall rules |
//! | `hosts` | parses hosts on the command line |

pub(super) mod apply;
mod bundle;
mod changes;
mod edit;
mod firewall;
pub(super) mod host;
mod hosts;
pub(super) mod init;
pub(super) mod install;
mod local;
mod merge;
mod plan;
mod rollout;
mod service;
