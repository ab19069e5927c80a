//! The account in whose name a command is applied.

use std::fmt;

use super::{AccountId, Name};
use crate::grammar::number;

/// The account that sent a command, as it was when the command was proposed. If the name and the id no longer match when the command is
/// applied, it is refused, so a new account with the same name is not affected.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Principal {
    /// The account's normalized name.
    pub name: Name,
    /// The account's id, which distinguishes it from other accounts that have had this name.
    pub id: AccountId,
}

impl Principal {
    pub(crate) fn parse(word: &str) -> Option<Self> {
        // From the right: a name may hold '#', a number may not.
        let (name, id) = word.rsplit_once('#')?;
        Some(Self { name: Name::from_log(name).ok()?, id: AccountId(number::parse(id)?) })
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.name, self.id)
    }
}
