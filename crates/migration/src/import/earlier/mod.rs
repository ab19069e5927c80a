//! Finds out what earlier imports have already brought in from the workspace of an export.
//!
//! Neither product's export names its workspace, and Mattermost's has no ids at all. So the evidence is the messages themselves:
//!
//! 1. [`inventory`] reads the cluster's names, and the time, sender and recipient of each imported message. It has them from the
//!    [traces](chat::ImportTrace) of an import. An *untraced* import, by release 0.5.0, has only the messages that were not erased.
//! 2. [`stamps`] puts those next to the export's *posts*, which are its messages before they are split.
//! 3. [`matching`] decides for each import whether it is of the same workspace, and which person and chat became which account and room.
//! 4. [`gaps`] finds the posts that an untraced import may have stored, and that were erased since.
//! 5. [`roots`] finds the imported messages to which the export has replies, although it lacks them.
//! 6. [`known`] combines the results of all imports.
//! 7. [`newest`] says up to which time each chat has imported messages, so that no older ones are appended unnoticed.

mod gaps;
pub(super) mod inventory;
pub(super) mod known;
mod matching;
pub(super) mod newest;
mod roots;
pub(super) mod stamps;
