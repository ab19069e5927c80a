//! Moves a team's history in and out: reads the exports of Slack and Mattermost, and writes Mattermost's format or Markdown.
//!
//! ```text
//! ZIP, directory or JSONL ─ archive ─> slack or mattermost ─> Source ─ plan ─> Plan ─> numbered records, which the command sends
//!
//! a replica's state ─ export ─> a ZIP in Mattermost's format, or one room as Markdown
//! ```
//!
//! # Promises
//! - Nothing here connects to anything. The whole export is read and checked before there is a first record.
//! - Memory grows with the number of accounts, chats, files and irregular threads, but not with that of messages, which are sorted in
//!   temporary files.
//! - The same export, names and settings give the same records, however the export was packed.
//! - No path and no symbolic link leads outside of the export.

mod archive;
mod error;
pub mod export;
pub mod import;
mod reactions;
mod scratch;

pub use error::MigrationError;
pub use scratch::ScratchWriter;

/// A progress callback. It is called with the amount that is done, and the total in the same unit.
pub type OnProgress<'a> = &'a mut dyn FnMut(u64, u64);
