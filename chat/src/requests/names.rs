//! `list` and `who`: the names of accounts.

use super::arguments::page;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::types::{Name, Pattern, Regex};

pub(super) const LIST: Op = Op {
    name: "list",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Read,
    help: "list|regex or list|>after|regex: the accounts whose names match, sorted (empty: all)",
    examples: &["list"],
    reply: ReplyShape::Pages(&["user"]),
    read: |args| page(args, Name::fold).map(|(after, pattern)| Request::List { pattern, after }),
};

pub(super) const WHO: Op = Op {
    name: "who",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Read,
    help: "who or who|regex: the accounts that are online, as far as this replica knows (empty: all)",
    examples: &["who"],
    reply: ReplyShape::Pages(&["user"]),
    read: |args| Ok(Request::Who { pattern: given(args).map(Pattern::new).transpose()? }),
};

/// Collects the answer to a `list` from names in ascending order.
#[derive(Debug)]
pub struct NameCollector {
    regex: Option<Regex>,
    limit: usize,
    /// The first matching names.
    pub names: Vec<Name>,
    /// The number of matching names. Those before `after` do not count, so a client knows when it has the last page.
    pub matching: u64,
}

impl NameCollector {
    /// Creates an empty listing. Without a regex, every name matches. At most `limit` names are collected, but all matches are counted.
    pub fn new(regex: Option<Regex>, limit: usize) -> Self {
        Self { regex, limit, names: Vec::new(), matching: 0 }
    }

    /// Counts the next name if it matches, and collects it unless the answer is full.
    pub fn add_name(&mut self, name: &str) {
        if self.regex.as_ref().is_none_or(|regex| regex.is_match(name)) {
            self.matching += 1;
            if self.names.len() < self.limit {
                self.names.push(Name::from_stored(name));
            }
        }
    }

    /// Whether `limit` names have been collected, so that further matches are only counted.
    pub fn is_full(&self) -> bool {
        self.names.len() >= self.limit
    }
}
