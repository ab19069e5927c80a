//! On-call paging as a client of the line protocol sees it, with a command that records each page.
//!
//! These tests do not depend on the speed of the machine. To show that something happens at once, they set `escalate` to an hour, so
//! that no timer can have caused it. To show that something waits, they compare the times that the cluster logged.

mod callers;
mod duty;
mod failures;
mod heartbeats;
mod incidents;
mod mentions;
mod off_duty;
mod refusals;
mod rotations;
mod steps;
mod team;
mod visibility;
