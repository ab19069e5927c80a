//! An optional text log of a run, for debugging and for comparing two runs byte by byte.

use std::fmt::Write as _;

use super::world::Time;

/// The log of a run's events. It can be off, kept in memory, or printed.
#[derive(Default)]
pub struct Trace {
    text: Option<String>,
    prints: bool,
}

impl Trace {
    /// Creates a trace that records nothing.
    pub fn off() -> Self {
        Self::default()
    }

    /// Creates a trace that keeps its text in memory.
    pub fn kept() -> Self {
        Self { text: Some(String::new()), prints: false }
    }

    /// Prints each line at once, so that the trace is complete even if the run aborts.
    pub fn printed() -> Self {
        Self { text: Some(String::new()), prints: true }
    }

    /// Adds a line, which is built only if the trace is on.
    pub fn note(&mut self, now: Time, what: impl FnOnce() -> String) {
        let Some(text) = &mut self.text else { return };
        if self.prints {
            text.clear();
        }
        let ms = now / 1_000;
        let us = now % 1_000;
        writeln!(text, "{ms:>8}.{us:03}  {}", what()).expect("a String takes any text");
        if self.prints {
            print!("{text}");
        }
    }

    /// Returns the lines that were kept.
    pub fn text(&self) -> &str {
        self.text.as_deref().unwrap_or_default()
    }
}
