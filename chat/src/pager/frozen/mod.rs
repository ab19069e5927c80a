//! The rules that log entries of earlier formats keep. **Do not change their effect**, and do not read them to learn today's pager.
//!
//! No entry of today's format reaches them: [`super::conversions`] has what today's rules need from earlier data.
//!
//! They call helpers of today's rules. The logs in `tests/released/pager` show whether a change of those has altered an old entry's effect.

pub(super) mod alert_groups;
pub(super) mod arrival_order;
pub(super) mod bundling;
mod copies;
mod hook_order;
pub(super) mod snoozes;
