//! Prepares a production cluster, and changes it later.
//!
//! | file | job |
//! |---|---|
//! | `init` | `plainsong init` writes the files; `plan` has their texts, and `merge` keeps the settings of an existing config |
//! | `install` | `plainsong setup` installs them on one host |
//! | `target` | a host as the operator's machine sees it, here or through `ssh` |
//! | `local`, `service`, `ufw` | what is done on that host: its files, its systemd units, and a look at its other firewall |
//! | `apply` | `plainsong apply` makes all hosts match the config, after the checks in `preflight` |
//! | `inspection`, `record` | what a host has, and what a copy of the config has seen |
//! | `review`, `fetch` | show what changes, refuse to undo what this copy has not seen, and bring that here |
//! | `deploy` | changes one host at a time, and goes back after a failed start; `rollout` has its decisions |
//! | `restore` | `plainsong apply --restore` |
//! | `recover`, `refill` | `plainsong apply --recover`, and emptying the hosts that return after it |
//! | `backups` | tries the daily backup |
//! | `host` | `plainsong host` changes the list of hosts, as `changes` decides, and applies the result |
//! | `bundle` | the files that are copied |
//! | `edit`, `firewall` | change the texts of the config and of the firewall rules |
//! | `hosts` | parses hosts on the command line |
//! | `options`, `watch` | what these commands share: their options and config, and waiting for the replicas |

pub mod apply;
mod backups;
mod bundle;
mod changes;
mod deploy;
mod edit;
mod fetch;
mod firewall;
pub mod host;
mod hosts;
pub mod init;
mod inspection;
pub mod install;
mod local;
mod merge;
mod options;
mod paging;
mod plan;
mod preflight;
pub(super) mod record;
mod recover;
mod refill;
mod removal;
mod restore;
mod review;
mod rollout;
mod service;
mod target;
mod ufw;
mod watch;
