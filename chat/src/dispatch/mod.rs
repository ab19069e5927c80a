//! Leads each log entry to its rule ([`command`], [`apply`]), and each read to its function ([`reads`]). The entries that a replica has
//! [`kept`], and its [`draft`], are here because they contain commands.
//!
//! This is the top layer, and knows all others. **None of them may know it**, so no rule parses or applies a command.

pub(crate) mod apply;
pub(crate) mod command;
pub(crate) mod declaration;
pub(crate) mod draft;
pub(crate) mod kept;
mod quota;
pub mod reads;
mod replies;
#[cfg(test)]
pub(crate) mod tests;
