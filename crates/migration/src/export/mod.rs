//! Writes a cluster's history: all of it or one person's part in Mattermost's bulk format, or one room as Markdown.

mod bulk;
mod incidents;
mod literal;
mod markdown;
mod names;
mod survey;
#[cfg(test)]
mod tests;
mod writer;

pub use markdown::{Period, write_markdown};
pub use survey::Selection;
pub use writer::{ExportSummary, OpenFile, write_zip};
