//! Real monitors and scripts, with the manual's recipes.

pub mod alerts;
pub mod hooks;
pub mod own_alerts;
pub mod prometheus;
pub mod recipes;
