//! Cleans up an account's blocks of accounts that have since been deleted. Such blocks have no effect, and no answer shows them. But they
//! count towards [`CHOICES_MAX`](crate::limits::CHOICES_MAX), and `unblock` cannot find their accounts.
//!
//! If a [`ChoiceRequest`] would be refused for one of these reasons, the session submits it again as a `PruneBlocks`. Requires format 6.

use std::fmt::{self, Write};

use super::choices::{ChoiceAction, ChoiceRequest};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, split_field};
use crate::storage::Storage;
use crate::types::{AccountId, Choice, Name, Principal};

/// The word that precedes the wrapped request in the log.
const TIDY: &str = "tidy";

/// A `notify`, `block` or `unblock` request that first removes the account's blocks of deleted accounts. Requires log format 6.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PruneBlocks(pub(super) ChoiceRequest);

impl PruneBlocks {
    /// Returns the code with which blocks of deleted accounts can make this request fail.
    pub(super) fn fixable_code(request: &ChoiceRequest) -> ErrCode {
        if request.action == ChoiceAction::Block(false) { ErrCode::NoSuchUser } else { ErrCode::TooMany }
    }

    /// Returns the deleted accounts whose blocks are to be removed: for `unblock` those with the requested name, otherwise all.
    fn deleted<S: Storage>(&self, storage: &S, me: &Principal) -> Result<Vec<AccountId>, S::Error> {
        let mut deleted = Vec::new();
        for (about, choice) in storage.choices(me.id)? {
            if choice == Choice::Blocked
                && let Some(name) = storage.name_of(about)?
                && (self.0.action != ChoiceAction::Block(false) || name == self.0.about)
                && storage.account_id(&name)? != Some(about)
            {
                deleted.push(about);
            }
        }
        Ok(deleted)
    }
}

impl Rule for PruneBlocks {
    const KIND: ChangeKind = ChangeKind::Choice;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (op, args) = split_field(args).filter(|_| op == TIDY)?;
        ChoiceRequest::read(op, args).map(Self)
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{TIDY}|")?;
        self.0.write(out)
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        match self.0.check(storage, quota, me) {
            Err(Refused(code)) if code == Self::fixable_code(&self.0) && !self.deleted(storage, me)?.is_empty() => {
                Ok(())
            }
            checked => checked,
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        self.check(storage, entry.quota, me)?;
        for about in self.deleted(storage, me)? {
            storage.set_choice(me.id, about, Choice::Blocked, false)?;
        }
        match self.0.apply(storage, me, entry) {
            // The name has no account.
            Err(Refused(_)) if self.0.action == ChoiceAction::Block(false) => Ok(Outcome::Noted),
            applied => applied,
        }
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        self.0.refusal(code)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        self.0.answer(outcome)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.0.concerns(name)
    }

    fn cost(&self) -> Cost {
        Cost::Flat(4 * self.0.cost().rows())
    }
}
