//! What all rules build on: the [`context`] of an entry, the [`rule`] that a change implements, membership, and the [`rights`].
//!
//! The core knows the types and the storage. **It must not know the pager, any request, or any command.** A rule that combines it with the
//! pager, such as leaving a room, belongs to its request.

pub(crate) mod archive;
pub(crate) mod callers;
pub(crate) mod context;
pub(crate) mod effect;
pub(crate) mod followers;
pub(crate) mod membership;
pub(crate) mod mentions;
pub(crate) mod message_extras;
pub(crate) mod outcome;
mod posting;
pub(crate) mod quota;
pub(crate) mod rights;
pub(crate) mod rule;
pub(crate) mod saved;
pub(crate) mod threads;
pub(crate) mod versions;
pub(crate) mod visible;
