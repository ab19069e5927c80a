//! The setting with which a room lets people who are no members page it, or mention its person on call.

use crate::grammar::code::tokens;
use crate::storage::{Encoding, Row, Storage};
use crate::types::AccountId;

tokens! {
    /// Who may page a room, and ask who is on call there.
    #[derive(Default)]
    Callers {
        /// Only its members, and the programs that have its keys.
        #[default]
        Members = "members",
        /// Every person.
        Anyone = "anyone",
    }
}

impl Row for Callers {
    const TABLE: &'static str = "callers";
    type Owner = AccountId;
    type Key = ();
}

impl Encoding for Callers {
    fn encode(&self, out: &mut String) {
        (*self == Self::Anyone).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Some(if bool::decode(rest)? { Self::Anyone } else { Self::Members })
    }
}

pub(crate) fn takes_callers<S: Storage>(storage: &S, room: AccountId) -> Result<bool, S::Error> {
    Ok(storage.row(room, &())? == Some(Callers::Anyone))
}
