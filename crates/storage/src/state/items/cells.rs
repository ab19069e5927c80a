//! A row whose cells are found by the names of their columns.

use std::borrow::Cow;

use super::{Item, ItemKind};
use crate::state::tables::catalog::Description;

/// A row of any table. The `numbers` are its first `columns`, and the `texts` follow.
pub(super) struct Cells<'a> {
    pub table: &'a Description,
    pub columns: &'a [&'a str],
    pub numbers: &'a [u64],
    pub texts: &'a [&'a str],
}

impl Cells<'_> {
    pub fn number(&self, column: &str) -> u64 {
        self.numbers[self.position(column)]
    }

    pub fn text(&self, column: &str) -> &str {
        self.texts[self.position(column) - self.numbers.len()]
    }

    /// Returns the row as an item, whose content is all but the `ignored` columns.
    pub fn item(&self, kind: ItemKind, ignored: &[&str]) -> Item {
        let key = self.join(self.table.key.split(", "));
        Item::new(kind, &format!("{}\n{key}", self.table.name), &self.join(self.content(ignored)))
    }

    /// Like [`Self::item`], for a table in which a row of zeros and empty texts means the same as no row.
    pub fn item_unless_blank(&self, kind: ItemKind, ignored: &[&str]) -> Option<Item> {
        let is_blank = |column| {
            let position = self.position(column);
            self.numbers.get(position).map_or_else(|| self.text(column).is_empty(), |number| *number == 0)
        };
        (!self.content(ignored).all(is_blank)).then(|| self.item(kind, ignored))
    }

    fn content(&self, ignored: &[&str]) -> impl Iterator<Item = &str> {
        let is_key = |column: &str| self.table.key.split(", ").any(|key| key == column);
        self.columns.iter().copied().filter(move |column| !is_key(column) && !ignored.contains(column))
    }

    fn join<'c>(&self, columns: impl Iterator<Item = &'c str>) -> String {
        let cell = |column| match self.numbers.get(self.position(column)) {
            Some(number) => Cow::Owned(number.to_string()),
            None => Cow::Borrowed(self.text(column)),
        };
        Vec::from_iter(columns.map(cell)).join("\n")
    }

    fn position(&self, column: &str) -> usize {
        self.columns.iter().position(|name| *name == column).expect("a class names only columns of its table")
    }
}
