//! Plainsong from outside: real processes, real sockets, `kill -9`, judged by what clients see.
//!
//! Written against the protocol page and the command line alone. Tests that only use accounts of their own share one
//! cluster ([`harness::shared`]); a test that hurts replicas has its own. One that floods the machine, or whose times are
//! judged, runs while no other does.

mod harness;
mod load;
mod person;

mod accounts;
mod addresses;
mod admins;
mod alerts;
mod bench;
mod busy;
mod damage;
mod dark_sites;
mod devices;
mod diagnostics;
mod disaster;
mod disks;
mod erasing;
mod everywhere;
mod failover;
mod files;
mod floods;
mod forgetting;
mod founding;
mod hooks;
mod host_names;
mod importing;
mod irc;
mod kernels;
mod keys;
mod leaders;
mod members;
mod monitored;
mod oncall;
mod oncall_http;
mod oncall_notifications;
mod oncall_relay;
mod oncall_rules;
mod oncall_stalls;
mod oncall_upgrade;
mod outages;
mod ownership;
mod page;
mod pager_messages;
mod paging_command;
mod passwords;
mod people;
mod presence;
mod processes;
mod profiles;
mod prometheus;
mod proxy;
mod recipes;
mod released;
#[path = "../released/programs.rs"]
mod released_programs;
mod robustness;
mod rolling;
mod rooms;
mod scripted;
mod search_index;
mod secrets;
mod sites;
mod slow_disks;
mod slow_readers;
mod snapshots;
mod strangers;
#[path = "../tier/mod.rs"]
mod tier;
mod tls;
mod transcript;
mod upgrades;
mod views;
mod web;
